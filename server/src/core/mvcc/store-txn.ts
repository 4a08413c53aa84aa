import type { ByteString, LeaseId } from '@lockstep/client/protocol';
import { type Steps, sort } from '../base/pausable-work.ts';
import { isKeptEntry } from '../messages/kept-entries.ts';
import {
  type DeleteRangeReply,
  type DeleteRangeRequest,
  emptyBytes,
  isTombstone,
  type KeyRange,
  type KeyValue,
  type RangeReply,
  type RangeRequest,
} from '../model.ts';
import { liveAt, type Versions } from './key-history.ts';
import type { SnapshotScan } from './key-scan-types.ts';
import { nextVersion, tombstone, type WriteOrigin } from './key-value.ts';
import type { ViewedStore } from './store-view.ts';
import type { YieldBudget } from './yield-budget.ts';

interface TxnStore extends Pick<ViewedStore, 'walk'> {
  latest(key: ByteString): KeyValue | undefined;
  record(kv: KeyValue): void;
  freeze(revision: number): SnapshotScan | undefined;
}

/** The memory of a pair's place in a result. */
const referenceBytes = 8;
/** The lowest limit on results. It exceeds what a recorded reply or a JSON response can hold. */
export const resultBytesMin = 2 ** 20;

/** The reads and writes of one request. Its reads include its earlier writes. */
export class StoreTxn {
  readonly #store: TxnStore;
  readonly #mode: 'read' | 'write';
  readonly #baseRevision: number;
  readonly #pace: YieldBudget;
  readonly #origin: WriteOrigin | undefined;
  readonly #resultBytesMax: number;
  /** The number of keys that the request has put or deleted. */
  writes = 0;
  /** Estimated memory that the results of {@link range} take in addition to the store's. */
  resultBytes = 0;

  /**
   * @param before the revision that the request reads. Its writes get the next one.
   * @param resultBytesMax once the results exceed this, further ranges are only counted.
   */
  constructor(
    store: TxnStore,
    mode: 'read' | 'write',
    before: number,
    pace: YieldBudget,
    origin?: WriteOrigin,
    resultBytesMax = Infinity,
  ) {
    this.#store = store;
    this.#mode = mode;
    this.#baseRevision = before;
    this.#pace = pace;
    this.#origin = origin;
    this.#resultBytesMax = Math.max(resultBytesMin, resultBytesMax);
  }

  /** The revision that this transaction sees: its base revision, plus one once it has written. */
  get revision(): number {
    return this.writes > 0 ? this.#baseRevision + 1 : this.#baseRevision;
  }

  put(put: { key: ByteString; value: ByteString; lease: LeaseId }): KeyValue | undefined {
    const previous = this.#store.latest(put.key);
    this.#record(nextVersion(previous, put, this.#baseRevision + 1, this.#origin));
    return previous === undefined || isTombstone(previous) ? undefined : previous;
  }

  *deleteRange({ prevKv, keepsEntries, ...range }: DeleteRangeRequest): Steps<DeleteRangeReply> {
    const prevKvs: KeyValue[] = [];
    let deleted = 0;
    let kept = 0;
    let found: KeyValue[] = [];
    const deleteFound = (): void => {
      for (const { key } of found)
        this.#record(tombstone(key, this.#baseRevision + 1, this.#origin));
      deleted += found.length;
      found = [];
    };
    const steps = this.visit(range, (kv) => {
      if (keepsEntries && isKeptEntry(kv)) {
        kept++;
        return false;
      }
      found.push(kv);
      if (prevKv) prevKvs.push(kv);
      return false;
    });
    while (!steps.next().done) {
      deleteFound();
      yield;
    }
    deleteFound();
    return { deleted, kept, prevKvs };
  }

  /** Reads at the revision of the request, or at the current one if it has none. */
  *range(request: RangeRequest): Steps<RangeReply> {
    const before = this.resultBytes;
    const isOmitted = before > this.#resultBytesMax && !request.countOnly;
    const collector = new RangeCollector(isOmitted ? { ...request, countOnly: true } : request);
    const take = (kv: KeyValue): boolean => {
      collector.take(kv);
      this.resultBytes = before + collector.bytes;
      return false;
    };
    yield* this.visit(request, take, request.revision || this.revision);
    const reply = yield* collector.reply();
    this.resultBytes = before + reply.kvs.length * referenceBytes;
    return isOmitted && reply.count > 0 ? { ...reply, more: true, isOmitted } : reply;
  }

  /**
   * Calls `take` for the keys of the range that exist at `revision` and follow the key `start`, in
   * order, until it returns true.
   */
  *visit(
    range: KeyRange,
    take: (kv: KeyValue) => boolean,
    revision = this.revision,
    start = emptyBytes,
  ): Steps<void> {
    let after: ByteString | undefined = start;
    let isStopped = false;
    const visit = (versions: Versions): boolean => {
      const kv = liveAt(versions, revision);
      const isPauseDue = this.#pace.visit(kv !== undefined);
      isStopped = kv !== undefined && take(kv);
      return isStopped || isPauseDue;
    };
    let frozen: SnapshotScan | undefined;
    for (;;) {
      after = frozen
        ? frozen(range, after, visit)
        : this.#store.walk(range, after, revision, visit);
      if (isStopped || after === undefined) return;
      // Take a snapshot of the index before pausing. After a concurrent write, scanning the live
      // store would also go through every deleted key in the range.
      if (this.#mode === 'read') frozen ??= this.#store.freeze(revision);
      yield;
    }
  }

  #record(kv: KeyValue): void {
    this.#store.record(kv);
    this.writes++;
  }
}

type SortOptions = Pick<RangeRequest, 'sortOrder' | 'sortTarget'>;

/** A sorted read with a small limit sorts and trims its buffer whenever it holds this many keys. */
const trimThreshold = 4_096;
const exactLengthMin = 256;

/**
 * Builds the reply to a range request as etcd does: the count covers the whole range, filters apply
 * before the limit, and sorting considers all keys.
 */
class RangeCollector {
  readonly #request: RangeRequest;
  /** One more than the limit, to detect whether there are more keys. */
  readonly #kvsMax: number;
  readonly #compare: Comparator | undefined;
  readonly #trimAt: number;
  #kvs: KeyValue[] = [];
  #count = 0;

  constructor(request: RangeRequest) {
    this.#request = request;
    const { limit, countOnly } = request;
    this.#kvsMax = countOnly ? 0 : limit === 0 ? Infinity : limit + 1;
    this.#compare = needsSorting(request) ? comparatorFor(request) : undefined;
    this.#trimAt = 2 * this.#kvsMax <= trimThreshold ? trimThreshold : Infinity;
  }

  get bytes(): number {
    return this.#kvs.length * referenceBytes;
  }

  take(kv: KeyValue): void {
    this.#count++;
    if (this.#compare === undefined && this.#kvs.length >= this.#kvsMax) return;
    if (this.#kvsMax === 0 || !this.#passesFilters(kv)) return;
    this.#kvs.push(kv);
    if (this.#compare === undefined || this.#kvs.length < this.#trimAt) return;
    this.#kvs.sort(this.#compare).length = this.#kvsMax;
  }

  #passesFilters({ modRevision, createRevision }: KeyValue): boolean {
    const { minModRevision, maxModRevision, minCreateRevision, maxCreateRevision } = this.#request;
    return (
      (minModRevision === 0 || modRevision >= minModRevision) &&
      (maxModRevision === 0 || modRevision <= maxModRevision) &&
      (minCreateRevision === 0 || createRevision >= minCreateRevision) &&
      (maxCreateRevision === 0 || createRevision <= maxCreateRevision)
    );
  }

  *reply(): Steps<RangeReply> {
    const { limit, keysOnly, countOnly } = this.#request;
    let kvs = this.#compare === undefined ? this.#kvs : yield* sort(this.#kvs, this.#compare);
    const more = !countOnly && limit > 0 && kvs.length > limit;
    // The copy of a long list has no spare capacity.
    if (more || kvs.length > exactLengthMin) kvs = kvs.slice(0, limit || undefined);
    const count = this.#count;
    return keysOnly ? { kvs, more, count, hidesValues: true } : { kvs, more, count };
  }
}

type Comparator = (left: KeyValue, right: KeyValue) => number;

/**
 * Returns true if the request wants an order other than ascending by key, in which keys already
 * arrive. As in etcd, a sort target without an order means ascending.
 */
function needsSorting({ sortOrder, sortTarget }: SortOptions): boolean {
  return sortTarget === 'key' ? sortOrder === 'descend' : true;
}

/** Returns the comparator for the requested sort. Ties stay in key order, even when descending. */
function comparatorFor({ sortOrder, sortTarget }: SortOptions): Comparator {
  const property = {
    key: 'key',
    version: 'version',
    create: 'createRevision',
    mod: 'modRevision',
    value: 'value',
  } as const;
  const name = property[sortTarget];
  const sign = sortOrder === 'descend' ? -1 : 1;
  return (left, right) => {
    if (left[name] === right[name]) return 0;
    return left[name] < right[name] ? -sign : sign;
  };
}
