#!/usr/bin/env node
// The command of the package `lockstep`. A linked clone runs its own CLI, which has code caches.
const { existsSync } = require('node:fs');

if (existsSync(`${__dirname}/../cli`)) require('../cli/bin/lockstep.js');
else require('../dist/lib/cli/bin/lockstep.js');
