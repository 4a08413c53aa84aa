import {
  counterStart,
  limits,
  RequestError,
  type WatchCancelParams,
  type WatchCancelResult,
  type WatchCreateParams,
  type WatchCreateResult,
  type WatchCreditParams,
  type WatchCreditResult,
  type WatchProgressResult,
} from '@lockstep/client/internal/protocol';
import { watchMessage } from '../../core/messages/requests.ts';
import type { Caller } from '../../service/caller.ts';
import type { Service } from '../../service/service.ts';
import type { Watches } from '../../service/watches.ts';
import type { KeyRange, WatchBatch, WatchEnd, WatchRequest, WatchSink } from '../../store.ts';
import { RevisionAssembler } from '../revision-assembler.ts';
import { decodeRange } from './key-value-codec.ts';
import { batchFragments, batchJson, joinedJson } from './watch-events-json.ts';

/** Sends the notifications of a connection's watches. Methods must not throw. */
export interface NotificationSink extends Pick<WatchSink, 'comparesHistory'> {
  /**
   * Returns false while the connection cannot accept events. Call {@link ConnectionWatches.resume}
   * once it can.
   */
  ready(): boolean;
  /**
   * @param body the notification's JSON fields, without braces: `revision`, `events` and, for a
   * partial revision, `fragment`.
   */
  events(watchIds: readonly number[], revision: number, body: string): void;
  progress(watchIds: readonly number[], revision: number): void;
  ended(watchId: number, end: WatchEnd): void;
}

/** The watches of one connection. Assigns watch ids and splits large revisions into fragments. */
export class ConnectionWatches {
  readonly #service: Service;
  readonly #sink: NotificationSink;
  readonly #watches: Watches;
  readonly #fragmentingIds = new Set<number>();
  readonly #parts = new RevisionAssembler<WatchBatch>();
  readonly #syncWaiters = new Set<(reason: RequestError) => void>();
  #lastChosenId = counterStart.value;
  #isClosed = false;

  constructor(service: Service, sink: NotificationSink) {
    this.#service = service;
    this.#sink = sink;
    this.#watches = service.openWatches({
      comparesHistory: sink.comparesHistory === true,
      ready: () => sink.ready(),
      events: (watchIds, batch) => this.#deliver(watchIds, batch),
      progress: (watchIds, revision) => sink.progress(watchIds, revision),
      ended: (watchId, end) => {
        this.#forget(watchId);
        sink.ended(watchId, end);
      },
    });
  }

  get size(): number {
    return this.#watches.size;
  }

  /**
   * @throws RequestError (rejects) if the caller may not read all ranges of a watch, or like
   * {@link decodeRange}.
   */
  async authorize(params: WatchCreateParams, caller: Caller): Promise<void> {
    const request = { ...watchRequest(params), startRevision: 0 };
    this.#watches.authorize(caller, request.ranges);
    await this.#watches.prepare(request, caller);
  }

  /**
   * Starts a watch when the member has applied `minRevision`, and calls `answer` before the first
   * event [W-31]. Throws, or rejects with, a RequestError: `watch_id_taken`, `compacted`,
   * `too_many_requests`, or like {@link decodeRange}.
   */
  create(
    params: WatchCreateParams,
    caller: Caller,
    answer: (result: WatchCreateResult) => void,
  ): Promise<void> | undefined {
    return this.#service.count('watch.create', () => {
      const request = watchRequest(params);
      const start = () => this.#start(params, request, caller, answer);
      const prepared = this.#watches.prepare(request, caller, params.minRevision);
      if (prepared !== undefined) return prepared.then(start);
      start();
      return undefined;
    });
  }

  #start(
    params: WatchCreateParams,
    request: WatchRequest,
    caller: Caller,
    answer: (result: WatchCreateResult) => void,
  ): void {
    if (this.#isClosed) return;
    const watchId = params.watchId ?? this.#nextFreeId();
    this.#watches.create(watchId, request, caller, (startRevision) => {
      if (params.fragment === true) this.#fragmentingIds.add(watchId);
      answer({ header: this.#service.header(), watchId, startRevision });
    });
  }

  #nextFreeId(): number {
    do this.#lastChosenId++;
    while (this.#watches.has(this.#lastChosenId));
    return this.#lastChosenId;
  }

  cancel({ watchId }: WatchCancelParams): WatchCancelResult {
    return this.#service.count('watch.cancel', () => {
      this.#forget(watchId);
      const canceled = this.#watches.cancel(watchId);
      return { header: this.#service.header(), canceled };
    });
  }

  credit({ watchId, credits }: WatchCreditParams): WatchCreditResult {
    return this.#service.count('watch.credit', () => {
      const credited = this.#watches.credit(watchId, credits);
      return { header: this.#service.header(), credited };
    });
  }

  /**
   * Resolves when all events up to the header's revision have been passed to the sink. Rejects with
   * RequestError `server_stopped` if the watches are closed first.
   */
  whenSynced(): Promise<WatchProgressResult> {
    return this.#service.count(
      'watch.progress',
      () =>
        new Promise<WatchProgressResult>((resolve, reject) => {
          this.#syncWaiters.add(reject);
          this.#watches.whenSynced((revision) => {
            if (!this.#syncWaiters.delete(reject)) return;
            resolve({ header: { ...this.#service.header(), revision } });
          });
        }),
    );
  }

  /** Call when {@link NotificationSink.ready} returns true again. */
  resume(): void {
    this.#watches.resume();
  }

  /** Ends all watches with `server_stopped` and the revision at which to resume. */
  stop(): void {
    this.#watches.stop();
    this.close();
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#watches.close();
    this.#fragmentingIds.clear();
    for (const reject of this.#syncWaiters) reject(new RequestError('server_stopped'));
    this.#syncWaiters.clear();
  }

  #forget(watchId: number): void {
    this.#fragmentingIds.delete(watchId);
    this.#parts.forget(watchId);
  }

  #deliver(ids: readonly number[], batch: WatchBatch): void {
    const isWhole = !batch.more && !this.#parts.has(ids);
    const whole = batchJson(batch);
    if (isWhole && (whole.length <= limits.chunkBytesMax || this.#fragmentingIds.size === 0)) {
      return this.#sink.events(ids, batch.revision, whole);
    }
    const inFragments = ids.filter((id) => this.#fragmentingIds.has(id));
    for (const part of inFragments.length === 0 ? [] : batchFragments(batch)) {
      this.#sink.events(inFragments, batch.revision, part);
    }
    const others = ids.filter((id) => !this.#fragmentingIds.has(id));
    if (isWhole && others.length > 0) this.#sink.events(others, batch.revision, whole);
    for (const id of isWhole ? [] : others) {
      const parts = this.#parts.add(id, batch, batch.more);
      if (parts !== undefined) this.#sink.events([id], batch.revision, joinedJson(parts));
    }
  }
}

/** @throws RequestError like {@link decodeRange}. */
function watchRequest(params: WatchCreateParams): WatchRequest {
  return watchMessage.of(params, { ranges: decodeRanges(params) });
}

/**
 * Returns the key ranges to watch, from either `ranges` or a single key or prefix. @throws
 * RequestError like {@link decodeRange}.
 */
function decodeRanges(params: WatchCreateParams): readonly KeyRange[] {
  const { ranges, key, rangeEnd, prefix } = params;
  if (ranges === undefined) return [decodeRange(params)];
  if (key !== undefined || rangeEnd !== undefined || prefix !== undefined) {
    throw new RequestError(
      'invalid_params',
      'params.ranges cannot be combined with key, rangeEnd or prefix; put all selectors in ranges',
    );
  }
  const most = limits.watchRangesMax;
  if (ranges.length < 1 || ranges.length > most) {
    throw new RequestError(
      'invalid_params',
      `params.ranges must contain between 1 and ${most} selectors; got ${ranges.length}`,
    );
  }
  return ranges.map((range, at) => decodeRange(range, `params.ranges[${at}]`));
}
