/** Finds the entries of a folder after an import. Unchanged values keep their bytes. */

import { isJsonObject, jsonText } from '@lockstep/client/internal';
import { describedFolder } from '@lockstep/client/internal/protocol';
import {
  DocumentError,
  type DocumentObject,
  type DocumentValue,
  isAlwaysText,
  isChangedAsNumber,
  isSame,
  kindOf,
  storedText,
  stringIn,
  unknownKind,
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
  isSameKind,
  sectionsOf,
  typedValue,
} from '../entries/entries.ts';
import { mergeEntries, reorderedSections } from '../entries/entry-order.ts';
import type { Folder } from '../entries/read-entries.ts';
import type { DocumentFormat } from './formats.ts';
import type { FileContent } from './read-document.ts';

export interface ImportRequest {
  readonly content: FileContent;
  readonly format: DocumentFormat;
  readonly deletes: boolean;
}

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
  const { imported, equal } = entriesOf(request, now);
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
    if (sections.has(name)) return isPlaceholder(entry) || !changedSections.has(name);
    // An entry that is older than the value above it is left over from a replaced section.
    const age = createRevisionOf(name);
    return sectionsOf(name).some((one) => goesOnHiding(one) && createRevisionOf(one) <= age);
  });
  const staying = filterEntries(now.entries, ({ name }) => {
    if (imported.has(name) || unseen.has(name)) return true;
    // When an object stored as a single key changes, it absorbs the keys below it.
    const whole = sectionsOf(name).find(
      (one) => imported.has(one) && isNonEmptyObject(exported.get(one)),
    );
    return whole === undefined || format === 'env' ? !deletes : equal.has(whole);
  });
  const isLeftover = (old: Entry): boolean => {
    if (imported.has(old.name)) return false;
    if (sections.has(old.name) && isPlaceholder(old)) return false;
    const above = sectionsOf(old.name).flatMap((name) => imported.get(name) ?? []);
    if (above.some(({ name }) => equal.has(name))) return false;
    // A hidden entry appears when the value above it becomes an object.
    return exported.has(old.name) || above.some((one) => canHaveFields(typedValue(one)));
  };
  const leftovers = [...filterEntries(staying, isLeftover).keys()];
  // An imported value displaces the keys that `put` created below it, but not imported ones.
  const listed = leftovers.filter((name) => staying.get(name)?.document !== undefined);
  for (const name of listed.flatMap(sectionsOf)) {
    const entry = imported.get(name);
    if (entry && now.entries.has(name) && !canHaveFields(typedValue(entry)))
      throw new DocumentError(`${name} would be both a value and a section; add --delete`);
  }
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

/**
 * Returns an entry for each leaf value, and the names of the unchanged ones. A list counts as one
 * value, because users edit it as a whole, as does an object that is already stored as a single
 * key.
 */
function entriesOf(
  { content, format }: ImportRequest,
  now: Folder,
): { readonly imported: Entries; readonly equal: ReadonlySet<string> } {
  const { exported } = now;
  const imported = new Map<string, Entry>();
  const equal = new Set<string>();
  const entryOf = (name: string, path: readonly string[], value: DocumentValue): Entry => {
    const entry = { name, path, text: storedText(value), kind: kindOf(value), document: '' };
    const [old, shown] = [now.entries.get(name), exported.get(name)];
    if (old === undefined) return entry;
    if (format === 'env') {
      // A `.env` file has no types, so it changes none. But among strings, a key that `put` created
      // must not turn a new `2.10` into 2.1.
      const isHotfix = old.kind === unknownKind && now.form?.isFlat === true;
      const isText = isHotfix && entry.text !== old.text && isChangedAsNumber(entry.text);
      return isText ? entry : { ...entry, kind: old.kind };
    }
    if (shown === undefined || !isEqualIn(format, shown, value)) return entry;
    equal.add(name);
    // The file may be an export in which this user got the wrong type.
    const isGuess = old.kind === unknownKind && now.hidden.length > 0 && !isAlwaysText(old.text);
    const takesKind = !isGuess && isSame(valueIn(old.text, entry.kind), shown);
    return { ...entry, text: old.text, kind: takesKind ? entry.kind : old.kind };
  };
  const add = (object: DocumentObject, before: readonly string[]): void => {
    for (const [last, value] of object) {
      const path = [...before, last];
      const name = path.join('/');
      if (isNonEmptyObject(value) && !isNonEmptyObject(exported.get(name))) add(value, path);
      else if (imported.has(name))
        throw new DocumentError(`two values map to the same key, ${name}`);
      else if (describedFolder(name) !== undefined)
        throw new DocumentError(`the name ${name} is reserved`);
      else imported.set(name, entryOf(name, path, value));
    }
  };
  add(content.value, []);
  return { imported, equal };
}

/**
 * Compares two values as the format sees them. Only YAML distinguishes quoted from unquoted
 * strings.
 */
function isEqualIn(format: DocumentFormat, one: DocumentValue, other: DocumentValue): boolean {
  return format === 'yaml' ? isSame(one, other) : jsonText(one) === jsonText(other);
}

/**
 * Returns whether writing the values alone would fail to reproduce the file's names, types and
 * order.
 */
function changesStructure(
  { content, format }: ImportRequest,
  now: Folder,
  imported: Entries,
): boolean {
  for (const entry of imported.values()) {
    const old = now.entries.get(entry.name);
    if (old === undefined) return true;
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

function isPlaceholder(entry: Entry): boolean {
  const value = typedValue(entry);
  return canHaveFields(value) && !isNonEmptyObject(value);
}

function isNonEmptyObject(value: DocumentValue | undefined): value is DocumentObject {
  return value !== undefined && isJsonObject(value) && value.size > 0;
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
