/** Finds the entries of a folder after an import. Unchanged values keep their bytes. */

import { isJsonObject } from '@lockstep/client/internal';
import {
  type DocumentObject,
  type DocumentValue,
  isPlaceholder,
  isSame,
  stringIn,
  valueIn,
} from '@lockstep/config/internal';
import {
  byName,
  canHaveFields,
  type Entries,
  type Entry,
  type FileStyle,
  type FolderContent,
  filterEntries,
  isNonEmptyObject,
  isSameKind,
  sectionsOf,
  typedValue,
} from '../entries/entries.ts';
import { mergeEntries, reorderedSections } from '../entries/entry-order.ts';
import type { Folder } from '../entries/read-entries.ts';
import { entriesOf, type ImportRequest, sectionError } from './imported-entries.ts';
import type { FileContent } from './read-document.ts';

export interface ImportPlan extends FolderContent {
  /** The entries that the file has. */
  readonly imported: Entries;
  /** Entries that are missing from the file but are kept, because exports never include them. */
  readonly unseen: Entries;
  /** The names in which the resulting document differs from the file. Empty with `deletes`. */
  readonly leftovers: readonly string[];
}

/** @throws DocumentError */
export function planImport(
  request: ImportRequest,
  now: Folder,
  createRevisionOf: (name: string) => number,
): ImportPlan {
  const { format, deletes } = request;
  const { exported } = now;
  const { imported, equal, keptFields } = entriesOf(request, now);
  const changed = [...imported.values()].filter(({ name }) => !equal.has(name));
  const sections = new Set([...imported.keys()].flatMap(sectionsOf));
  const changedSections = new Set(
    [...imported.keys(), ...exported.keys()].filter((name) => !equal.has(name)).flatMap(sectionsOf),
  );
  const goesOnHiding = (name: string): boolean => {
    const entry = exported.has(name) ? imported.get(name) : undefined;
    return equal.has(name) || (entry !== undefined && !canHaveFields(typedValue(entry)));
  };
  // Keep an entry that exports omit only while the file goes on hiding it.
  const unseen = filterEntries(now.entries, (entry) => {
    const { name } = entry;
    if (exported.has(name) || imported.has(name)) return false;
    if (sections.has(name)) return isPlaceholder(typedValue(entry)) || !changedSections.has(name);
    // An entry that is older than the value above it is left over from a replaced section.
    const age = createRevisionOf(name);
    return sectionsOf(name).some((one) => goesOnHiding(one) && createRevisionOf(one) <= age);
  });
  const staying = filterEntries(now.entries, ({ name }) => {
    if (imported.has(name) || unseen.has(name)) return true;
    if (!deletes && !exported.has(name)) return true;
    // When an object stored as a single key changes, it absorbs the keys below it.
    const whole = sectionsOf(name).find(
      (one) => imported.has(one) && isNonEmptyObject(exported.get(one)),
    );
    return whole === undefined || format === 'env' ? !deletes : equal.has(whole);
  });
  const isLeftover = (old: Entry): boolean => {
    if (imported.has(old.name)) return false;
    if (sections.has(old.name) && isPlaceholder(typedValue(old))) return false;
    const above = sectionsOf(old.name).flatMap((name) => imported.get(name) ?? []);
    if (above.some(({ name }) => equal.has(name))) return false;
    // A hidden entry appears when the value above it becomes an object.
    return exported.has(old.name) || above.some((one) => hasPlaceFor(one, old.name));
  };
  const keptKeys = [...filterEntries(staying, isLeftover).values()];
  for (const { name, path } of keptKeys) {
    // A value would hide the entries below it.
    const hiding = path
      .slice(1)
      .map((_, at) => imported.get(path.slice(0, at + 1).join('/')))
      .find((entry) => entry !== undefined && !hasPlaceFor(entry, name));
    if (hiding !== undefined) throw sectionError(hiding.name);
  }
  const leftovers = [...new Set([...keptKeys.map(({ name }) => name), ...keptFields])];
  const reshapes = changesStructure(request, now, imported);
  const needsKind = ({ name, kind }: Entry): boolean =>
    now.hidden.length > 0 || !isSameKind(now.entries.get(name)?.kind ?? kind, kind);
  if (!reshapes && !(format !== 'env' && changed.some(needsKind))) {
    const entries = [...staying.values()].map((old) => ({
      ...old,
      text: (imported.get(old.name) ?? old).text,
    }));
    return { entries: byName(entries), forms: now.forms, imported, unseen, leftovers };
  }
  // Exported `.env` files are sorted, so ignore the file's order for names that already have a
  // position.
  const placed = filterEntries(
    staying,
    ({ name, document }) => imported.has(name) && document !== undefined,
  );
  const ordered = format === 'env' ? new Map([...placed, ...imported]) : imported;
  const forms = new Map(now.forms).set('', styleAfterImport(request, now, reshapes));
  return { entries: mergeEntries(staying, ordered), forms, imported, unseen, leftovers };
}

/** Returns whether a key below an entry would become one of its fields. */
function hasPlaceFor(entry: Entry, name: string): boolean {
  let value: DocumentValue | undefined = typedValue(entry);
  for (const field of name.slice(entry.name.length + 1).split('/')) {
    if (!canHaveFields(value)) return false;
    value = isJsonObject(value) ? value.get(field) : undefined;
    if (value === undefined) return true;
  }
  return false;
}

/**
 * Returns whether writing the values alone would fail to reproduce the file's names, types and
 * order.
 */
function changesStructure(
  { content, format, deletes }: ImportRequest,
  now: Folder,
  imported: Entries,
): boolean {
  for (const entry of imported.values()) {
    const old = now.entries.get(entry.name);
    // A hidden `{}` that reappears has no place in the type metadata yet.
    if (old === undefined || (deletes && !now.exported.has(entry.name))) return true;
    if (isSameKind(old.kind, entry.kind)) continue;
    if (!isSame(valueIn(entry.text, old.kind), typedValue(entry))) return true;
  }
  if (format === 'env') return false;
  const stored = [now.form, ...now.forms.values()].flatMap((form) => form?.plainNames ?? []);
  if (format === 'yaml' && !hasSameQuoting(content, [...new Set(stored)])) return true;
  return reorderedSections(inExportOrder(now), imported).length > 0;
}

/** An export puts the keys that have filled a `{}` or null where that placeholder was. */
function inExportOrder({ entries, exported }: Folder): Entries {
  const isFilled = (name: string): boolean => entries.has(name) && !exported.has(name);
  const placeOf = ({ name }: Entry): string => sectionsOf(name).find(isFilled) ?? name;
  const places = Map.groupBy(entries.values(), placeOf);
  return byName([...places.values()].flat());
}

function styleAfterImport(
  { content, format, deletes }: ImportRequest,
  now: Folder,
  reshapes: boolean,
): FileStyle {
  const own = now.forms.get('');
  const old = own?.plainNames ?? [];
  const others = deletes ? [] : withoutNamesOf(content.value, old);
  const staysFlat =
    !reshapes || format === 'env' || (now.entries.size > 0 && isFlatList(content.value));
  return {
    indent: format === 'env' ? (own?.indent ?? content.indent) : content.indent,
    plainNames: content.plainNames === undefined ? old : [...content.plainNames, ...others],
    isFlat: now.form?.isFlat !== false && staysFlat,
  };
}

/**
 * Returns true for the flat format that `lockstep files` uses for keys that aren't part of a
 * document.
 */
function isFlatList(document: DocumentObject): boolean {
  return [...document.values()].every((value) => stringIn(value) !== undefined);
}

/** Returns whether an export would leave the same names unquoted as the file does. */
function hasSameQuoting(
  { value, plainNames = [] }: FileContent,
  stored: readonly string[],
): boolean {
  const absent = new Set(withoutNamesOf(value, stored));
  return (
    stored
      .filter((name) => !absent.has(name))
      .sort()
      .join() === plainNames.toSorted().join()
  );
}

function withoutNamesOf(document: DocumentObject, names: readonly string[]): string[] {
  const used = names.length === 0 ? undefined : collectNames(document, new Set());
  return names.filter((name) => !used?.has(name));
}

function collectNames(value: DocumentValue, names: Set<string>): Set<string> {
  if (isJsonObject(value)) for (const name of value.keys()) names.add(name);
  if (isJsonObject(value) || Array.isArray(value))
    for (const item of value.values()) collectNames(item, names);
  return names;
}
