// Writes the modules of the package `lockstep` into dist: `lockstep/locks` is `@lockstep/locks`,
// and so on for each entry point of the libraries. `lockstep` itself is front-door.ts, and
// `lockstep/client`, which includes the configuration recipe, is client-entry.ts.
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { transform } from 'esbuild';
import { libraries, root } from './libraries.js';

const inClientEntry = ['@lockstep/client', '@lockstep/config'];
const entries = (await libraries()).flatMap(({ manifest: { name, exports } }) =>
  Object.keys(exports).map((path) => `${name}${path.slice(1)}`),
);
for (const entry of entries.filter((name) => !inClientEntry.includes(name)))
  await writeModule(entry.replace('@lockstep/', ''), `export * from '${entry}';\n`);
// A service's declarations can name an inferred type only through an entry point that the compiler
// has loaded, because the libraries are in the package's own node_modules.
const typeSources = ['client', 'locks', 'election', 'redis'];
const frontDoor = await readFile(join(root, 'packaging/front-door.ts'), 'utf8');
await writeModule('index', frontDoor, typeSources);
await writeModule('client', await readFile(join(root, 'packaging/client-entry.ts'), 'utf8'));

/**
 * Writes a module that only re-exports, so that its source is also its type declarations.
 * @param siblings other modules that only the declarations import.
 */
async function writeModule(name, source, siblings = []) {
  const file = join(root, 'dist', name);
  await mkdir(dirname(file), { recursive: true });
  for (const kind of ['', 'c']) {
    const imports = siblings.map((sibling) => `import './${sibling}.${kind}js';\n`);
    await writeFile(`${file}.d.${kind}ts`, imports.join('') + source);
  }
  await writeFile(`${file}.js`, (await transform(source, { loader: 'ts' })).code);
  const commonJs = await transform(source, { loader: 'ts', format: 'cjs', platform: 'node' });
  await writeFile(`${file}.cjs`, commonJs.code);
}
