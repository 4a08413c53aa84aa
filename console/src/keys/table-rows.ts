/** Computes the key table's rows for a folder or a search. */
import type { KeyValue } from '@lockstep/client';
import type { ByteString } from '@lockstep/client/protocol';
import { keyText } from '../page/key-text.ts';
import { parentOf } from '../page/url-fragment.ts';
import { maskedText } from '../values/mask-secrets.ts';
import type { Entry, KeyIndex } from './key-index.ts';

export interface Folder {
  /** The folder's full path, ending with "/". */
  readonly key: ByteString;
  /** The number of keys at any depth. */
  count: number;
  latest: KeyValue | undefined;
}

export type Row = Folder | Entry;

export interface Listing {
  /** The subfolders, followed by the keys. */
  readonly rows: readonly Row[];
  /** The number of keys in the rows, at any depth. */
  readonly count: number;
  /** The number of internal keys, whether they are in the rows or not. */
  readonly internal: number;
}

export function isFolder(row: Row): row is Folder {
  return 'count' in row;
}

/**
 * Returns a unique row ID. It includes the kind of row, because a key that ends with "/" has the
 * same name as its folder.
 */
export function idOf(row: Row): string {
  return `${isFolder(row) ? 'folder' : 'key'} ${row.key}`;
}

export function folderName(folder: ByteString): string {
  return keyText(folder.slice(parentOf(folder).length, -1) as ByteString) || '/';
}

export function contentOf(index: KeyIndex, folder: ByteString, withInternal: boolean): Listing {
  const folders: Folder[] = [];
  const keys: Entry[] = [];
  let [count, internal] = [0, 0];
  const add = (key: ByteString, more: number, kv?: KeyValue): void => {
    count += more;
    const last = folders.at(-1);
    if (last === undefined || !key.startsWith(last.key)) {
      const inner = key.slice(0, key.indexOf('/', folder.length) + 1) as ByteString;
      folders.push({ key: inner, count: more, latest: kv });
      return;
    }
    last.count += more;
    if ((kv?.modRevision ?? 0) > (last.latest?.modRevision ?? 0)) last.latest = kv;
  };
  for (let at = index.indexFor(folder); ; at++) {
    const entry = index.entries[at];
    if (entry === undefined || !entry.key.startsWith(folder)) break;
    if (entry.isInternal) internal++;
    if (entry.isInternal && !withInternal) continue;
    if (entry.key.includes('/', folder.length)) add(entry.key, 1, entry.kv);
    else keys.push(entry);
  }
  for (const [key, more] of index.laterFolders) {
    if (key !== folder && key.startsWith(folder)) add(key, more);
  }
  return { rows: [...folders, ...keys], count: count + keys.length, internal };
}

const flatKeysMax = 50;

/** Lists a small folder's keys at every depth, so that no value is hidden in a subfolder. */
export function flatContentOf(
  index: KeyIndex,
  folder: ByteString,
  nested: Listing,
  withInternal: boolean,
): Listing {
  if (folder === '' || nested.count > flatKeysMax || !nested.rows.some(isFolder)) return nested;
  const start = index.indexFor(folder);
  const rows = index.entries
    .slice(start, start + nested.count + nested.internal)
    .filter(({ key, isInternal }) => key.startsWith(folder) && (withInternal || !isInternal));
  // Some subfolders may not be loaded.
  return rows.length === nested.count ? { ...nested, rows } : nested;
}

/**
 * Words that must all occur in a key or its value, in any order and case. `*` separates words, as a
 * space does, and `db.host` also finds `db/host`.
 */
export class Search {
  readonly #words: readonly RegExp[];
  readonly #highlightPattern: RegExp;

  constructor(text: string) {
    const words = text
      .split(/[\s*]+/)
      .filter((word) => word !== '')
      .map((word) => word.replace(/[.+?^${}()|[\]\\]/g, '\\$&'))
      .map((word) => word.replace(/(?<=\w)\\\.(?=\w)/g, '[./]'));
    this.#words = words.map((word) => new RegExp(word, 'i'));
    // Don't highlight single letters, which would match all over the page.
    const longestFirst = words
      .filter(({ length }) => length > 1)
      .sort((a, b) => b.length - a.length);
    this.#highlightPattern = new RegExp(`(${longestFirst.join('|') || '[]'})`, 'i');
  }

  get isEmpty(): boolean {
    return this.#words.length === 0;
  }

  /** Returns a folder's matching keys, starting with those whose name contains all of the words. */
  find(index: KeyIndex, folder: ByteString, withInternal: boolean, withSecrets = false): Listing {
    const byName: Entry[] = [];
    const byValue: Entry[] = [];
    let internal = 0;
    for (const entry of index.entries) {
      if (!entry.key.startsWith(folder)) continue;
      const field = this.#matchedField(entry);
      if (field === undefined) continue;
      if (field === 'value' && !withSecrets && this.#isOnlyInSecret(entry)) continue;
      if (entry.isInternal) internal++;
      if (withInternal || !entry.isInternal) (field === 'name' ? byName : byValue).push(entry);
    }
    return { rows: byName.concat(byValue), count: byName.length + byValue.length, internal };
  }

  /** Splits text around the search words. The parts at odd indexes are the matches to highlight. */
  split(text: string): string[] {
    return text.split(this.#highlightPattern);
  }

  /** Returns the index of the first match in the text, or -1. */
  positionIn(text: string): number {
    return text.search(this.#highlightPattern);
  }

  #isOnlyInSecret({ name, kv: { wireValue } }: Entry): boolean {
    const { text, secrets } = maskedText(String(wireValue), name);
    return secrets.length > 0 && !this.#words.every((word) => word.test(name) || word.test(text));
  }

  #matchedField({ name, kv: { wireKey, wireValue } }: Entry): 'name' | 'value' | undefined {
    let field: 'name' | 'value' = 'name';
    for (const word of this.#words) {
      if (word.test(name)) continue;
      // The name may spell out characters that people type as they are.
      if (typeof wireKey === 'string' && wireKey !== name && word.test(wireKey)) continue;
      if (typeof wireValue !== 'string' || !word.test(wireValue)) return undefined;
      field = 'value';
    }
    return field;
  }
}
