/** The order of a document's entries, which an export reproduces. */

import { isSame } from '@lockstep/config/internal';
import { byName, type Entries, type Entry, typedValue } from './entries.ts';

/**
 * Merges two lists. Entries in `recent` replace those in `old` and keep their relative order. The
 * remaining old entries keep their positions.
 */
export function mergeEntries(old: Entries, recent: Entries): Entries {
  const replacements = [...recent.values()].map((entry) => replace(old.get(entry.name), entry));
  const all = byName([...old.values(), ...replacements]);
  const inDocuments = (entries: Entries): Entry[] =>
    [...entries.values()].flatMap(({ name, document }) =>
      document === undefined ? [] : (all.get(name) ?? []),
    );
  const plain = [...all.values()].filter(({ document }) => document === undefined);
  plain.sort((one, other) => (one.name < other.name ? -1 : 1));
  return byName([...mergeSection(inDocuments(old), inDocuments(recent), 0), ...plain]);
}

/** Returns the entry that replaces `old`. It stays in the document that `old` was in. */
function replace(old: Entry | undefined, entry: Entry): Entry {
  if (old?.document === undefined) return entry;
  if (entry.document === undefined) {
    const withOldKind = { ...old, text: entry.text };
    const keepsValue = isSame(typedValue(withOldKind), typedValue(entry));
    return keepsValue ? withOldKind : { ...withOldKind, kind: entry.kind };
  }
  return entry.document.startsWith(old.document) ? { ...entry, document: old.document } : entry;
}

/** Merges the entries of one section, whose paths are equal before `depth`, field by field. */
function mergeSection(old: readonly Entry[], recent: readonly Entry[], depth: number): Entry[] {
  if (old.length === 0 || recent.length === 0) return [...old, ...recent];
  // Undefined for the section's own value, which has no fields to merge.
  const fieldOf = (entry: Entry): string | undefined => entry.path[depth];
  const oldFields = Map.groupBy(old, fieldOf);
  const recentFields = Map.groupBy(recent, fieldOf);
  return mergeOrders([...oldFields.keys()], [...recentFields.keys()]).flatMap((field) => {
    const oldEntries = oldFields.get(field) ?? [];
    const recentEntries = recentFields.get(field) ?? [];
    if (field === undefined) return [...oldEntries, ...recentEntries];
    return mergeSection(oldEntries, recentEntries, depth + 1);
  });
}

/**
 * Fills the positions of the names that both lists have with the names in `recent`, in their order.
 * A new name stays in front of the name that follows it: `a b c d` and `c x a y` give `c b x a d y`.
 */
export function mergeOrders<Name>(old: readonly Name[], recent: readonly Name[]): Name[] {
  const shared = new Set(old).intersection(new Set(recent));
  // Each run ends with a shared name, except the last one.
  const runs: Name[][] = [[]];
  for (const name of recent) {
    runs.at(-1)?.push(name);
    if (shared.has(name)) runs.push([]);
  }
  let next = 0;
  const takeRun = (): Name[] => runs[next++] ?? [];
  return [...old.flatMap((name) => (shared.has(name) ? takeRun() : [name])), ...takeRun()];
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
