/** Turns a file's values into entries, keeping the bytes, types and fields that it doesn't change. */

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
  typeOf,
  unknownKind,
  valueIn,
} from '@lockstep/config/internal';
import {
  canHaveFields,
  type Entries,
  type Entry,
  isNonEmptyObject,
  typedValue,
} from '../entries/entries.ts';
import { mergeOrders } from '../entries/entry-order.ts';
import type { Folder } from '../entries/read-entries.ts';
import { remediable } from '../remedies.ts';
import type { DocumentFormat } from './formats.ts';
import type { FileContent } from './read-document.ts';

export interface ImportRequest {
  readonly content: FileContent;
  readonly format: DocumentFormat;
  readonly deletes: boolean;
}

export interface ImportedEntries {
  readonly imported: Entries;
  /** The names of the unchanged entries. */
  readonly equal: ReadonlySet<string>;
  /** The fields of objects in single keys that the file lacks, and the entries keep. */
  readonly keptFields: readonly string[];
}

/**
 * Returns an entry for each leaf value. A list counts as one value, because users edit it as a
 * whole. An object that is stored as a single key stays there, because programs may read that key.
 * @throws DocumentError
 */
export function entriesOf(
  { content, format, deletes }: ImportRequest,
  now: Folder,
): ImportedEntries {
  const { exported } = now;
  const imported = new Map<string, Entry>();
  const equal = new Set<string>();
  const keptFields: string[] = [];
  const withOldFields = (name: string, old: DocumentValue | undefined, value: DocumentValue) =>
    deletes ? value : mergedValue(name, old, value, keptFields);

  // A `.env` file has no types, so it changes none. But among strings, a key that `put` created
  // must not turn `2.10` into 2.1.
  const variableOf = (entry: Entry, old: Entry): Entry => {
    const { name, text } = entry;
    const keptBefore = keptFields.length;
    const shown = exported.has(name) ? typedValue(old) : undefined;
    const value = withOldFields(name, shown, valueIn(text, old.kind));
    if (keptFields.length > keptBefore) return { ...entry, text: jsonText(value), kind: old.kind };
    // A folder's first import leaves such a key untyped, and repeating that import changes nothing.
    const isNew = text !== old.text || old.document === undefined;
    const isText =
      old.kind === unknownKind && now.form?.isFlat === true && isNew && isChangedAsNumber(text);
    return isText ? entry : { ...entry, kind: old.kind };
  };

  const entryOf = (name: string, path: readonly string[], given: DocumentValue): Entry => {
    const [old, shown] = [now.entries.get(name), exported.get(name)];
    const value = format === 'env' ? given : withOldFields(name, shown, given);
    const entry = { name, path, text: storedText(value), kind: kindOf(value), document: '' };
    if (old === undefined) return entry;
    if (format === 'env') return variableOf(entry, old);
    if (shown === undefined || !isEqualIn(format, shown, value)) return entry;
    equal.add(name);
    // The file may be an export with the wrong type: a reader's schema may take an untyped number
    // as a string, and the type may be in metadata that this user cannot read.
    const isGuess =
      old.kind === unknownKind &&
      (typeOf(shown) === 'number' || (now.hidden.length > 0 && !isAlwaysText(old.text)));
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
  return { imported, equal, keptFields };
}

/** Returns `value` with the fields that only `old` has, and adds their names to `kept`. */
function mergedValue(
  name: string,
  old: DocumentValue | undefined,
  value: DocumentValue,
  kept: string[],
): DocumentValue {
  if (!isNonEmptyObject(old)) return value;
  if (!canHaveFields(value)) throw sectionError(name);
  const recent: DocumentObject = isJsonObject(value) ? value : new Map();
  const merged = new Map<string, DocumentValue>();
  for (const field of mergeOrders([...old.keys()], [...recent.keys()])) {
    const [before, after] = [old.get(field), recent.get(field)];
    const path = `${name}/${field}`;
    if (after === undefined) kept.push(path);
    merged.set(
      field,
      after === undefined ? (before as DocumentValue) : mergedValue(path, before, after, kept),
    );
  }
  return merged;
}

export function sectionError(name: string): DocumentError {
  return remediable(DocumentError, `the key ${name} would be both a value and a section`, {
    kind: 'delete-others',
  });
}

/**
 * Compares two values as the format sees them. Only YAML distinguishes quoted from unquoted
 * strings.
 */
function isEqualIn(format: DocumentFormat, one: DocumentValue, other: DocumentValue): boolean {
  return format === 'yaml' ? isSame(one, other) : jsonText(one) === jsonText(other);
}
