/**
 * Reads the files of a host whose root directory may be mounted elsewhere. A file that cannot be
 * read counts as missing.
 */
import { existsSync } from 'node:fs';
import { readdir, stat } from 'node:fs/promises';
import { resolveInRoot } from './resolve-in-root.ts';
import { readSmallFile } from './small-file.ts';

export function hasPath(root: string, path: string): Promise<boolean> {
  return resolveInRoot(root, path).then(existsSync, () => false);
}

/** Returns when a file was last modified, in milliseconds since 1970. */
export async function modifiedAt(root: string, path: string): Promise<number | undefined> {
  const read = async (found: string): Promise<number> => (await stat(found)).mtimeMs;
  return resolveInRoot(root, path)
    .then(read)
    .catch(() => undefined);
}

/** Returns the sorted names in a folder. */
export async function listFolder(root: string, folder: string): Promise<string[]> {
  const read = (path: string): Promise<string[]> => readdir(path);
  return (
    await resolveInRoot(root, folder)
      .then(read)
      .catch(() => [])
  ).sort();
}

/** Returns a file's contents, or an empty string if it is missing. */
export async function textOf(root: string, path: string, bytesMax?: number): Promise<string> {
  const read = (found: string): Promise<string | undefined> => readSmallFile(found, bytesMax);
  return (
    (await resolveInRoot(root, path)
      .then(read)
      .catch(() => undefined)) ?? ''
  );
}
