import { assert } from '../../core/base/assert.ts';
import { crc32c } from '../../core/base/crc32c.ts';
import type { SnapshotMeta } from '../../core/raft/types.ts';
import { type StorageIdentity, storageFormat } from '../directory-identity.ts';
import { frameBytes, viewOf, writeFrame } from '../frame.ts';
import { chunkBytesMax, frameCrcBytes, snapshotKind } from './snapshot-format.ts';

const encoder = new TextEncoder();

/** Returns a buffer of `length` bytes for a frame. */
export type Allocate = (length: number) => Uint8Array;

export class SnapshotEncoder {
  readonly #identity: StorageIdentity;
  readonly #meta: SnapshotMeta;
  readonly #allocate: Allocate;
  #count = 0;
  #chunkBytes = 0;
  #chainedCrc = 0;

  constructor(
    identity: StorageIdentity,
    meta: SnapshotMeta,
    allocate: Allocate = (length) => new Uint8Array(length),
  ) {
    this.#identity = identity;
    this.#meta = meta;
    this.#allocate = allocate;
  }

  header(): Uint8Array {
    const { clusterId, memberId, directoryId } = this.#identity;
    const header = { format: storageFormat, clusterId, memberId, directoryId, meta: this.#meta };
    return this.#encode(snapshotKind.header, 0, encoder.encode(JSON.stringify(header)));
  }

  /** @param chunk 1 to {@link chunkBytesMax} bytes. */
  chunk(chunk: Uint8Array): Uint8Array {
    assert(
      chunk.length > 0 && chunk.length <= chunkBytesMax,
      `a snapshot chunk must be 1 to ${chunkBytesMax} bytes long, not ${chunk.length}`,
    );
    const frame = this.#encode(snapshotKind.chunk, this.#count, chunk);
    this.#count++;
    this.#chunkBytes += chunk.length;
    return frame;
  }

  trailer(): Uint8Array {
    const totals = new Uint8Array(24);
    const view = viewOf(totals);
    view.setBigUint64(0, BigInt(this.#count), true);
    view.setBigUint64(8, BigInt(this.#chunkBytes), true);
    view.setUint32(16, this.#chainedCrc, true);
    return this.#encode(snapshotKind.trailer, this.#count, totals);
  }

  #encode(kind: number, index: number, payload: Uint8Array): Uint8Array {
    const bytes = this.#allocate(frameBytes(payload.length));
    writeFrame({ bytes, view: viewOf(bytes) }, 0, { kind, index, term: 0, payload }, 0);
    this.#chainedCrc = crc32c(bytes, 0, frameCrcBytes, this.#chainedCrc);
    return bytes;
  }
}
