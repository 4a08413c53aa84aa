/** A folder as a list of entries. Commands change this list, and know nothing of how it is stored. */

import {
  type DocumentValue,
  foldersAbove,
  isDocumentObject,
  isSame,
  jsonKind,
  jsonText,
  type Kind,
  type Shape,
  unknownKind,
  valueIn,
} from '@lockstep/client/internal';

export interface Leaf {
  /** The key without its folder. */
  readonly name: string;
  /** The names that lead to the value in the document. A name may contain "/". */
  readonly path: readonly string[];
  /** `unknownKind` if no shape that the user may read has a kind for the value. */
  readonly kind: Kind;
}

export interface Entry extends Leaf {
  readonly text: string;
  /**
   * The outermost subfolder whose document has the entry; empty for the folder itself. Undefined
   * for a plain key, which comes after the others in the order of the keys.
   */
  readonly document: string | undefined;
}

/** By their names, in the order of the document. */
export type Entries = ReadonlyMap<string, Entry>;

/** How a document is written to a file. */
export type Form = Pick<Shape, 'indent' | 'plainNames' | 'isFlat'>;

export interface Content {
  readonly entries: Entries;
  /** The folders that are documents of their own, by their names; empty for the folder itself. */
  readonly forms: ReadonlyMap<string, Form>;
}

export function byName<Item extends Leaf>(items: Iterable<Item>): Map<string, Item> {
  return new Map([...items].map((item) => [item.name, item]));
}

export function only(entries: Entries, isKept: (entry: Entry) => boolean): Entries {
  return byName([...entries.values()].filter(isKept));
}

export function typedValue({ text, kind }: Entry): DocumentValue {
  return valueIn(text, kind);
}

/** Returns whether two kinds read every text alike. */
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

/** Returns true for a value to which the keys below its own key add names. */
export function holdsNames(value: DocumentValue): boolean {
  return isDocumentObject(value) || value === 'null';
}

/** Returns the pairs of a value and an entry that needs the name of this value for a section. */
export function clashesIn(entries: Entries): (readonly [value: Entry, inner: Entry])[] {
  return [...entries.values()].flatMap((inner) =>
    sectionsOf(inner.name).flatMap((section) => {
      const outer = entries.get(section);
      if (outer === undefined || outer.path.some((name, at) => name !== inner.path[at])) return [];
      return holdsNames(typedValue(outer)) ? [] : [[outer, inner] as const];
    }),
  );
}

/**
 * Returns the entries of both lists. Those of `recent` replace those of `old`, and have their order
 * among themselves. The other old entries keep their places.
 */
export function merged(old: Entries, recent: Entries): Entries {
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
  return byName([...interleaved(placed(old), placed(recent), 0), ...plain]);
}

/** Merges the entries of one section, whose paths are equal before `depth`. */
function interleaved(old: readonly Entry[], recent: readonly Entry[], depth: number): Entry[] {
  if (old.length === 0 || recent.length === 0) return [...old, ...recent];
  const [before, after] = [grouped(old, depth), grouped(recent, depth)];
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
    return name === undefined ? [...left, ...right] : interleaved(left, right, depth + 1);
  });
}

function grouped(entries: readonly Entry[], depth: number): Map<string | undefined, Entry[]> {
  const groups = new Map<string | undefined, Entry[]>();
  for (const entry of entries) {
    const group = groups.get(entry.path[depth]) ?? [];
    groups.set(entry.path[depth], group);
    group.push(entry);
  }
  return groups;
}

/** Returns the sections, such as `db/`, in which the names of both lists have different places. */
export function reordered(before: Entries, after: Entries): string[] {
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
