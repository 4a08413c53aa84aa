#!/usr/bin/env node
// Plain JavaScript and committed, so that npm can link the command before anything is built.
// It is CommonJS because starting Node's ES module loader takes several milliseconds.
const { existsSync } = require('node:fs');
const { join } = require('node:path');

const main = join(__dirname, '../dist/command/main.cjs');
if (Number.parseInt(process.versions.node, 10) < 26) {
  console.error(`lockstep requires Node 26 or newer, but this is ${process.version}`);
  process.exitCode = 1;
} else if (existsSync(main)) {
  require(main);
} else {
  const root = join(__dirname, '../../');
  console.error(`lockstep has not been built yet: run "npm ci" (or "npm run build") in ${root}`);
  process.exitCode = 1;
}
