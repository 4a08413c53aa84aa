// To install a Git URL, npm and pnpm build a temporary clone and pack it. This script gives that
// clone the libraries as the package `lockstep` has them. In any other clone it does nothing.
import { copyFile, cp, mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { root } from './libraries.js';
import { addDependencies, copyParts } from './npm-contents.js';

const { npm_command: command, npm_lifecycle_event: event, _PACOTE_NO_PREPARE_: urls } = process.env;
// `npm pack` and `npm publish` run `prepack` too, but pnpm calls `npm run prepack`.
if (event === 'prepack' && command?.startsWith('run')) await prepareForPnpm();
else if (urls !== undefined && basename(root).startsWith('git-clone')) await prepareForNpm();

/** npm packs the bundled dependencies as they are in node_modules. */
async function prepareForNpm() {
  const folder = await mkdtemp(join(tmpdir(), 'lockstep-package-'));
  await addDependencies(folder, await copyParts(folder));
  const modules = join(folder, 'node_modules');
  for (const name of await packagesIn(modules)) {
    const installed = join(root, 'node_modules', name);
    await rm(installed, { recursive: true });
    await cp(join(modules, name), installed, { recursive: true });
  }
  await rm(folder, { recursive: true });
}

async function packagesIn(modules) {
  const withScope = async (name) =>
    name.startsWith('@')
      ? (await readdir(join(modules, name))).map((one) => join(name, one))
      : name;
  return (await Promise.all((await readdir(modules)).map(withScope))).flat();
}

/**
 * pnpm deletes node_modules with the bundled dependencies. In dist, the entry points still find
 * them.
 */
async function prepareForPnpm() {
  const dist = join(root, 'dist');
  await addDependencies(dist, await copyParts(dist));
  const command = join(root, 'bin/lockstep.js');
  await copyFile(command, join(dist, 'command.mjs'));
  await writeFile(command, "#!/usr/bin/env node\nimport('../dist/command.mjs');\n");
}
