import type { ByteString } from '@lockstep/client/protocol';
import type { KeyRange } from '../../core/model.ts';
import { withLeases } from '../client/keys-only-leases.ts';
import { KV, type RangeResponse } from '../gen/rpc_pb.ts';
import { GrpcError, grpcCodes } from '../messages/grpc-status.ts';
import { arrayOf, bytesOf } from '../messages/scalars.ts';
import type { ClusterClient } from './cluster-client.ts';

export interface Pair {
  readonly key: ByteString;
  readonly value: Uint8Array;
  /** The revision of the last put. */
  readonly revision: number;
  /** The lease ID, or "0" if the key has no lease. */
  readonly lease: string;
}

/**
 * Intended size of a page. The number of pairs per page is adapted to the size of the previous
 * page.
 */
const pageBytes = 2 * 1024 * 1024;
const firstLimit = 64;
/**
 * Caps the keys per page at `share` of the range's keys, clamped between `least` and `most`. A cap
 * is needed because the server reads a whole page before its size is known, and large values may
 * follow many small ones. But etcd iterates over all remaining keys for each page, so a range
 * should have at most about fifty pages.
 */
const limitMax = { least: 500, most: 5_000, share: 0.02 };

/** A revision was compacted before the migration could read it. */
export class OvertakenError extends Error {
  override readonly name = 'OvertakenError';
}

/** Iterates over the pairs of a range in key order, and holds one page in memory. */
export class RangeCursor {
  readonly #side: ClusterClient;
  readonly #rangeEnd: ByteString;
  readonly #revision: number;
  readonly #keysOnly: boolean;
  #next: ByteString;
  #page: readonly Pair[] = [];
  #at = 0;
  #limit = firstLimit;
  #limitMax: number | undefined;
  #isLast = false;

  /** @param revision 0 reads each page at the current revision. */
  constructor(side: ClusterClient, range: KeyRange, revision: number, keysOnly = false) {
    this.#side = side;
    this.#next = range.key;
    this.#rangeEnd = range.rangeEnd;
    this.#revision = revision;
    this.#keysOnly = keysOnly;
  }

  /** Whether {@link pair} can be read. If false, the page is exhausted: call {@link load}. */
  get isReady(): boolean {
    return this.#at < this.#page.length || this.#isLast;
  }

  /** The current pair; undefined at the end of the range. */
  get pair(): Pair | undefined {
    return this.#page[this.#at];
  }

  step(): void {
    this.#at++;
  }

  /**
   * Advances to the first pair that satisfies `wanted`, starting with the current one. Returns
   * undefined at the end.
   */
  async next(wanted: (pair: Pair) => boolean): Promise<Pair | undefined> {
    for (;;) {
      if (!this.isReady) await this.load();
      const { pair } = this;
      if (pair === undefined || wanted(pair)) return pair;
      this.step();
    }
  }

  /** Reads the next page if necessary. @throws OvertakenError if the revision is compacted. */
  async load(): Promise<void> {
    while (!this.isReady) await this.#read();
  }

  async #read(): Promise<void> {
    const request = {
      key: arrayOf(this.#next),
      rangeEnd: arrayOf(this.#rangeEnd),
      revision: BigInt(this.#revision),
      limit: BigInt(this.#limit),
      keysOnly: this.#keysOnly,
    };
    try {
      const response = await this.#side.call(KV.method.range, request);
      const { kvs, more, count } = response;
      const bytes = kvs.reduce((sum, { key, value }) => sum + key.length + value.length, 0);
      this.#page = await this.#pairsOf(response);
      this.#at = 0;
      this.#isLast = !more;
      const last = this.#page.at(-1);
      if (last === undefined) this.#isLast = true;
      else this.#next = `${last.key}\0` as ByteString;
      const fitting = Math.floor((kvs.length * pageBytes) / Math.max(1, bytes));
      // Grow slowly: a range may start with small values and continue with large values.
      this.#limitMax ??= limitOf(Number(count));
      this.#limit = Math.max(1, Math.min(fitting, 2 * this.#limit, this.#limitMax));
    } catch (error) {
      if (!(error instanceof GrpcError)) throw error;
      if (error.code === grpcCodes.outOfRange) {
        // A compaction came before the leases were read, so read the page again.
        if (this.#revision === 0) return;
        throw new OvertakenError(error.message);
      }
      if (error.code !== grpcCodes.resourceExhausted || this.#limit === 1) throw error;
      // The page exceeded the maximum response size, so retry with fewer keys.
      this.#limit = Math.max(1, Math.floor(this.#limit / 8));
    }
  }

  async #pairsOf({ kvs, header }: RangeResponse): Promise<Pair[]> {
    const versions = kvs.map(({ key, value, lease, modRevision }) => ({
      key: bytesOf(key),
      value,
      lease,
      modRevision: Number(modRevision),
    }));
    const revision = this.#revision || Number(header?.revision);
    const read = { revision, isContiguous: true, serializable: false };
    const complete = this.#keysOnly
      ? await withLeases(versions, read, (request) => this.#side.call(KV.method.txn, request))
      : versions;
    return complete.map(({ key, value, lease, modRevision }) => ({
      key,
      value,
      lease,
      revision: modRevision,
    }));
  }
}

function limitOf(count: number): number {
  const { least, most, share } = limitMax;
  return Math.min(Math.max(least, Math.ceil(count * share)), most);
}
