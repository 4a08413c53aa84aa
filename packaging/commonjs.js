// Writes a CommonJS copy of each library into its dist/cjs, for Jest and for Node before 20.19: neither can `require`
// ECMAScript modules. Newer Nodes prefer the condition `module-sync`, so that `import` and `require` share one copy.
import { mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { dirname, join, sep } from 'node:path';
import { commonJsModulesOf } from './commonjs-modules.js';
import { libraries } from './libraries.js';

for (const { folder, manifest } of await libraries()) {
  const dist = join(folder, 'dist');
  const copy = join(dist, 'cjs');
  const earlier = await readdir(copy, { recursive: true }).catch(() => []);
  const contents = new Map([
    ...(await commonJsModulesOf({ folder, manifest }, copy)),
    ...(await declarationsIn(dist)),
    ['package.json', manifestOf(manifest)],
  ]);
  for (const [name, content] of contents) {
    await mkdir(dirname(join(copy, name)), { recursive: true });
    await writeFile(join(copy, name), content);
  }
  for (const name of earlier) {
    if (/\.(js|ts)$/.test(name) && !contents.has(name)) await rm(join(copy, name), { force: true });
  }
}

async function declarationsIn(dist) {
  const all = await readdir(dist, { recursive: true });
  const names = all.filter((name) => name.endsWith('.d.ts') && !name.startsWith(`cjs${sep}`));
  return Promise.all(names.map(async (name) => [name, await readFile(join(dist, name))]));
}

/** Returns a package.json that marks the copy as CommonJS and repeats the package's `imports`. */
function manifestOf({ imports, sideEffects }) {
  const manifest = { type: 'commonjs', sideEffects, imports: relocated(imports) };
  return `${JSON.stringify(manifest, undefined, 2)}\n`;
}

function relocated(target) {
  if (typeof target === 'string') return target.replace('./dist/', './');
  if (target === undefined) return undefined;
  const built = Object.entries(target).filter(([condition]) => condition !== 'lockstep-source');
  return Object.fromEntries(built.map(([key, value]) => [key, relocated(value)]));
}
