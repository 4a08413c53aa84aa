import { backoffMs } from '@lockstep/client/internal/base';
import { RequestError, type WatchEndReason } from '@lockstep/client/internal/protocol';
import type { WatchBatch } from '../../core/model.ts';
import { GrpcError } from '../../etcd/messages/grpc-status.ts';
import type { Clock } from '../../io-interfaces.ts';
import type { UpstreamUser } from '../../service/caller.ts';
import { isAuthError } from '../errors.ts';
import type { RestoreDetector } from '../restore-detector.ts';
import type { UpstreamCalls } from '../upstream-types.ts';
import type { CatchUpQueue } from './catch-up-queue.ts';
import type { ClientWatch, WatchFeed, WatchOwner } from './client-watch.ts';
import { type CallItem, type UpstreamSpec, WatchCall } from './etcd-watch-call.ts';
import type { EventBatchCache } from './event-batch-cache.ts';
import type { EventLogBudget } from './event-log-budget.ts';
import { FeedEventLog, type FeedRevision } from './feed-event-log.ts';

const retryMsMin = 100;
const retryMsMax = 2_000;
/**
 * Client watches end after this long without an upstream watch, as they do on a member without a
 * leader.
 */
const silentMsMax = 5_000;
const idleMsMax = 5_000;

/** What all feeds share. */
export interface FeedSetup {
  readonly calls: UpstreamCalls;
  readonly clock: Clock;
  readonly batches: EventBatchCache;
  readonly memory: EventLogBudget;
  readonly queue: CatchUpQueue;
  readonly history: Pick<RestoreDetector, 'confirm' | 'lost' | 'received'>;
  readonly waitingBytesMax: number;
}

/** What a feed needs from the group of client watches that share it. */
export interface FeedOwner {
  readonly plan: UpstreamSpec;
  readonly user: UpstreamUser | undefined;
  /** The feed has received events or progress. */
  advanced(feed: Feed): void;
  closed(feed: Feed): void;
  /** The cluster refused a watch of the feed. */
  refused(): void;
}

/** One upstream watch, its latest events, and the clients' watches that are up to date with it. */
export class Feed implements WatchFeed {
  readonly log: FeedEventLog;
  complete: number;
  /** True once the feed has received all events from before it was opened. */
  isCaughtUp = false;
  readonly #setup: FeedSetup;
  readonly #owner: FeedOwner;
  readonly #liveWatches = new Map<WatchOwner, Set<ClientWatch>>();
  #call: WatchCall | undefined;
  #isReading = false;
  #isClosed = false;
  #failures = 0;
  #retryAt = 0;
  /**
   * Since when the feed has had no upstream watch, in monotonic milliseconds; undefined while it
   * has one.
   */
  #silentSince: number | undefined;
  /**
   * Whether the upstream watch has worked since the last outage. As on a member, losing the leader
   * ends watches, except those created while there was none.
   */
  #hadLeader = false;
  #idleSince: number | undefined;
  #targetRevision = 0;
  /** The revision at which the next progress notification is due. */
  #notifyRevision: number | undefined;
  #wake: (() => void) | undefined;

  /** @param next the first revision to read. */
  constructor(setup: FeedSetup, owner: FeedOwner, next: number) {
    this.#setup = setup;
    this.#owner = owner;
    this.log = new FeedEventLog(next);
    this.complete = next - 1;
    this.#silentSince = setup.clock.monotonicMs();
    setup.memory.add(this.log);
  }

  get isOpen(): boolean {
    return this.#call !== undefined;
  }

  /** Returns whether the feed has had no watches for some seconds. */
  get isUnused(): boolean {
    return (
      this.#idleSince !== undefined &&
      this.#setup.clock.monotonicMs() - this.#idleSince >= idleMsMax
    );
  }

  /** Returns the watches that are up to date. */
  watches(): ClientWatch[] {
    return [...this.#liveWatches.values()].flatMap((watches) => [...watches]);
  }

  /** Starts at an earlier revision, if the feed has not begun to read. */
  startAt(next: number): boolean {
    if (this.#isReading || this.log.length > 0 || this.isCaughtUp) return false;
    this.log.first = next;
    this.complete = next - 1;
    return true;
  }

  join(watch: ClientWatch): void {
    watch.feed = this;
    this.#liveWatches.getOrInsertComputed(watch.owner, () => new Set()).add(watch);
    this.#idleSince = undefined;
    this.#wake?.();
  }

  leave(watch: ClientWatch): void {
    const watches = this.#liveWatches.get(watch.owner);
    watches?.delete(watch);
    if (watches?.size === 0) this.#liveWatches.delete(watch.owner);
    watch.feed = undefined;
    if (this.#liveWatches.size === 0) this.#idleSince = this.#setup.clock.monotonicMs();
  }

  /**
   * Closes the feed and moves its watches to other feeds.
   * @param loggedFrom the first revision in the next feed's log. The watches reread from there, in
   * case a progress response was premature.
   */
  dissolve(loggedFrom = Number.POSITIVE_INFINITY): void {
    this.close();
    for (const watch of this.watches()) {
      const next = Math.min(watch.position, Math.max(watch.next, loggedFrom));
      this.leave(watch);
      watch.next = next;
      this.#setup.queue.add(watch);
    }
  }

  close(): void {
    this.#isClosed = true;
    this.#setup.memory.delete(this.log);
    this.#call?.close();
    this.#wake?.();
    this.#owner.closed(this);
  }

  endAll(reason: WatchEndReason): void {
    for (const watch of this.watches()) {
      if (reason === 'no_leader' && watch.owner.sink.staysWithoutLeader === true) continue;
      const end = { reason, resumeRevision: watch.position, compactRevision: undefined };
      watch.owner.end(watch, end);
    }
  }

  reach(revision: number): void {
    this.#targetRevision = Math.max(this.#targetRevision, revision);
    this.#call?.reach(this.#targetRevision);
  }

  /** Sends progress notifications when all events up to `revision` were received. */
  notify(revision: number): void {
    this.#notifyRevision = revision;
    this.reach(revision);
    this.#notifyIfDue();
  }

  tick(): void {
    const now = this.#setup.clock.monotonicMs();
    const isSilent = this.#silentSince !== undefined && now - this.#silentSince >= silentMsMax;
    if (isSilent && this.#hadLeader) {
      this.#hadLeader = false;
      this.endAll('no_leader');
    }
    if (this.#liveWatches.size === 0) return;
    if (this.#call !== undefined) this.#call.tick();
    else this.open();
  }

  /** Begins to read, unless the feed is already reading or waits after a failure. */
  open(): void {
    if (this.#isReading || this.#isClosed) return;
    if (this.#setup.clock.monotonicMs() >= this.#retryAt) void this.#read();
  }

  async #read(): Promise<void> {
    this.#isReading = true;
    const { calls, clock, history, waitingBytesMax } = this.#setup;
    const { user, plan } = this.#owner;
    try {
      await history.confirm(user, this.log.lastEvent);
      const stream = await calls.openWatch(user);
      if (this.#isClosed) return stream.cancel();
      const whole = { ...plan, waitingBytesMax, start: this.complete + 1 };
      this.#call = new WatchCall(stream, whole, clock, calls.isProgressExact);
      this.#call.reach(this.#targetRevision);
      for await (const item of this.#call.items()) {
        if (this.#isClosed || !this.#take(item)) break;
        // Stop reading while no client is keeping up, so that backpressure reaches the upstream
        // member instead of filling the log.
        if (this.#liveWatches.size === 0) await this.#waitForDemand();
      }
    } catch (error) {
      if (!(error instanceof RequestError || error instanceof GrpcError)) throw error;
      if (isAuthError(error)) this.#owner.refused();
      // At the upstream stream limit, end the watches so that clients can try another gateway.
      // Those that retry here are told the reason.
      if (error instanceof RequestError && error.code === 'too_many_requests') {
        this.endAll('server_stopped');
      }
    } finally {
      this.#call?.close();
      this.#call = undefined;
      this.#isReading = false;
      this.#onDisconnected();
    }
  }

  #waitForDemand(): Promise<void> {
    return new Promise((resolve) => {
      this.#wake = resolve;
    });
  }

  #onDisconnected(): void {
    const { clock, history } = this.#setup;
    if (!this.#isClosed) history.lost();
    const now = clock.monotonicMs();
    this.#silentSince ??= now;
    const waitMs = this.#failures === 0 ? 0 : backoffMs(this.#failures, retryMsMin, retryMsMax);
    this.#retryAt = now + waitMs;
    this.#failures++;
  }

  /** Returns false if the call must end. */
  #take(item: CallItem): boolean {
    switch (item.type) {
      case 'created':
        this.#silentSince = undefined;
        this.#hadLeader = true;
        this.#failures = 0;
        return true;
      case 'revisions':
        this.#publish(item.revisions, item.complete);
        // Pass progress notifications on, or idle clients could later resume at a compacted
        // revision.
        if (item.isNotification) this.#sendProgress(true);
        return true;
      case 'late':
        this.#endLate(item.revision);
        return false;
      case 'compacted':
        this.#endCompacted(item.compactRevision);
        return false;
      case 'canceled':
        this.#owner.refused();
        return false;
    }
  }

  #publish(revisions: readonly FeedRevision[], complete: number): void {
    for (const revision of revisions) {
      this.log.append(revision);
      this.#setup.memory.limit(this.log);
      this.#deliver(revision);
    }
    if (revisions.length > 0) {
      this.#setup.memory.limitTotal();
      const { lastEvent } = this.log;
      if (lastEvent !== undefined) this.#setup.history.received(lastEvent, this.#owner.user);
    }
    this.complete = Math.max(this.complete, complete);
    this.isCaughtUp ||= this.#call?.isCaughtUp === true;
    this.#notifyIfDue();
    this.#owner.advanced(this);
  }

  #deliver(revision: FeedRevision): void {
    for (const [owner, watches] of this.#liveWatches) {
      const byBatch = new Map<WatchBatch, ClientWatch[]>();
      for (const watch of watches) {
        if (watch.next > revision.revision) continue;
        const [batch] = this.#setup.batches.of(revision, watch.request);
        if (batch === undefined) continue;
        byBatch.getOrInsert(batch, []).push(watch);
      }
      if (byBatch.size === 0) continue;
      const isReady = owner.sink.ready();
      for (const [batch, receivers] of byBatch) {
        if (isReady && !batch.more) this.#send(owner, receivers, batch);
        else for (const watch of receivers) this.#fallBehind(watch, revision.revision);
      }
    }
  }

  #send(owner: WatchOwner, receivers: readonly ClientWatch[], batch: WatchBatch): void {
    const open = receivers.filter(({ isClosed }) => !isClosed);
    for (const watch of open) {
      watch.delivered(batch.revision);
      if (!watch.canReceive) this.leave(watch);
    }
    const ids = open.map(({ id }) => id);
    if (ids.length > 0) owner.sink.events(ids, batch);
  }

  /**
   * Moves a watch from live delivery to the catch-up queue, which replays the log once its client
   * is ready.
   */
  #fallBehind(watch: ClientWatch, revision: number): void {
    if (watch.isClosed) return;
    this.leave(watch);
    watch.next = revision;
    this.#setup.queue.add(watch);
  }

  #notifyIfDue(): void {
    if (this.#notifyRevision === undefined || this.complete < this.#notifyRevision) return;
    this.#notifyRevision = undefined;
    this.#sendProgress(false);
  }

  /** @param includeActive also notify watches that had an event since the last notification. */
  #sendProgress(includeActive: boolean): void {
    for (const [owner, watches] of this.#liveWatches) {
      const ids: number[] = [];
      for (const watch of watches) {
        const isDue = watch.request.progressNotify && (includeActive || !watch.isServed);
        if (isDue && watch.next <= this.complete + 1) ids.push(watch.id);
        watch.isServed = false;
      }
      if (ids.length > 0 && owner.sink.ready()) owner.sink.progress(ids, this.complete);
    }
  }

  #endCompacted(compactRevision: number): void {
    for (const watch of this.watches()) {
      if (watch.position >= compactRevision) continue;
      const end = {
        reason: 'compacted',
        resumeRevision: compactRevision,
        compactRevision,
      } as const;
      watch.owner.end(watch, end);
    }
    this.dissolve();
  }

  /**
   * Handles an event that arrived after a premature progress response: ends the watches, so that
   * their clients resume from the missed revision.
   */
  #endLate(revision: number): void {
    for (const watch of this.watches()) {
      if (watch.start > revision) continue;
      const end = { resumeRevision: revision, compactRevision: undefined };
      watch.owner.end(watch, { reason: 'no_leader', ...end });
    }
    this.dissolve();
  }
}
