// Copies a package of others into the package `lockstep`: what runs, its types and its licence.
import { cp, readdir } from 'node:fs/promises';
import { basename, join, relative, sep } from 'node:path';
import { inlined } from './libraries.js';

const license = /^(licen[cs]e|notice|copying)/i;
const declaration = /\.d\.[cm]?ts$/;
/** pnpm warns of a missing command, even in a bundled package. */
const program = /\.([cm]?js|json)$|^bin\//;
/** Tests, manuals, sources and the tools of the makers. */
const forMakers =
  /(^|\/)(\.|(tests?|docs|benchmarks?|examples?|fixtures|scripts|src)\/|(test|bench|example|eslint\.config)\.js$|tsconfig\.json$)/;
/** Further builds of the same code, and parts that Lockstep does not load. */
const unused = {
  '@bufbuild/protobuf': /^dist\/esm\//,
  croner: /\.umd\.js$/,
  'sorted-btree': /^extended\/|\.min\.js$/,
  yaml: /^browser\//,
  zod: /^(v3|mini|v4-mini|v4\/mini)\/|\.d\.ts$/,
};

export async function copyDependency({ folder, manifest: { name } }, copy) {
  for (const entry of await readdir(folder, { recursive: true, withFileTypes: true })) {
    const path = relative(folder, join(entry.parentPath, entry.name));
    if (entry.isFile() && isShipped(name, path.replaceAll(sep, '/'))) {
      await cp(join(folder, path), join(copy, path));
    }
  }
}

function isShipped(name, path) {
  // Nested packages are copied on their own.
  if (path.startsWith('node_modules/')) return false;
  if (license.test(basename(path))) return true;
  if (forMakers.test(path) || unused[name]?.test(path)) return false;
  if (declaration.test(path) || basename(path) === 'package.json') return true;
  return program.test(path) && !inlined.includes(name);
}
