// Writes the package `lockstep` into dist, which is all that an install from Git needs.
// `lockstep/locks` is `@lockstep/locks`, and so on for each entry point of the libraries.
// `lockstep` itself is front-door.ts, and `lockstep/client`, which includes the configuration
// recipe, is client-entry.ts.
//
//   lib     the files of the standalone packages, which import each other without those names
//   node    the client and the recipes as one split bundle, which Node loads faster than modules
//   web     entry points for the modules in lib, which browsers and bundlers take only as needed
//   cjs     entry points for the CommonJS copies in lib
//   types   entry points for the declarations in lib
import { mkdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { dirname, join, posix, relative, sep } from 'node:path';
import { transform } from 'esbuild';
import { bundle } from './bundle.js';
import { manifestIn, root, withoutSources, workspaces } from './libraries.js';
import { licenses } from './licenses.js';
import { pathsIn, relativeSpecifier, shippedFiles, specifiers } from './shipped-files.js';

const dist = join(root, 'dist');
const parts = (await workspaces()).filter(({ manifest }) => !manifest.private);
const shortName = (name) => name.replace('@lockstep/', '');

/** The files in lib and the source behind each specifier, such as `@lockstep/client/protocol`. */
const targets = new Map(
  parts.flatMap(({ folder, manifest: { name, exports = {} } }) =>
    Object.entries(exports).map(([path, target]) => {
      const inLib = (file) => posix.join('lib', shortName(name), file);
      return [
        posix.join(name, path),
        {
          module: inLib(target.default),
          commonJs: inLib(target.require.default),
          source: join(folder, target['lockstep-source']),
        },
      ];
    }),
  ),
);

const ownSources = {
  index: join(root, 'packaging/front-door.ts'),
  client: join(root, 'packaging/client-entry.ts'),
};
const entries = ['index', ...targets.keys().map(shortName)].filter((name) => name !== 'config');
/** The server is a bundle already. */
const isServer = (entry) => /^server(\/|$)/.test(entry);

const files = new Map([
  ...(await Promise.all(parts.map(filesOfPart))).flat(),
  ...(await Promise.all(entries.map(filesOfEntry))).flat(),
  ...(await nodeBundle()),
  ['lib/LICENSES-OF-OTHERS', await licenses()],
]);
await replaceFiles(files);

async function filesOfPart(part) {
  const { name, type, imports, sideEffects } = part.manifest;
  const own = await shippedFiles(part);
  // The server and the CLI must have none, because it would hide the name `lockstep` from them.
  if (imports !== undefined || sideEffects !== undefined)
    own.set('package.json', JSON.stringify({ type, sideEffects, imports }, withoutSources, 2));
  return [...own].map(([path, text]) => linked(posix.join('lib', shortName(name), path), text));
}

/** An entry point only re-exports, so its source is also its declarations. */
async function filesOfEntry(entry) {
  const source =
    entry in ownSources
      ? await readFile(ownSources[entry], 'utf8')
      : `export * from '@lockstep/${entry}';\n`;
  const compiled = async (format) =>
    (await transform(source, { loader: 'ts', format, platform: 'node' })).code;
  // A service's declarations can name an inferred type only through an entry point that the compiler
  // has loaded.
  const siblings = entry === 'index' ? ['client', 'locks', 'election', 'redis'] : [];
  const declarations = (extension) =>
    siblings.map((sibling) => `import './${sibling}.${extension}';\n`).join('') + source;
  const module = await compiled('esm');
  return [
    linked(`types/${entry}.d.ts`, declarations('js')),
    linked(`types/${entry}.d.cts`, declarations('cjs')),
    linked(`cjs/${entry}.cjs`, await compiled('cjs')),
    linked(`web/${entry}.js`, module),
    ...(isServer(entry) ? [linked(`node/${entry}.js`, module)] : []),
  ];
}

async function nodeBundle() {
  const sourceOf = (entry) => ownSources[entry] ?? targets.get(`@lockstep/${entry}`).source;
  const { dependencies } = await manifestIn(root);
  const outputs = await bundle({
    entryPoints: entries.filter((one) => !isServer(one)).map((out) => ({ in: sourceOf(out), out })),
    outdir: join(dist, 'node'),
    absWorkingDir: root,
    external: Object.keys(dependencies),
    // Names of classes appear in errors and logs.
    keepNames: true,
  });
  return outputs.map(({ path, text }) => [relative(dist, path).replaceAll(sep, '/'), text]);
}

/** Returns the path and the text of a file, without the names of workspaces in its imports. */
function linked(path, text) {
  const link = (written) => {
    const specifier = written.replaceAll('\\\n', '');
    const target = targets.get(specifier);
    if (target === undefined) return written;
    // By this name, a bundle gets the same client as the program, whether from node or from web.
    if (/\/dist\/(bundle|command)\//.test(path)) return specifier.slice(1);
    const isCommonJs = /(^|\/)cjs\/|\.d\.c?ts$/.test(path);
    return relativeSpecifier(path, isCommonJs ? target.commonJs : target.module);
  };
  return [path, text.includes('@') ? text.replace(specifiers, link) : text];
}

/** Programs may run from dist during a build, so no file is ever missing or incomplete. */
async function replaceFiles(contents) {
  for (const [path, text] of contents) {
    const file = join(dist, path);
    if ((await readFile(file, 'utf8').catch(() => undefined)) === text) continue;
    await mkdir(dirname(file), { recursive: true });
    const draft = join(dist, `draft.${process.pid}`);
    await writeFile(draft, text);
    await rename(draft, file);
  }
  for (const folder of new Set(contents.keys().map((path) => path.split('/')[0]))) {
    for (const path of await pathsIn(join(dist, folder))) {
      if (!contents.has(`${folder}/${path}`)) await rm(join(dist, folder, path), { force: true });
    }
  }
}
