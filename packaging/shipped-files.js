// What a workspace ships, both as a package of its own and as a part of the package `lockstep`.
import { readdir, readFile, stat } from 'node:fs/promises';
import { join, posix, sep } from 'node:path';
import { targetsIn } from './libraries.js';

/** Matches the specifier of an import. In a bundle, the string may continue on the next line. */
export const specifiers =
  /(?<=\b(?:from |import |(?:import|require|resolve)\d*\(\s*)['"])(?:[\w@#./-]|\\\n)+(?=['"])/g;

/** Returns the content of each file by its path in the package, without the package.json. */
export async function shippedFiles({ folder, manifest }) {
  const wanted = manifest.files.filter((name) => !name.startsWith('!'));
  const paths = (await Promise.all(wanted.map((name) => pathsIn(join(folder, name)))))
    .flatMap((names, at) => names.map((name) => posix.join(wanted[at], name)))
    .filter((path) => !path.endsWith('.tsbuildinfo'));
  const read = (path) => readFile(join(folder, path), 'utf8');
  const { exports = {}, imports = {} } = manifest;
  const targets = targetsIn({ exports, imports });
  const declarations = targets.map(({ types, default: code }) =>
    posix.normalize(types ?? code.replace(/\.js$/, '.d.ts')),
  );

  // Declarations and chunks ship only if an entry point uses them. The other chunks are those that
  // `replaceBundle` has kept for running programs.
  const isChunk = (path) => /^dist\/(bundle|command)\/.*-[A-Z0-9]{8}\.c?js$/.test(path);
  const bundleEntries = paths.filter((path) => /^dist\/(bundle|command)\//.test(path));
  const used = await importedFrom(
    [...declarations.map(inCommonJsCopy), ...bundleEntries.filter((path) => !isChunk(path))],
    read,
  );
  const isShipped = (path) => {
    if (path.endsWith('.d.ts') || isChunk(path)) return used.has(path);
    // A bundle replaces the modules that the compiler wrote.
    return bundleEntries.length === 0 || !/^dist\/(?!(bundle|command|cjs|console)\/)/.test(path);
  };
  const files = new Map();
  for (const path of paths.filter(isShipped)) files.set(path, await read(path));

  // TypeScript treats two declarations of a class with private members as incompatible, so those
  // for `import` only export those for `require` again. The other way round does not work, because
  // CommonJS cannot import ECMAScript modules in all settings of TypeScript.
  for (const path of declarations)
    files.set(path, `export * from '${relativeSpecifier(path, inCommonJsCopy(path))}';\n`);
  return files;
}

/** Returns how one file of a package imports another. */
export function relativeSpecifier(from, to) {
  const path = posix.relative(posix.dirname(from), to.replace(/\.d\.ts$/, '.js'));
  return path.startsWith('../') ? path : `./${path}`;
}

/** Returns the paths of the files below a folder, relative to it. */
export async function pathsIn(folder) {
  const paths = [];
  for (const name of await readdir(folder, { recursive: true })) {
    if ((await stat(join(folder, name))).isFile()) paths.push(name.replaceAll(sep, '/'));
  }
  return paths;
}

function inCommonJsCopy(path) {
  return path.replace('dist/', 'dist/cjs/');
}

/** Returns these declarations or bundles, and the files that they name, directly or not. */
async function importedFrom(paths, read) {
  const found = new Set(paths);
  for (const path of found) {
    const text = (await read(path)).replaceAll('\\\n', '');
    const names = path.endsWith('.d.ts')
      ? (text.match(specifiers) ?? []).map((name) => name.replace(/\.[jt]s$/, '.d.ts'))
      : (text.match(/(?<=")\.\/[\w.-]+-[A-Z0-9]{8}\.c?js(?=")/g) ?? []);
    for (const name of names) {
      if (name.startsWith('.')) found.add(posix.join(posix.dirname(path), name));
    }
  }
  return found;
}
