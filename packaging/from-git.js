// To install a Git URL, pnpm builds a temporary clone, calls `npm run prepack`, and deletes node_modules together with
// the bundled dependencies. This script saves them in dist, where the entry points find them.
import { copyFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { root } from './libraries.js';
import { addDependencies, copyParts } from './npm-contents.js';

// `npm pack` and `npm publish` also run this script, but bundle the dependencies themselves.
if (process.env.npm_command?.startsWith('run')) {
  const dist = join(root, 'dist');
  await addDependencies(dist, await copyParts(dist));
  const command = join(root, 'bin/lockstep.js');
  await copyFile(command, join(dist, 'command.mjs'));
  await writeFile(command, "#!/usr/bin/env node\nimport '../dist/command.mjs';\n");
}
