import { type DocumentValue, foldersAbove, isDocumentObject, jsonText, Word } from './document.ts';
import type { Layer } from './layered-defaults.ts';

/**
 * Returns the keys with an integer that JavaScript rounds, or a number that it turns into Infinity.
 * @param layers the keys of each folder, with the defaults last.
 */
export function inexactKeys(
  document: DocumentValue,
  folders: readonly string[],
  layers: readonly Layer[],
): Set<string> {
  const keys = new Set<string>();
  for (const path of inexactPaths(document, [])) {
    // Find the key that holds this number. It may be an ancestor, because a key can hold a whole
    // object.
    const names = [...foldersAbove(path).map((section) => section.slice(0, -1)), path];
    const holders = layers.map(({ values }) => names.findLast((name) => values.has(name)));
    const at = holders.findIndex((name) => name !== undefined);
    keys.add(`${folders[at]}${holders[at]}`);
  }
  return keys;
}

/** Returns the paths of the numbers that lose precision. List items share the list's path. */
function inexactPaths(value: DocumentValue, names: readonly string[]): string[] {
  if (typeof value === 'string' || value instanceof Word)
    return isInexact(jsonText(value)) ? [names.join('/')] : [];
  if (!isDocumentObject(value)) return value.flatMap((item) => inexactPaths(item, names));
  return [...value].flatMap(([name, item]) => inexactPaths(item, [...names, name]));
}

function isInexact(json: string): boolean {
  const number = Number(json);
  return Math.abs(number) > Number.MAX_SAFE_INTEGER && digitsOf(json) !== digitsOf(String(number));
}

/** Returns the significant digits, which are the same for `1.50e30` and `15e29`. */
function digitsOf(number: string): string {
  return /[1-9](?:\d*[1-9])?/.exec(number.replace(/\.|e.*/gi, ''))?.[0] ?? '';
}
