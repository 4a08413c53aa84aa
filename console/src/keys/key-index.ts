import { KeyValue } from '@lockstep/client';
import { type ByteString, describedFolder, noLease } from '@lockstep/client/internal/protocol';
import { isProgramRecord, reservedStart } from '@lockstep/config/internal';
import { keyText } from '../page/key-text.ts';
import { bytesOf } from '../page/previews.ts';

export interface Entry {
  readonly key: ByteString;
  /** The key as the page shows it. */
  readonly name: string;
  readonly kv: KeyValue;
  /** False if the value of `kv` was omitted to stay within the size limit. */
  readonly hasValue: boolean;
  readonly isInternal: boolean;
}

export interface IndexLimits {
  readonly keys: number;
  /** The maximum total length of all values. */
  readonly characters: number;
}

/** Returns true for the keys of locks, jobs, leases, reboots, schemas and document metadata. */
export function isInternal({
  wireKey,
  wireValue,
  lease,
}: Pick<KeyValue, 'wireKey' | 'wireValue' | 'lease'>): boolean {
  if (lease !== noLease) return true;
  if (typeof wireKey !== 'string') return false;
  return isProgramRecord(wireKey, wireValue) || `/${wireKey}`.includes(`/${reservedStart}`);
}

export function isTypeMetadata({ wireKey }: Pick<KeyValue, 'wireKey'>): boolean {
  return describedFolder(bytesOf(wireKey)) !== undefined;
}

/**
 * A sorted in-memory copy of a key range. Values beyond the size limit are omitted, and keys beyond
 * the key limit are only counted.
 */
export class KeyIndex {
  readonly #limits: IndexLimits;
  readonly #entries: Entry[] = [];
  #overflowCount = 0;
  #characters = 0;
  #withoutValue = 0;
  #version = 0;
  #overflowByFolder: ReadonlyMap<ByteString, number> = new Map();

  constructor(limits: IndexLimits) {
    this.#limits = limits;
  }

  get entries(): readonly Entry[] {
    return this.#entries;
  }

  /** The number of keys that didn't fit in the index. They all sort after the last entry. */
  get more(): number {
    return this.#overflowCount;
  }

  /**
   * The number of keys that didn't fit in the index, by folder, as of the initial read. May omit
   * folders.
   */
  get laterFolders(): ReadonlyMap<ByteString, number> {
    return this.#overflowByFolder;
  }

  /** The number of entries without their value. */
  get withoutValue(): number {
    return this.#withoutValue;
  }

  /** Increases with each change. */
  get version(): number {
    return this.#version;
  }

  get capacityLeft(): number {
    return this.#limits.keys - this.#entries.length;
  }

  /** Records how many keys didn't fit, in total and by folder. Called once the index is full. */
  cut(more: number, laterFolders: ReadonlyMap<ByteString, number>): void {
    this.#overflowCount = more;
    this.#overflowByFolder = laterFolders;
    this.#version++;
  }

  /**
   * Adds or updates a key, and returns its previous entry.
   * @param isRead false if `kv` was read without its value.
   */
  put(kv: KeyValue, isRead = true): Entry | undefined {
    this.#version++;
    const key = bytesOf(kv.wireKey);
    const at = this.indexFor(key);
    const old = this.#entries[at]?.key === key ? this.#entries[at] : undefined;
    if (at === this.#entries.length && (this.#overflowCount > 0 || this.capacityLeft === 0)) {
      if (kv.version === 1) this.#overflowCount++;
      return undefined;
    }
    if (old !== undefined) this.#updateTotals(old, -1);
    const hasValue = isRead && this.#characters + lengthOf(kv) <= this.#limits.characters;
    const kept = hasValue ? kv : new KeyValue({ ...kv.toJSON(), value: '' });
    const entry = { key, name: keyText(key), kv: kept, hasValue, isInternal: isInternal(kv) };
    this.#entries.splice(at, old === undefined ? 0 : 1, entry);
    this.#updateTotals(entry, 1);
    if (this.capacityLeft < 0) {
      this.#remove(this.#entries.length - 1);
      this.#overflowCount++;
    }
    return old;
  }

  /** Returns the entry that is removed. */
  delete(key: ByteString): Entry | undefined {
    this.#version++;
    const at = this.indexFor(key);
    if (this.#entries[at]?.key === key) return this.#remove(at);
    this.#overflowCount = Math.max(0, this.#overflowCount - 1);
    return undefined;
  }

  get(key: ByteString): Entry | undefined {
    const entry = this.#entries[this.indexFor(key)];
    return entry?.key === key ? entry : undefined;
  }

  hasPrefix(prefix: ByteString): boolean {
    return this.#entries[this.indexFor(prefix)]?.key.startsWith(prefix) === true;
  }

  /** Returns the index of the first entry that is not lower than `key`. */
  indexFor(key: ByteString): number {
    let low = 0;
    let high = this.#entries.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((this.#entries[middle]?.key ?? key) < key) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  #remove(at: number): Entry | undefined {
    const [entry] = this.#entries.splice(at, 1);
    if (entry !== undefined) this.#updateTotals(entry, -1);
    return entry;
  }

  #updateTotals({ kv, hasValue }: Entry, sign: 1 | -1): void {
    this.#characters += sign * lengthOf(kv);
    if (!hasValue) this.#withoutValue += sign;
  }
}

/** Returns the length of the value on the wire. */
export function lengthOf({ wireValue }: KeyValue): number {
  return (typeof wireValue === 'string' ? wireValue : wireValue.base64).length;
}
