import type { ByteString } from '@lockstep/client/protocol';
import type { KeyValue } from '../model.ts';
import type { Versions } from './key-history.ts';
import { keyBytes, tombstone } from './key-value.ts';

/** What the tombstones of one revision have in common. */
export type DeletingWrite = Pick<KeyValue, 'modRevision' | 'writtenAt' | 'author'>;

/**
 * A tombstone as the index and the event log store it, along with the only version of its key. It
 * takes a quarter of the memory of a tombstone and a list of two versions, which would double a
 * store of small keys when they are all deleted at once.
 */
export class Deletion {
  #deleted: KeyValue | ByteString;
  readonly #write: DeletingWrite;

  /** @param deleted the version that was deleted, or only its key if that version is compacted. */
  constructor(deleted: KeyValue | ByteString, write: DeletingWrite) {
    this.#deleted = deleted;
    this.#write = write;
  }

  get key(): ByteString {
    return typeof this.#deleted === 'string' ? this.#deleted : this.#deleted.key;
  }

  get tombstone(): KeyValue {
    return tombstone(this.key, this.#write.modRevision, this.#write);
  }

  get versions(): Versions {
    return typeof this.#deleted === 'string' ? this.tombstone : [this.#deleted, this.tombstone];
  }

  /** Call this when the deletion leaves the index, because the event log may keep it for longer. */
  releaseVersion(): void {
    this.#deleted = this.key;
  }
}

/** Estimates the memory of a deletion that only the event log still holds. */
export function deletionBytes(key: ByteString): number {
  return 32 + keyBytes(key);
}

export type StoredEvent = KeyValue | Deletion;

export function eventOf(stored: StoredEvent): KeyValue {
  return stored instanceof Deletion ? stored.tombstone : stored;
}
