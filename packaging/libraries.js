import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

export const root = fileURLToPath(new URL('..', import.meta.url));

/** Returns the folder and the package.json of each workspace. */
export async function workspaces() {
  const manifest = await manifestIn(root);
  return Promise.all(
    manifest.workspaces.map(async (workspace) => {
      const folder = join(root, workspace);
      return { folder, manifest: await manifestIn(folder) };
    }),
  );
}

/** Returns the workspaces that programs import. */
export async function libraries() {
  const all = await workspaces();
  return all.filter(({ manifest }) => !manifest.private && manifest.exports !== undefined);
}

/**
 * Dependencies that bundles contain, because they have hundreds of modules or only a small part is
 * used. The libraries still depend on them, for their types.
 */
export const inlined = ['zod', '@bufbuild/protobuf', 'jose', 'jsonc-parser'];

/**
 * Returns `entryPoints` and `external` for a bundle of a library.
 * @param fileOf returns the path in the bundle for a target of `exports` or `imports`.
 */
export function bundleInputsOf({ folder, manifest }, fileOf) {
  const { exports, imports = {}, dependencies, peerDependencies } = manifest;
  const entries = targetsIn({ exports, imports }).map((one) => [
    fileOf(one),
    one['lockstep-source'],
  ]);
  const others = Object.keys({ ...dependencies, ...peerDependencies, ...imports });
  return {
    entryPoints: Object.fromEntries(
      entries.map(([file, source]) => [file.replace(/\.[jt]s$/, ''), join(folder, source)]),
    ),
    external: others.filter((other) => !inlined.includes(other)),
  };
}

/** Returns the conditions that name a source, at any depth. */
export function targetsIn(conditions) {
  const nested = Object.values(conditions).filter((value) => typeof value === 'object');
  return [...('lockstep-source' in conditions ? [conditions] : []), ...nested.flatMap(targetsIn)];
}

/** A replacer for `JSON.stringify`, because the sources are not published. */
export function withoutSources(key, value) {
  return key === 'lockstep-source' ? undefined : value;
}

export async function manifestIn(folder) {
  return JSON.parse(await readFile(join(folder, 'package.json'), 'utf8'));
}
