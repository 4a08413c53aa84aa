// Adds to each library's dist what the compiler cannot write.
import { mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { dirname, join, sep } from 'node:path';
import { transform } from 'esbuild';
import { alias, bundle, writeBundle } from './bundle.js';
import { scriptModule } from './embedded-script.js';
import { bundleInputsOf, libraries, root } from './libraries.js';

await writeFile(join(root, 'client/dist/embedded-script.js'), await scriptModule());
for (const library of await libraries()) {
  if (library.manifest.name === '@lockstep/server') await writeServerBundle(library);
  await writeCommonJsCopy(library);
}

/** The other libraries keep their modules, of which a page loads only some. */
function writeServerBundle(server) {
  const options = bundleInputsOf(server, (target) => target.default.replace('./dist/bundle/', ''));
  return writeBundle({ ...options, outdir: join(server.folder, 'dist/bundle') });
}

/**
 * Jest cannot `require` ECMAScript modules. Node prefers the condition `module-sync`, so that
 * `import` and `require` share one copy.
 */
async function writeCommonJsCopy({ folder, manifest }) {
  const dist = join(folder, 'dist');
  const copy = join(dist, 'cjs');
  const earlier = await readdir(copy, { recursive: true }).catch(() => []);
  const contents = new Map([
    ...(await modulesOf({ folder, manifest }, copy)),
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

/**
 * Bundles the library first, because esbuild shares code between entry points only in ECMAScript
 * modules.
 */
async function modulesOf(library, copy) {
  const fileOf = (target) => (target.require ?? target).default.replace(/^\.\/dist\/(cjs\/)?/, '');
  const { entryPoints, external } = bundleInputsOf(library, fileOf);
  const files = await bundle({
    entryPoints,
    outdir: copy,
    // These have no CommonJS build. nanoid's build for browsers works in Node too.
    external: external.filter((name) => name !== 'nanoid' && name !== 'p-retry'),
    alias: { ...alias, nanoid: join(root, 'node_modules/nanoid/index.browser.js') },
  });
  return Promise.all(
    files.map(async ({ path, contents }) => {
      const { code } = await transform(contents, {
        // With this extension, the default import of a CommonJS package is its `module.exports`, as
        // in Node.
        sourcefile: 'module.mjs',
        format: 'cjs',
        platform: 'node',
        target: 'node26',
        // Jest does not support `import()` in CommonJS modules.
        supported: { 'dynamic-import': false },
        define: { 'import.meta.url': 'moduleUrl' },
        logLevel: 'warning',
      });
      return [path.slice(copy.length + 1), withModuleUrl(code)];
    }),
  );
}

/** Defines `moduleUrl` in a module that uses it. The others may run in a browser. */
function withModuleUrl(text) {
  if (!text.includes('moduleUrl')) return text;
  return `const moduleUrl = require('node:url').pathToFileURL(__filename).href;\n${text}`;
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
