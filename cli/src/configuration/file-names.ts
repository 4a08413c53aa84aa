import { reservedStart } from '@lockstep/config/internal';
import { byAge, isValue, type Layout, type NamedValue } from '@lockstep/editing';
import { printable } from '../framework/index.ts';

/** The maximum length of a file name on Linux and macOS. */
const nameBytesMax = 255;

/**
 * Returns one file for each key. If a name would be both a file and a directory, the older key
 * wins, so that a new key never removes another key's file.
 */
export function filePerKey(values: readonly NamedValue[]): Layout {
  const files = new Map<string, Uint8Array>();
  const directories = new Set<string>();
  const problems: string[] = [];
  for (const { name, key, value } of values.filter(isValue).toSorted(byAge)) {
    const parents = directoriesOf(name ?? '');
    const blocking = parents.find((directory) => files.has(directory));
    const fault =
      nameFault(name) ??
      (directories.has(name ?? '') ? 'other keys use this name as a directory' : undefined) ??
      (blocking === undefined ? undefined : `"${blocking}" is already the file for another key`);
    if (name === undefined || fault !== undefined) {
      problems.push(`cannot write ${printable(key)}: ${fault}`);
      continue;
    }
    files.set(name, value);
    for (const directory of parents) directories.add(directory);
  }
  return { files, problems };
}

/** Returns `['a', 'a/b']` for `a/b/c`. */
export function directoriesOf(name: string): string[] {
  const parts = name.split('/');
  return parts.slice(1).map((_, at) => parts.slice(0, at + 1).join('/'));
}

/** Returns why a name cannot be the path of a file in a directory. */
export function nameFault(name: string | undefined): string | undefined {
  if (name === undefined) return 'the key is not valid UTF-8';
  if (name === '') return 'the key is equal to the prefix, so there is no file name';
  if (name.startsWith('/')) return 'the file name starts with "/"';
  if (name.includes('\0')) return 'a file name cannot contain a null byte';
  for (const part of name.split('/')) {
    if (part === '') return 'the path has an empty segment ("/" separates directories)';
    if (part === '.' || part === '..') return `a file name cannot contain "${part}"`;
    if (part.startsWith(reservedStart)) return `names starting with ${reservedStart} are reserved`;
    if (Buffer.byteLength(part) > nameBytesMax)
      return `a file name cannot be longer than ${nameBytesMax} bytes`;
  }
  return undefined;
}
