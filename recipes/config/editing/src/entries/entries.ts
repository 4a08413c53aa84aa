/**
 * A folder as a list of entries. Commands change this list, and know nothing of how it is stored.
 */

import { isJsonObject, jsonText } from '@lockstep/client/internal';
import {
  type DocumentValue,
  foldersAbove,
  isSame,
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

/**
 * Merges two lists. Entries in `recent` replace those in `old` and keep their relative order. The
 * remaining old entries keep their positions.
 */
export function mergeEntries(old: Entries, recent: Entries): Entries {
  const brought = [...recent.values()].map((entry): Entry => {
    const before = old.get(entry.name);
    if (before?.document === undefined) return entry;
    if (entry.document === undefined) {
      const put = { ...before, text: entry.text };
      return isSame(typedValue(put), typedValue(entry)) ? put : { ...put, kind: entry.kind };
    }
    return entry.document.startsWith(before.document)
      ? { ...entry, document: before.document }
      : entry;
  });
  const all = byName([...old.values(), ...brought]);
  const placed = (entries: Entries): Entry[] =>
    [...entries.values()].flatMap(({ name, document }) =>
      document === undefined ? [] : (all.get(name) ?? []),
    );
  const plain = [...all.values()].filter(({ document }) => document === undefined);
  plain.sort((one, other) => (one.name < other.name ? -1 : 1));
  return byName([...interleave(placed(old), placed(recent), 0), ...plain]);
}

/** Merges the entries of one section, whose paths are equal before `depth`. */
function interleave(old: readonly Entry[], recent: readonly Entry[], depth: number): Entry[] {
  if (old.length === 0 || recent.length === 0) return [...old, ...recent];
  const [before, after] = [groupEntries(old, depth), groupEntries(recent, depth)];
  const waiting = [...after.keys()].reverse();
  const names: (string | undefined)[] = [];
  for (const name of before.keys()) {
    if (!after.has(name)) names.push(name);
    else
      do names.push(waiting.pop());
      while (!before.has(names.at(-1)));
  }
  return [...names, ...waiting.reverse()].flatMap((name) => {
    const [left = [], right = []] = [before.get(name), after.get(name)];
    return name === undefined ? [...left, ...right] : interleave(left, right, depth + 1);
  });
}

function groupEntries(entries: readonly Entry[], depth: number): Map<string | undefined, Entry[]> {
  const groups = new Map<string | undefined, Entry[]>();
  for (const entry of entries) {
    const group = groups.get(entry.path[depth]) ?? [];
    groups.set(entry.path[depth], group);
    group.push(entry);
  }
  return groups;
}

/**
 * Returns the sections, such as `db/`, in which the names common to both lists are positioned
 * differently.
 */
export function reorderedSections(before: Entries, after: Entries): string[] {
  const namesIn = (entries: Entries, others: Entries): Map<string, Set<string>> => {
    const sections = new Map<string, Set<string>>();
    for (const { name, path } of entries.values()) {
      let section = '';
      for (const part of others.has(name) ? path : []) {
        sections.set(section, (sections.get(section) ?? new Set<string>()).add(part));
        section += `${part}/`;
      }
    }
    return sections;
  };
  const old = namesIn(before, after);
  return [...namesIn(after, before)].flatMap(([section, names]) =>
    JSON.stringify([...names]) === JSON.stringify([...(old.get(section) ?? names)]) ? [] : section,
  );
}
