import type { LeaseRecord } from '../../core/lease/types.ts';
import { count, lease, Message } from '../../core/messages/message-schema.ts';
import { keyValueMessage } from '../../core/messages/requests.ts';
import { isTombstone, type KeyValue } from '../../core/model.ts';
import type { StoreContent } from '../../core/mvcc/store-view.ts';
import { lengthOf, writeFields } from '../messages/proto-codec.ts';
import type { ProtoWriter } from '../messages/proto-writer.ts';
import type { Row } from './btree-pages.ts';
import { revisionKeyBytes, tombstoneSuffix } from './buckets.ts';
import type { SortedVersions } from './sort-by-revision.ts';

export class BytesRow implements Row {
  readonly key: Buffer;
  readonly #value: Buffer;
  readonly isBucket: boolean;

  constructor(key: string | Buffer, value: Uint8Array | string, isBucket = false) {
    this.key = Buffer.from(key);
    this.#value = Buffer.from(value);
    this.isBucket = isBucket;
  }

  get keyBytes(): number {
    return this.key.length;
  }

  get valueBytes(): number {
    return this.#value.length;
  }

  writeKey(target: Buffer, at: number): void {
    this.key.copy(target, at);
  }

  writeValue(writer: ProtoWriter): void {
    writer.raw(this.#value);
  }
}

export function bigEndian(value: number | bigint): Buffer {
  const bytes = Buffer.alloc(8);
  bytes.writeBigUInt64BE(BigInt(value));
  return bytes;
}

const separator = 0x5f;

/** Returns the key of a revision's first write. */
export function revisionKey(revision: number, isDeletion = false): Buffer {
  const key = Buffer.alloc(revisionKeyBytes + (isDeletion ? 1 : 0));
  writeRevisionKey(key, 0, revision, 0, isDeletion);
  return key;
}

/** @param position the number of earlier writes at this revision. */
function writeRevisionKey(
  target: Buffer,
  at: number,
  revision: number,
  position: number,
  isDeletion: boolean,
): void {
  target.writeUInt32BE(Math.floor(revision / 2 ** 32), at);
  target.writeUInt32BE(revision % 2 ** 32, at + 4);
  target[at + 8] = separator;
  target.writeUInt32BE(0, at + 9);
  target.writeUInt32BE(position, at + 13);
  if (isDeletion) target[at + revisionKeyBytes] = tombstoneSuffix.charCodeAt(0);
}

class KeyRow implements Row {
  readonly keyBytes: number;
  readonly valueBytes: number;
  readonly #kv: KeyValue;
  readonly #position: number;

  constructor(kv: KeyValue, position: number) {
    this.keyBytes = revisionKeyBytes + (isTombstone(kv) ? 1 : 0);
    this.valueBytes = lengthOf(keyValueMessage, kv);
    this.#kv = kv;
    this.#position = position;
  }

  writeKey(target: Buffer, at: number): void {
    writeRevisionKey(target, at, this.#kv.modRevision, this.#position, isTombstone(this.#kv));
  }

  writeValue(writer: ProtoWriter): void {
    writeFields(writer, keyValueMessage, this.#kv);
  }
}

/**
 * Yields a row for every version of every key, in revision order.
 * @param base the versions from `store.base()`, sorted.
 */
export function* keyRows(base: SortedVersions, store: StoreContent): Generator<Row> {
  let revision = 1;
  let position = 0;
  for (const versions of [...base, store.events()]) {
    for (const kv of versions) {
      position = kv.modRevision === revision ? position + 1 : 0;
      revision = kv.modRevision;
      yield new KeyRow(kv, position);
    }
  }
  // After a restore, the store's revision is higher than any key's, so record it with an empty row.
  if (revision < store.revision) yield new BytesRow(revisionKey(store.revision, true), '');
}

/** The Lease message from etcd's lease.proto. */
const leaseMessage = new Message({ id: lease(1), ttl: count(2), remaining: count(3) });

export class LeaseRow implements Row {
  readonly id: bigint;
  readonly #record: LeaseRecord;

  constructor(record: LeaseRecord) {
    this.id = BigInt.asUintN(64, BigInt(record.id));
    this.#record = record;
  }

  get keyBytes(): number {
    return 8;
  }

  get valueBytes(): number {
    return lengthOf(leaseMessage, this.#record);
  }

  writeKey(target: Buffer, at: number): void {
    target.writeBigUInt64BE(this.id, at);
  }

  writeValue(writer: ProtoWriter): void {
    writeFields(writer, leaseMessage, this.#record);
  }
}
