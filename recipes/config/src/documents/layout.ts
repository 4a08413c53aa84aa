/**
 * Where each key goes in a document, and with which type. That depends on the keys' names and the
 * type metadata, but not on the values, and it is most of the work of assembling a document.
 */

import { depthMax, isJsonObject } from '@lockstep/client/internal';
import { describedFolder, shapeName } from '@lockstep/client/internal/protocol';
import type { DocumentObject, DocumentValue, Values } from './document.ts';
import {
  addNames,
  emptyShape,
  joined,
  type Kind,
  living,
  nested,
  overridden,
  type Shape,
  shapeOf,
} from './type-metadata.ts';

interface Key {
  readonly path: string;
  /** Its position among the values. */
  readonly at: number;
}

export type Section = readonly (
  | { readonly name: string; readonly section: Section }
  | (Key & { readonly name: string; readonly kind: Kind })
)[];

export interface Layout {
  readonly shape: Shape;
  /** The keys that the type metadata lists, in its order. No section is empty. */
  readonly listed: Section;
  /** The other keys, each with its path split into names. */
  readonly unlisted: readonly (Key & { readonly names: readonly string[] })[];
}

export function layoutOf(values: Values, outer: Shape | undefined): Layout {
  const shape = wholeShape(values, outer);
  const names = [...values.keys()];
  const left = new Map<string, number>();
  for (const [at, name] of names.entries())
    if (describedFolder(name) === undefined) left.set(name, at);
  const sectionOf = (kinds: DocumentObject, before: string): Section => {
    const fields: Section[number][] = [];
    for (const [name, kind] of kinds) {
      const path = before + name;
      if (isJsonObject(kind)) {
        const section = sectionOf(kind, `${path}/`);
        if (section.length > 0) fields.push({ name, section });
        continue;
      }
      const at = left.get(path);
      if (at === undefined) continue;
      left.delete(path);
      fields.push({ name, path: names[at] as string, at, kind: kind as Kind });
    }
    return fields;
  };
  const listed = sectionOf(shape.names, '');
  const unlisted = Array.from(left, ([path, at]) => ({ path, at, names: path.split('/') }));
  return { shape, listed, unlisted };
}

/**
 * Merges the type metadata of all documents under the prefix. A parent folder's metadata wins
 * unless overridden, but `outer` has the lowest priority.
 */
export function wholeShape(values: Values, outer?: Shape): Shape {
  const shapeIn = (folder: string): Shape | undefined => {
    const shape = shapeOf(values.get(folder + shapeName));
    return shape && living(shape, (name) => values.has(folder + name));
  };
  const own = shapeIn('');
  const names = new Map<string, DocumentValue>(own?.names);
  const plainNames = new Set(own?.plainNames);
  const folders = [...values.keys()].flatMap((name) => describedFolder(name) || []);
  const parts: Shape[] = [];
  for (const folder of folders.sort(
    (one, other) => one.split('/').length - other.split('/').length,
  )) {
    const inner = shapeIn(folder);
    if (inner === undefined || folder.split('/').length > depthMax) continue;
    const part = { ...inner, names: nested(folder.slice(0, -1), inner.names) };
    parts.push(part);
    addNames(names, part.names);
    for (const name of inner.plainNames) plainNames.add(name);
  }
  const { indent } = own ?? outer ?? emptyShape;
  const whole = joined(outer, overridden({ indent, names, plainNames: [...plainNames] }, parts));
  // Restore the field order of `outer`, so that a section with its own metadata keeps its position
  // in the enclosing document.
  const inOrder = (all: DocumentValue, order: DocumentValue, folder: string): DocumentValue => {
    if (!isJsonObject(all) || !isJsonObject(order) || values.has(folder + shapeName)) return all;
    const ordered = new Map(order);
    for (const [name, value] of all)
      ordered.set(name, inOrder(value, order.get(name) ?? '', `${folder}${name}/`));
    return ordered;
  };
  return { ...whole, names: inOrder(whole.names, outer?.names ?? '', '') as DocumentObject };
}
