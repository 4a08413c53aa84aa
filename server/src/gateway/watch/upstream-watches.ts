import { type ByteString, RequestError } from '@lockstep/client/internal/protocol';
import { type KeySpan, mergeSpans, spanOf } from '../../core/key-spans.ts';
import { watchMessage } from '../../core/messages/requests.ts';
import type { KeyRange, WatchRequest, WatchSink } from '../../core/model.ts';
import { KV } from '../../etcd/gen/rpc_pb.ts';
import { GrpcError } from '../../etcd/messages/grpc-status.ts';
import { arrayOf } from '../../etcd/messages/scalars.ts';
import type { Cancel, Clock } from '../../io-interfaces.ts';
import type { UpstreamUser } from '../../service/caller.ts';
import { hasCode } from '../errors.ts';
import { userRange } from '../exactly-once/hide-receipts.ts';
import type { RestoreDetector } from '../restore-detector.ts';
import type { UpstreamCalls } from '../upstream-types.ts';
import { CatchUpQueue } from './catch-up-queue.ts';
import { Topic, type TopicSetup } from './coalesced-watches.ts';
import type { UpstreamWatchStream } from './connection-watches.ts';
import { GatewayStream, type StreamHost } from './connection-watches.ts';
import { CurrentRevisionReader } from './current-revision-reader.ts';
import { WatchCall } from './etcd-watch-call.ts';
import { EventBatchCache } from './event-batch-cache.ts';
import { EventLogBudget } from './event-log-budget.ts';
import { PermissionChecks } from './permission-checks.ts';

const tickMs = 100;
/** The interval of progress notifications, as in a member. */
const notifyMs = 10_000;
/**
 * How often the gateway checks the permissions of watches, and how far an idle feed may be behind.
 */
const refreshMs = 60_000;
const mebibyte = 1024 * 1024;

export interface UpstreamWatchesOptions {
  readonly calls: UpstreamCalls;
  readonly clock: Clock;
  readonly history: RestoreDetector;
  /** Returns the revision of the cluster with one cheap request, which concurrent callers share. */
  currentRevision(): Promise<number>;
  /**
   * Rejects with `permission_denied` or `invalid_auth_token` if the user may not read the ranges.
   */
  authorize(user: UpstreamUser | undefined, ranges: readonly KeyRange[]): Promise<void>;
  /**
   * Returns the part of a range that clients may see. The default excludes the receipts of
   * exactly-once writes.
   */
  readonly visible?: ((range: KeyRange) => KeyRange) | undefined;
  /** Limit of the events that are kept for each upstream watch; 16 MiB by default. */
  readonly logBytesMax?: number | undefined;
  /** Limit of all kept events; 128 MiB by default. */
  readonly totalBytesMax?: number | undefined;
  /**
   * Limit of the events of one range that wait for the other ranges of their watch; 8 MiB by
   * default.
   */
  readonly waitingBytesMax?: number | undefined;
}

export interface WatchCounts {
  readonly streams: number;
  readonly watches: number;
  /** Watches that have not received all events, for instance because their clients are slow. */
  readonly behind: number;
  /** Open watch calls to the cluster. */
  readonly upstream: number;
}

/**
 * The watches of a gateway. All watches of a user for the same ranges share an upstream watch, or a
 * few while some of them read past events.
 */
export class UpstreamWatches {
  readonly #options: UpstreamWatchesOptions;
  readonly #topics = new Map<string, Topic>();
  readonly #streams = new Set<GatewayStream>();
  /** Streams with unanswered calls of `whenSynced`. */
  readonly #syncing = new Set<GatewayStream>();
  readonly #queue: CatchUpQueue;
  readonly #topicSetup: TopicSetup;
  readonly #streamHost: StreamHost;
  readonly #stopTicks: Cancel;
  readonly #revision: CurrentRevisionReader;
  readonly #permissions: PermissionChecks;
  #watchCount = 0;
  #latestRevision = 0;
  #notifyAt: number;
  #refreshAt: number;

  constructor(options: UpstreamWatchesOptions) {
    this.#options = options;
    const { calls, clock, history } = options;
    this.#revision = new CurrentRevisionReader(() => options.currentRevision());
    this.#permissions = new PermissionChecks((user, ranges) => options.authorize(user, ranges));
    const batches = new EventBatchCache();
    this.#queue = new CatchUpQueue(clock, batches);
    const memory = new EventLogBudget({
      logBytesMax: options.logBytesMax ?? 16 * mebibyte,
      totalBytesMax: options.totalBytesMax ?? 128 * mebibyte,
    });
    this.#topicSetup = {
      calls,
      clock,
      batches,
      memory,
      history,
      queue: this.#queue,
      waitingBytesMax: options.waitingBytesMax ?? 8 * mebibyte,
      latest: () => this.#latestRevision,
      refused: (topic) => void this.#permissions.refused(topic),
      advanced: () => this.#settle(),
    };
    this.#streamHost = this.#createStreamHost();
    this.#notifyAt = clock.monotonicMs() + notifyMs;
    this.#refreshAt = clock.monotonicMs() + refreshMs;
    this.#stopTicks = clock.every(tickMs, () => this.#tick());
  }

  /**
   * Returns watch statistics. `behind` and `upstream` are expensive, so they are computed only when
   * read.
   */
  counts(): WatchCounts {
    const [streams, topics] = [this.#streams, this.#topics];
    return {
      streams: streams.size,
      watches: this.#watchCount,
      get behind() {
        let count = 0;
        for (const stream of streams) count += stream.behind;
        return count;
      },
      get upstream() {
        let count = 0;
        for (const { feeds } of topics.values())
          count += feeds.filter((feed) => feed.isOpen).length;
        return count;
      },
    };
  }

  openWatchStream(sink: WatchSink): UpstreamWatchStream {
    const stream = new GatewayStream(this.#streamHost, sink);
    this.#streams.add(stream);
    return stream;
  }

  /**
   * After a restore, ends watches as if their revision were compacted, so that their clients reread
   * the keys. Skips clients that detect a restore themselves when they reconnect.
   */
  endReplaced(): void {
    for (const { watches } of this.#topics.values()) {
      for (const watch of [...watches]) {
        if (watch.owner.sink.comparesHistory === true) continue;
        const { position } = watch;
        const end = { resumeRevision: position, compactRevision: position };
        watch.owner.end(watch, { reason: 'compacted', ...end });
      }
    }
  }

  /** Closes all upstream watches. Clients are not notified. */
  close(): void {
    this.#stopTicks();
    for (const stream of [...this.#streams]) stream.close();
    for (const { feeds } of this.#topics.values()) for (const feed of feeds) feed.close();
    this.#topics.clear();
  }

  #createStreamHost(): StreamHost {
    const latest = (): number => this.#latestRevision;
    return {
      get latest() {
        return latest();
      },
      queue: this.#queue,
      currentRevision: () => this.#currentRevision(),
      prepare: (request, user) => this.#prepare(request, user),
      topicOf: (request, user) => this.#topicOf(request, user),
      counted: (change) => {
        this.#watchCount += change;
      },
      setSyncing: (stream, is) => {
        if (is) this.#syncing.add(stream);
        else this.#syncing.delete(stream);
      },
      forget: (stream) => this.#streams.delete(stream),
    };
  }

  async #currentRevision(): Promise<number> {
    const revision = await this.#revision.read();
    this.#latestRevision = Math.max(this.#latestRevision, revision);
    return revision;
  }

  async #prepare(request: WatchRequest, user: UpstreamUser | undefined): Promise<void> {
    const ranges = this.#rangesOf(request);
    await Promise.all([this.#currentRevision(), this.#options.authorize(user, ranges)]);
    // Rule out a restore first, since the feeds' event logs could predate it.
    await this.#options.history.confirm(user);
    const topic = this.#topicOf(request, user);
    if (topic.feeds.length === 0) this.#options.calls.checkCapacity?.();
    const { startRevision } = request;
    if (startRevision === 0 || startRevision > this.#latestRevision) return;
    if (topic.ranges.length === 0) return;
    // Check that the cluster still has the start revision, since our event logs may hold values
    // that it has compacted or erased.
    const check = (revision: number): Promise<void> =>
      checkNotCompacted(this.#options.calls, user, {
        ranges: topic.ranges,
        startRevision: revision,
      });
    await check(startRevision);
    if (!request.prevKv || startRevision === 1 || topic.feeds.length === 0) return;
    await check(startRevision - 1).catch((error: unknown) => {
      if (!hasCode(error, 'compacted')) throw error;
      for (const { log } of topic.feeds) log.dropPreviousValues(startRevision);
    });
  }

  #rangesOf({ ranges }: Pick<WatchRequest, 'ranges'>): readonly KeyRange[] {
    const { visible = userRange } = this.#options;
    return ranges.map(visible);
  }

  #topicOf({ ranges, prevKv }: WatchRequest, user: UpstreamUser | undefined): Topic {
    // Group watches by `prevKv` too, so that only those that need previous values pay for them.
    // They double the traffic, and etcd reads each from disk.
    const plan = { ranges: mergeRanges(this.#rangesOf({ ranges })), prevKv };
    const name = JSON.stringify([user?.name, plan]);
    const topic = this.#topics.getOrInsertComputed(
      name,
      () => new Topic(this.#topicSetup, plan, user),
    );
    topic.user = user;
    return topic;
  }

  #settle(): void {
    for (const stream of this.#syncing) stream.settle();
  }

  #tick(): void {
    const now = this.#options.clock.monotonicMs();
    for (const [name, topic] of this.#topics) {
      topic.tick();
      if (topic.isUnused) this.#topics.delete(name);
    }
    this.#settle();
    if (now >= this.#notifyAt) {
      this.#notifyAt = now + notifyMs;
      void this.#notify(now >= this.#refreshAt);
    }
    if (now < this.#refreshAt) return;
    this.#refreshAt = now + refreshMs;
    void this.#permissions.checkAll(this.#topics.values());
  }

  /** Requests the progress of feeds with watches that need it, or of all feeds. */
  async #notify(isForAll: boolean): Promise<void> {
    const topics = [...this.#topics.values()].filter((topic) => isForAll || topic.isNotified);
    if (topics.length === 0) return;
    try {
      const revision = await this.#currentRevision();
      for (const { feeds } of topics) for (const feed of feeds) feed.notify(revision);
    } catch {
      // Skip this round. If the cluster stays unreachable, the watches end after a few seconds.
    }
  }
}

interface WatchStart {
  /** The watched key ranges; never empty. */
  readonly ranges: readonly KeyRange[];
  readonly startRevision: number;
}

/** Rejects with RequestError `compacted` if the events from the start revision on are compacted. */
async function checkNotCompacted(
  calls: UpstreamCalls,
  user: UpstreamUser | undefined,
  { ranges, startRevision }: WatchStart,
): Promise<void> {
  const key = arrayOf(ranges[0]?.key ?? ('\0' as KeyRange['key']));
  const request = { key, revision: BigInt(startRevision), countOnly: true, serializable: true };
  try {
    await calls.call(KV.method.range, request, user);
  } catch (error) {
    if (!(error instanceof RequestError)) throw error;
    // A future revision isn't compacted; the responding member may just be behind.
    if (error.code === 'future_revision') return;
    if (error.code !== 'compacted' || error.compactRevision !== undefined) throw error;
    const compactRevision = await compactRevisionAt(calls, user, { ranges, startRevision });
    if (compactRevision !== undefined) {
      throw new RequestError('compacted', undefined, { compactRevision });
    }
  }
}

/** A stub clock for a watch call that never requests progress, and so needs no timers. */
const noClock = { monotonicMs: () => 0, every: () => () => {} };

/**
 * Finds the compact revision by opening a watch, the only call that reports it. Returns undefined
 * if that member still has the events.
 */
async function compactRevisionAt(
  calls: UpstreamCalls,
  user: UpstreamUser | undefined,
  { ranges, startRevision }: WatchStart,
): Promise<number | undefined> {
  const watch = watchMessage.of({ ranges: ranges.slice(0, 1) });
  const plan = { ...watch, start: startRevision, waitingBytesMax: 0 };
  const call = new WatchCall(await calls.openWatch(user), plan, noClock);
  try {
    for await (const item of call.items()) {
      if (item.type === 'compacted') return item.compactRevision;
      if (item.type !== 'created') return undefined;
    }
  } catch (error) {
    // Ignore a failed call: the client's watch will still end with `compacted` later.
    if (!(error instanceof GrpcError)) throw error;
  }
  return undefined;
}

/** Returns sorted ranges with the same keys that do not overlap; none if no key can match. */
function mergeRanges(ranges: readonly KeyRange[]): readonly KeyRange[] {
  return mergeSpans(ranges.map(spanOf).filter(canMatch)).map(rangeOf);
}

function canMatch({ start, end }: KeySpan): boolean {
  return end === undefined || start < end;
}

function rangeOf({ start, end }: KeySpan): KeyRange {
  const isKey = end === `${start}\0`;
  return { key: start as ByteString, rangeEnd: (isKey ? '' : (end ?? '\0')) as ByteString };
}
