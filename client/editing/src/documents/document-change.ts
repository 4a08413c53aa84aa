/** Finds the keys that make a folder equal to a document. Keys that already have their value stay as they are, to the byte. */

import {
  DocumentError,
  type DocumentObject,
  type DocumentValue,
  describedFolder,
  documentOf,
  isAlwaysText,
  isObject,
  isOfDocument,
  isSame,
  joined,
  jsonKind,
  jsonText,
  type Kind,
  kindOf,
  kindsIn,
  type Shape,
  shapeName,
  shapeOf,
  shapeText,
  storedText,
  stringIn,
  unknownKind,
  type Values,
  valueIn,
} from '@lockstep/client/internal';
import type { DocumentFormat } from './formats.ts';
import type { FileContent } from './read-document.ts';

export interface Folder {
  /** The keys whose name and value are text, in byte order. */
  readonly values: Values;
  /** What the shapes of the folders above say about it. */
  readonly outer: Shape | undefined;
  /** True if the user may not write the shapes above, and perhaps not read them. */
  readonly isOuterFixed?: boolean | undefined;
}

export interface DocumentChange {
  /** The keys of the document, with its shape if that must be written. */
  readonly values: Values;
  /** The kind of each of them, if it is known. */
  readonly kinds: ReadonlyMap<string, Kind>;
  /** Keys whose value has become part of another. */
  readonly merged: ReadonlySet<string>;
  /** Keys that no export has, so that the document says nothing about them. */
  readonly unseen: ReadonlySet<string>;
}

interface Leaf {
  readonly text: string;
  readonly kind: Kind;
}

/**
 * Returns a key for each value that is not an object. A list is one value, because people edit it as a whole. So is an object
 * that the folder has as one key.
 * @throws DocumentError
 */
export function changeTo(
  content: FileContent,
  format: DocumentFormat,
  folder: Folder,
  deletes: boolean,
): DocumentChange {
  const current = documentOf(folder.values, folder.outer);
  const oldKinds = kindsIn(current.shape);
  const isEqual = equalityIn(format);
  const leaves = new Map<string, Leaf>();
  /** For each object that is one key: whether it is unchanged. */
  const wholes = new Map<string, boolean>();
  const leafOf = (path: string, value: DocumentValue): Leaf => {
    const [stored, placed, oldKind] = [
      folder.values.get(path),
      current.placed.get(path),
      oldKinds.get(path) ?? (folder.isOuterFixed === true ? unknownKind : jsonKind),
    ];
    const [text, kind] = [storedText(value), kindOf(value)];
    // A `.env` file has no types, so it changes none.
    if (format === 'env') return { text, kind: stored === undefined ? kind : oldKind };
    if (stored === undefined || placed === undefined || !isEqual(placed, value))
      return { text, kind };
    // A shape above that the user cannot see may read the same text differently.
    const isInDoubt = oldKind === unknownKind && !isAlwaysText(stored);
    const takesKind = !isInDoubt && isSame(valueIn(stored, kind), placed);
    return { text: stored, kind: takesKind ? kind : oldKind };
  };
  const add = (object: DocumentObject, before: string): DocumentObject =>
    new Map(
      [...object].map(([name, value]): [string, DocumentValue] => {
        const path = before + name;
        const placed = current.placed.get(path);
        if (hasNames(value) && !(placed && hasNames(placed))) return [name, add(value, `${path}/`)];
        if (leaves.has(path)) throw new DocumentError(`two values have the key ${path}`);
        if (describedFolder(path) !== undefined)
          throw new DocumentError(`the name ${path} is reserved`);
        if (placed && hasNames(placed)) wholes.set(path, isEqual(placed, value));
        const leaf = leafOf(path, value);
        leaves.set(path, leaf);
        return [name, leaf.kind];
      }),
    );
  const names = add(content.value, '');
  const values = new Map([...leaves].map(([name, { text }]) => [name, text]));
  const [merged, unseen] = [new Set<string>(), new Set<string>()];
  const others = [...folder.values].filter(
    ([name]) => !leaves.has(name) && describedFolder(name) === undefined,
  );
  for (const [name, text] of others) {
    const whole = [...name.matchAll(/\//g)]
      .map(({ index }) => wholes.get(name.slice(0, index)))
      .find((is) => is !== undefined);
    if (!current.placed.has(name)) unseen.add(name);
    else if (whole === true) values.set(name, text);
    else if (whole === false) merged.add(name);
  }
  const drops = deletes && others.some(([name]) => !values.has(name) && !unseen.has(name));
  if (needsNewShape(content, format, folder, { leaves, values, drops }))
    values.set(shapeName, shapeText(newShape(content, format, folder, { names, deletes })));
  const kinds = new Map(
    [...leaves].flatMap(([name, { kind }]) =>
      kind === unknownKind ? [] : [[name, kind] as const],
    ),
  );
  return { values, kinds, merged, unseen };
}

/** Only YAML tells words from text. */
function equalityIn(format: DocumentFormat): (one: DocumentValue, other: DocumentValue) => boolean {
  return format === 'yaml' ? isSame : (one, other) => jsonText(one) === jsonText(other);
}

interface Written {
  readonly leaves: ReadonlyMap<string, Leaf>;
  readonly values: Values;
  /** True if keys of the folder are deleted. */
  readonly drops: boolean;
}

function needsNewShape(
  content: FileContent,
  format: DocumentFormat,
  folder: Folder,
  { leaves, values, drops }: Written,
): boolean {
  const own = shapeOf(folder.values.get(shapeName));
  const adds = [...leaves.keys()].some((name) => !folder.values.has(name));
  if (adds || (drops && own !== undefined)) return true;
  if (format === 'env') return false;
  // A shape above that the user cannot see may give a new value another type.
  const isChanged = [...leaves].some(([name, { text }]) => folder.values.get(name) !== text);
  if (folder.isOuterFixed === true && !own?.overrides && isChanged) return true;
  if (isChanged && (own ?? folder.outer) === undefined && isFlatList(content.value)) return true;
  const kept = [...folder.values].flatMap(([name, text]) =>
    values.has(name) || describedFolder(name) !== undefined
      ? [[name, values.get(name) ?? text] as const]
      : [],
  );
  const { document, shape } = documentOf(new Map(kept), folder.outer);
  const isQuotedAlike = format !== 'yaml' || hasSameNames(content, shape.plainNames);
  return !(isQuotedAlike && equalityIn(format)(document, content.value));
}

function newShape(
  content: FileContent,
  format: DocumentFormat,
  folder: Folder,
  { names, deletes }: { readonly names: DocumentObject; readonly deletes: boolean },
): Shape {
  const own = shapeOf(folder.values.get(shapeName));
  const plainNames = content.plainNames ?? own?.plainNames ?? [];
  const old =
    own && format === 'yaml'
      ? { ...own, plainNames: withoutNamesOf(content.value, own.plainNames) }
      : own;
  const indent = format === 'env' ? (own?.indent ?? content.indent) : content.indent;
  const overrides = folder.isOuterFixed === true;
  const isFlat =
    ![own, folder.outer].some(isOfDocument) &&
    (format === 'env' || (folder.values.size > 0 && isFlatList(content.value)));
  return joined(deletes ? undefined : old, { indent, names, plainNames, overrides, isFlat });
}

/** Returns true for the form in which `lockstep files` writes keys that come from no document. */
function isFlatList(document: DocumentObject): boolean {
  return [...document.values()].every((value) => stringIn(value) !== undefined);
}

function hasNames(value: DocumentValue): value is DocumentObject {
  return isObject(value) && value.size > 0;
}

/** Returns whether an export would write the same names of the file without quotes. */
function hasSameNames({ value, plainNames = [] }: FileContent, stored: readonly string[]): boolean {
  const absent = new Set(withoutNamesOf(value, stored));
  return (
    stored
      .filter((name) => !absent.has(name))
      .sort()
      .join() === plainNames.toSorted().join()
  );
}

function withoutNamesOf(document: DocumentObject, names: readonly string[]): string[] {
  const used = names.length === 0 ? undefined : collect(document, new Set());
  return names.filter((name) => !used?.has(name));
}

function collect(value: DocumentValue, names: Set<string>): Set<string> {
  if (isObject(value)) for (const name of value.keys()) names.add(name);
  if (isObject(value) || Array.isArray(value))
    for (const item of value.values()) collect(item, names);
  return names;
}
