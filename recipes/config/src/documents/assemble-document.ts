import { depthMax, isJsonObject } from '@lockstep/client/internal';
import { describedFolder, shapeName } from '@lockstep/client/internal/protocol';
import type { DocumentObject, DocumentValue } from './document.ts';
import {
  addNames,
  emptyShape,
  joined,
  type Kind,
  kindsIn,
  living,
  nested,
  overridden,
  type Shape,
  shapeOf,
  valueIn,
} from './type-metadata.ts';

/** Values by key name, relative to the prefix. */
export type Values = ReadonlyMap<string, string>;

export interface Assembled {
  readonly document: DocumentObject;
  readonly shape: Shape;
  /** The document's values by key name. Omits any `{}` or `null` whose name is also a folder. */
  readonly placed: ReadonlyMap<string, DocumentValue>;
  /** Names left out of the document because they are also folder names or are nested too deeply. */
  readonly displaced: readonly string[];
}

type MutableObject = Map<string, DocumentValue>;

/**
 * Assembles keys into a document. Keys that aren't listed in any type metadata come last.
 * @param outer the type metadata inherited from parent folders or from the defaults.
 */
export function documentOf(values: Values, outer?: Shape): Assembled {
  const shape = wholeShape(values, outer);
  const left = new Map([...values].filter(([name]) => describedFolder(name) === undefined));
  const placed: MutableObject = new Map();
  /** Builds the part of the document that is listed in the type metadata. */
  const known = (names: DocumentObject, before: string): MutableObject => {
    const object: MutableObject = new Map();
    for (const [name, kind] of names) {
      const path = before + name;
      const text = left.get(path);
      if (isJsonObject(kind)) {
        const inner = known(kind, `${path}/`);
        if (inner.size > 0) object.set(name, inner);
      } else if (text !== undefined) {
        const value = valueIn(text, kind as Kind);
        left.delete(path);
        object.set(name, value);
        placed.set(path, value);
      }
    }
    return object;
  };
  const document = known(shape.names, '');
  const others = [...left].map(([name, text]) => [name, valueIn(text)] as const);
  return { document, shape, placed, displaced: placeAll(document, others, placed) };
}

/**
 * Assembles a document in which every "/" in a key starts a nested object, even if it was part of
 * an imported name.
 * @param values keyed by full key, including the parent folders' type metadata.
 */
export function documentByKeys(
  values: Values,
  prefix: string,
): Pick<Assembled, 'document' | 'displaced'> {
  const kinds = kindsIn(wholeShape(values));
  const own = [...values]
    .filter(([key]) => describedFolder(key) === undefined)
    .map(([key, text]) => [key.slice(prefix.length), valueIn(text, kinds.get(key))] as const);
  const document: MutableObject = new Map();
  return { document, displaced: placeAll(document, own, new Map()) };
}

/**
 * Inserts each value into the document at its path. Returns the paths that conflict or are nested
 * too deeply.
 */
function placeAll(
  document: MutableObject,
  values: readonly (readonly [string, DocumentValue])[],
  placed: MutableObject,
): string[] {
  const place = (path: string, value: DocumentValue): boolean => {
    const names = path.split('/');
    if (names.length > depthMax) return false;
    const last = names.pop() ?? '';
    let object = document;
    for (const [at, name] of names.entries()) {
      const present = object.get(name);
      if (present === undefined || isEmpty(present)) {
        if (present !== undefined) placed.delete(names.slice(0, at + 1).join('/'));
        object.set(name, new Map());
      } else if (!isJsonObject(present)) return false;
      // The cast is safe, because every object in the document was created during this assembly.
      object = object.get(name) as MutableObject;
    }
    const present = object.get(last);
    if (present !== undefined) return isEmpty(value) && isJsonObject(present);
    object.set(last, value);
    placed.set(path, value);
    return true;
  };
  return values.flatMap(([path, value]) => (place(path, value) ? [] : [path]));
}

/**
 * Returns true for `{}` or `null`, which files use as a placeholder for a section that is filled in
 * elsewhere.
 */
function isEmpty(value: DocumentValue): boolean {
  return value === 'null' || (isJsonObject(value) && value.size === 0);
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
  const names: MutableObject = new Map(own?.names);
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
