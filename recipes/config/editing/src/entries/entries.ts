/**
 * A folder as a list of entries. Commands change this list, and know nothing of how it is stored.
 */

import { isJsonObject, jsonText } from '@lockstep/client/internal';
import {
  type DocumentObject,
  type DocumentValue,
  foldersAbove,
  jsonKind,
  type Kind,
  type Shape,
  unknownKind,
  valueIn,
} from '@lockstep/config/internal';

export interface Leaf {
  /** The key without its folder. */
  readonly name: string;
  /** The path to the value in the document. A segment may contain "/". */
  readonly path: readonly string[];
  /** How to parse the stored text. `unknownKind` unless readable type metadata defines it. */
  readonly kind: Kind;
}

export interface Entry extends Leaf {
  readonly text: string;
  /**
   * The outermost subfolder whose document contains the entry, or empty for the folder itself.
   * Undefined for plain keys, which come last, in key order.
   */
  readonly document: string | undefined;
}

/** A folder's entries by name, in document order. */
export type Entries = ReadonlyMap<string, Entry>;

/** How a document is written to a file. */
export type FileStyle = Pick<Shape, 'indent' | 'plainNames' | 'isFlat'>;

export interface FolderContent {
  readonly entries: Entries;
  /**
   * Maps each subfolder that is a separate document to its file style. The empty name stands for
   * the folder itself.
   */
  readonly forms: ReadonlyMap<string, FileStyle>;
}

export function byName<Item extends Leaf>(items: Iterable<Item>): Map<string, Item> {
  return new Map([...items].map((item) => [item.name, item]));
}

export function filterEntries(entries: Entries, isKept: (entry: Entry) => boolean): Entries {
  return byName([...entries.values()].filter(isKept));
}

export function typedValue({ text, kind }: Entry): DocumentValue {
  return valueIn(text, kind);
}

/** Returns whether two type tags parse all text identically. */
export function isSameKind(one: Kind, other: Kind): boolean {
  const textOf = (kind: Kind): string => (kind === unknownKind ? jsonKind : jsonText(kind));
  return textOf(one) === textOf(other);
}

/** Returns `['a', 'a/b']` for `a/b/c`. */
export function sectionsOf(name: string): string[] {
  return foldersAbove(`${name}.`)
    .slice(1)
    .map((folder) => folder.slice(0, -1));
}

/** Returns true if child keys can add fields to this value. */
export function canHaveFields(value: DocumentValue): boolean {
  return isJsonObject(value) || value === 'null';
}

export function isNonEmptyObject(value: DocumentValue | undefined): value is DocumentObject {
  return value !== undefined && isJsonObject(value) && value.size > 0;
}

/**
 * Returns the pairs of entries that use one name as both a value and a section, such as `a` and
 * `a/b`.
 */
export function clashesIn(entries: Entries): (readonly [value: Entry, inner: Entry])[] {
  return [...entries.values()].flatMap((inner) =>
    sectionsOf(inner.name).flatMap((section) => {
      const outer = entries.get(section);
      if (outer === undefined || outer.path.some((name, at) => name !== inner.path[at])) return [];
      return canHaveFields(typedValue(outer)) ? [] : [[outer, inner] as const];
    }),
  );
}
