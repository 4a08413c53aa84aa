/** Converts between the tree of names in a folder's type metadata and a flat list of its leaves. */

import { isJsonObject } from '@lockstep/client/internal';
import type { DocumentObject, DocumentValue, Kind } from '@lockstep/config/internal';
import type { Leaf } from './entries.ts';

export function leavesOf(names: DocumentObject, before: readonly string[] = []): Leaf[] {
  return [...names].flatMap(([name, value]) => {
    const path = [...before, name];
    return isJsonObject(value)
      ? leavesOf(value, path)
      : { name: path.join('/'), path, kind: value as Kind };
  });
}

/** Builds the tree from its leaves. If a name is both a value and a section, the section wins. */
export function treeOf(leaves: Iterable<Leaf>): DocumentObject {
  const tree = new Map<string, DocumentValue>();
  for (const { path, kind } of leaves) {
    let object = tree;
    for (const name of path.slice(0, -1)) {
      if (!isJsonObject(object.get(name) ?? '')) object.set(name, new Map());
      object = object.get(name) as typeof tree;
    }
    const last = path.at(-1) ?? '';
    if (!object.has(last)) object.set(last, kind);
  }
  return tree;
}

/**
 * Splits a path at the end of `folder`, cutting one segment in two. With the folder `a/`, `['a',
 * 'b']` becomes `['a', '']` and `['b']`, while `['a/b']` becomes `['a/']` and `['b']`.
 */
export function splitPath(path: readonly string[], folder: string): [string[], string[]] {
  let [at, left] = [0, folder.length];
  while (left > (path[at]?.length ?? left)) left -= (path[at++]?.length ?? 0) + 1;
  const name = path[at] ?? '';
  return [
    [...path.slice(0, at), name.slice(0, left)],
    [name.slice(left), ...path.slice(at + 1)],
  ];
}
