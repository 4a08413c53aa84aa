import type { ByteString } from '@lockstep/client/protocol';
import { keyValueMessage } from '../../core/messages/requests.ts';
import type { KeyValue } from '../../core/model.ts';
import { tombstone } from '../../core/mvcc/key-value.ts';
import type { StoreContent } from '../../core/mvcc/store-view.ts';
import { readFields } from '../messages/proto-codec.ts';
import type { Database, Entry } from './bbolt-reader.ts';
import { buckets, metaKeys, revisionKeyBytes } from './buckets.ts';

/** Reads the keys in an etcd database, and their history since the last compaction. */
export class StoredKeys implements StoreContent {
  readonly revision: number;
  readonly compactRevision: number;
  readonly eventCount: number;
  readonly #database: Database;
  /**
   * Maps each key to its newest revision as of the compaction. Set only if an unfinished compaction
   * left older versions in the file.
   */
  readonly #newest: ReadonlyMap<ByteString, number> | undefined;

  constructor(database: Database, meta: ReadonlyMap<string, Buffer>) {
    this.#database = database;
    const [finished = 0, scheduled = 0] = [metaKeys.compacted, metaKeys.compacting].map((key) => {
      const value = meta.get(key);
      return value === undefined ? 0 : revisionOf(value);
    });
    this.compactRevision = Math.max(finished, scheduled);
    // The file was saved during a compaction, so find the versions that it would have kept.
    if (scheduled > finished) this.#newest = this.#newestBefore(scheduled);
    let revision = Math.max(1, this.compactRevision);
    let eventCount = 0;
    for (const { key, value } of database.entries(buckets.key)) {
      revision = Math.max(revision, revisionOf(key));
      if (isEvent(value) && revisionOf(key) >= this.compactRevision) eventCount++;
    }
    this.revision = revision;
    this.eventCount = eventCount;
  }

  #newestBefore(compactRevision: number): ReadonlyMap<ByteString, number> {
    const newest = new Map<ByteString, number>();
    for (const entry of this.#database.entries(buckets.key)) {
      if (revisionOf(entry.key) > compactRevision) break;
      if (!isEvent(entry.value)) continue;
      const { key, modRevision } = keyValueOf(entry);
      newest.set(key, modRevision);
    }
    return newest;
  }

  *base(): Generator<KeyValue> {
    for (const entry of this.#database.entries(buckets.key)) {
      if (revisionOf(entry.key) >= this.compactRevision) return;
      if (!isEvent(entry.value) || isDeletion(entry)) continue;
      const kv = keyValueOf(entry);
      if (this.#newest === undefined || this.#newest.get(kv.key) === kv.modRevision) yield kv;
    }
  }

  *events(): Generator<KeyValue> {
    for (const entry of this.#database.entries(buckets.key)) {
      if (revisionOf(entry.key) < this.compactRevision || !isEvent(entry.value)) continue;
      yield keyValueOf(entry);
    }
  }

  release(): void {}
}

function revisionOf(key: Buffer): number {
  if (key.length < revisionKeyBytes) throw new RangeError('a revision is truncated');
  return Number(key.readBigUInt64BE(0));
}

/**
 * Whether an entry records a put or delete. An empty one, which `etcdutl snapshot restore
 * --bump-revision` writes, only raises the revision.
 */
function isEvent(value: Buffer): boolean {
  return value.length > 0;
}

function isDeletion({ key }: Entry): boolean {
  return key.length > revisionKeyBytes;
}

function keyValueOf(entry: Entry): KeyValue {
  const kv = readFields(entry.value, keyValueMessage);
  const modRevision = revisionOf(entry.key);
  return isDeletion(entry) ? tombstone(kv.key, modRevision) : { ...kv, modRevision };
}
