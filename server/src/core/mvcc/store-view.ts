import type { ByteString } from '@lockstep/client/protocol';
import { assert } from '../base/assert.ts';
import { emptyBytes, type KeyRange, type KeyValue } from '../model.ts';
import { eventOf, type StoredEvent } from './deletion.ts';
import type { EventChunks, EventLog } from './event-log.ts';
import { liveAt, type Versions } from './key-history.ts';
import { newKeyTree, walkTree } from './key-index.ts';
import { keyBytes, versionBytes } from './key-value.ts';

/** Limits of what is read at a time while iterating over `base`. */
const keysPerBatch = 512;
const bytesPerBatch = 1024 * 1024;
const allKeys: KeyRange = { key: '\0' as ByteString, rangeEnd: '\0' as ByteString };

export interface ViewedStore {
  readonly revision: number;
  readonly compactRevision: number;
  readonly views: Set<StoreView>;
  readonly events: EventLog;
  isSwept(kv: KeyValue): boolean;
  walk(
    range: KeyRange,
    after: ByteString,
    revision: number,
    visit: (versions: Versions) => boolean,
  ): ByteString | undefined;
}

/** The content of a store at one moment, as described at {@link StoreView}. */
export interface StoreContent {
  readonly revision: number;
  readonly compactRevision: number;
  readonly eventCount: number;
  /** Estimated memory that releasing the content would free. */
  readonly retainedBytes?: number;
  base(): Iterable<KeyValue>;
  events(): Iterable<KeyValue>;
  /** Idempotent. */
  release(): void;
}

/** A view that is read only `once` frees each version as soon as it has been read. */
export type ViewReading = 'once' | 'repeatedly';

interface Batch {
  /** In key order. */
  readonly versions: readonly KeyValue[];
  /** The last key that the batch covers; undefined if it reaches the end of the store. */
  readonly until: ByteString | undefined;
}

/**
 * A consistent view of the store for snapshots and hashes, read in slices while writes continue. It
 * contains the logical state, which does not depend on how much a member has swept.
 *
 *   base     versions visible at the compaction point and written before it, by key
 *   events   all events from the compaction point on, in the order of the writes
 *
 * Versions are immutable, so the view shares them with the store. It doesn't hold up the sweep,
 * which would also keep every later write in memory for as long as a slow reader takes. Instead,
 * the sweep hands it the versions that it contains.
 */
export class StoreView implements StoreContent {
  readonly revision: number;
  readonly compactRevision: number;
  readonly eventCount: number;
  readonly #store: ViewedStore;
  readonly #isReadOnce: boolean;
  readonly #sweptBase = newKeyTree<KeyValue>();
  #events: EventChunks;
  /** The base up to this key is no longer needed; undefined if none of it is. */
  #freedKey: ByteString | undefined = emptyBytes;
  /** The events before this revision are no longer needed. */
  #neededRevision: number;
  #retainedBytes = 0;

  constructor(store: ViewedStore, reading: ViewReading) {
    this.#store = store;
    this.#isReadOnce = reading === 'once';
    this.revision = store.revision;
    this.compactRevision = store.compactRevision;
    this.#neededRevision = store.compactRevision;
    const firstEvent = store.events.positionOf(store.compactRevision);
    this.#events = store.events.chunksFrom(firstEvent);
    this.eventCount = store.events.length - firstEvent;
    store.views.add(this);
  }

  /** Estimated memory of the versions that the store has swept and this view still needs. */
  get retainedBytes(): number {
    return this.#retainedBytes;
  }

  /** Called when the store sweeps `kv`, which was one of the key's `versions`. */
  swept(kv: KeyValue, versions: Versions): void {
    if (kv.modRevision > this.revision) return;
    if (kv.modRevision >= this.#neededRevision) this.#retainedBytes += eventBytes(kv);
    else if (this.#needsBase(kv.key) && this.#baseOf(versions) === kv) {
      this.#sweptBase.set(kv.key, kv);
      this.#retainedBytes += baseBytes(kv);
    }
  }

  #needsBase(key: ByteString): boolean {
    return this.#freedKey !== undefined && key > this.#freedKey;
  }

  #baseOf(versions: Versions): KeyValue | undefined {
    const kv = liveAt(versions, this.compactRevision);
    return kv !== undefined && kv.modRevision < this.compactRevision ? kv : undefined;
  }

  /**
   * Yields the versions that predate the compaction point but are still visible at it. The caller
   * may pause between versions.
   */
  *base(): Generator<KeyValue> {
    let after: ByteString | undefined = emptyBytes;
    while (after !== undefined && this.compactRevision > 0) {
      this.#assertOpen();
      const batch: Batch = merge(this.#storedBatch(after), this.#sweptBatch(after));
      after = batch.until;
      if (this.#isReadOnce) this.#freeBase(batch);
      yield* batch.versions;
    }
  }

  #storedBatch(after: ByteString): Batch {
    const versions: KeyValue[] = [];
    let visited = 0;
    let bytes = 0;
    const until = this.#store.walk(allKeys, after, this.compactRevision, (stored) => {
      const kv = this.#baseOf(stored);
      if (kv !== undefined) versions.push(kv);
      bytes += kv?.value.length ?? 0;
      return isBatchFull(++visited, bytes);
    });
    return { versions, until };
  }

  #sweptBatch(after: ByteString): Batch {
    const versions: KeyValue[] = [];
    let bytes = 0;
    const until = walkTree(this.#sweptBase, allKeys, after, (kv) => {
      bytes += kv.value.length;
      return isBatchFull(versions.push(kv), bytes);
    });
    return { versions, until };
  }

  #freeBase({ versions, until }: Batch): void {
    this.#freedKey = until;
    if (this.#sweptBase.size === 0) return;
    for (const kv of versions) {
      if (this.#sweptBase.delete(kv.key)) this.#retainedBytes -= baseBytes(kv);
    }
  }

  *events(): Generator<KeyValue> {
    this.#assertOpen();
    for (let number = 0; number < this.#events.length; number++) {
      // The store may share the chunk, so only a copy can be cleared.
      const chunk = this.#events[number]?.slice() ?? [];
      if (this.#isReadOnce) this.#events[number] = [];
      for (let at = 0; at < chunk.length; at++) {
        const kv = eventOf(chunk[at] as StoredEvent);
        chunk[at] = undefined;
        if (this.#isReadOnce) this.#freeEvent(kv);
        yield kv;
        this.#assertOpen();
      }
    }
  }

  #freeEvent(kv: KeyValue): void {
    // Other events of this revision may be unread, so the estimate includes all of them.
    this.#neededRevision = kv.modRevision;
    if (this.#retainedBytes === 0 || !this.#store.isSwept(kv)) return;
    // A deletion at the compaction point may have been swept before the view began.
    this.#retainedBytes = Math.max(0, this.#retainedBytes - eventBytes(kv));
  }

  #assertOpen(): void {
    assert(this.#store.views.has(this), 'a released view was read');
  }

  release(): void {
    this.#store.views.delete(this);
    this.#sweptBase.clear();
    this.#events = [];
    this.#retainedBytes = 0;
  }
}

function isBatchFull(keys: number, bytes: number): boolean {
  return keys === keysPerBatch || bytes >= bytesPerBatch;
}

/** Merges two batches that start at the same key, as far as both reach. */
function merge(stored: Batch, swept: Batch): Batch {
  if (swept.versions.length === 0) return stored;
  const [until] = [stored.until, swept.until].filter((key) => key !== undefined).sort();
  const versions = [...stored.versions, ...swept.versions]
    .filter(({ key }) => until === undefined || key <= until)
    .sort((left, right) => (left.key < right.key ? -1 : 1));
  return { versions, until };
}

function baseBytes(kv: KeyValue): number {
  return versionBytes(kv) + keyBytes(kv.key);
}

/** All versions of a key share one string, which is attributed to the first of them. */
function eventBytes(kv: KeyValue): number {
  return kv.version === 1 ? baseBytes(kv) : versionBytes(kv);
}
