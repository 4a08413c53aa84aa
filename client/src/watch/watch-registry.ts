import type {
  KeySelector,
  ResultOf,
  WatchCreateParams,
  WatchEndParams,
  WatchEventsParams,
  WatchProgressParams,
} from '@lockstep/client/protocol';
import { watchChannel } from '#platform';
import { counterStart, requestLimits } from '../../protocol/index.ts';
import { type Clock, onAbort } from '../base/clock.ts';
import type { Requests } from '../calls/requests.ts';
import { type LifeCycle, refusesCalls } from '../connection/close-phases.ts';
import type { Failover } from '../connection/failover.ts';
import type { StoreIdentity } from '../connection/store-identity.ts';
import {
  BusyError,
  ClosedError,
  CompactedError,
  invalid,
  LockstepError,
  UnavailableError,
  WatchCompactedError,
} from '../errors/errors.ts';
import { coalesceByKey } from './coalesce-by-key.ts';
import { listExistingKeys } from './list-existing-keys.ts';
import { SyncRequests } from './sync-requests.ts';
import { WatchEvent, type WatchItem, type WatchOptions, type WatchSource } from './watch.ts';
import {
  createParams,
  createSubscription,
  enterPhase,
  type Listing,
  type MemberWatch,
  memberWatchOf,
  noFailoverReasons,
  type Subscription,
  type WatchObserver,
  type WatchPhase,
  watchBufferBytes,
} from './watch-state.ts';

const retryMs = 500;
/**
 * The longest retry delay for a rejected watch. It needs manual intervention, so retrying quickly
 * is pointless.
 */
const refusedRetryMs = 2_000;
const markerBytes = 128;

export interface WatchLink {
  readonly life: LifeCycle;
  readonly isUp: boolean;
  readonly failover: Pick<Failover, 'report' | 'problem'>;
  start(): void;
  drop(reason: string): void;
}

export interface OpenWatch extends WatchSource {
  readonly ranges: readonly KeySelector[];
  /** Switches an `initial` watch to different ranges, and delivers the differences. */
  select(ranges: readonly KeySelector[]): void;
}

export class WatchRegistry {
  readonly #link: WatchLink;
  readonly #requests: Requests;
  readonly #clock: Clock;
  readonly #store: StoreIdentity;
  readonly #all = new Set<Subscription>();
  readonly #byId = new Map<number, Subscription>();
  readonly #syncRequests: SyncRequests;
  #nextWatchId = counterStart.value + 1;

  constructor(link: WatchLink, requests: Requests, clock: Clock, store: StoreIdentity) {
    this.#link = link;
    this.#requests = requests;
    this.#clock = clock;
    this.#store = store;
    this.#syncRequests = new SyncRequests(requests, {
      isServed: (watchId, subscription) => this.#byId.get(watchId) === subscription,
      synced: (subscription, revision) => {
        subscription.synced = true;
        subscription.nextRevision = Math.max(subscription.nextRevision, revision + 1);
        this.#push(subscription, { type: 'synced', revision }, markerBytes);
      },
      retry: (subscription) => this.#retryLater(subscription),
    });
  }

  open(ranges: readonly KeySelector[], options: WatchOptions, observer?: WatchObserver): OpenWatch {
    const { signal } = options;
    const subscription = createSubscription(ranges, options, observer, () =>
      this.#onTaken(subscription),
    );
    const source: OpenWatch = {
      get ranges() {
        return subscription.ranges;
      },
      select: (others) => this.#setRanges(subscription, others),
      queue: subscription.queue,
      started: subscription.started.promise,
      get isRunning() {
        return subscription.phase.kind === 'running';
      },
      get idleRevision() {
        return subscription.idleRevision;
      },
      get history() {
        return subscription.history;
      },
      requestProgress: () => this.#requestProgress(subscription),
      close: () => this.#close(subscription),
    };
    this.#all.add(subscription);
    if (signal?.aborted || refusesCalls(this.#link.life)) {
      this.#fail(subscription, signal?.aborted ? signal.reason : new ClosedError());
      return source;
    }
    subscription.release = onAbort(signal, () => {
      this.#stop(subscription);
      subscription.queue.abandon(signal?.reason);
      this.#fail(subscription, signal?.reason);
    });
    this.#link.start();
    this.#start(subscription);
    return source;
  }

  up(): void {
    for (const subscription of this.#all) this.#start(subscription);
  }

  down(): void {
    for (const subscription of this.#all) {
      // Listings continue, because their calls are retried.
      if (subscription.phase.kind !== 'listing') this.#enter(subscription, { kind: 'stopped' });
      subscription.cancelRetry?.();
      subscription.cancelRetry = undefined;
    }
  }

  /** Continues all watches with the keys of the store that has replaced the previous one. */
  replaced(): void {
    for (const subscription of this.#all) {
      this.#stop(subscription);
      this.#onReplaced(subscription);
      this.#start(subscription);
    }
  }

  events(params: WatchEventsParams, bytes: number): void {
    let events: readonly WatchEvent[] | undefined;
    for (const watchId of params.watchIds) {
      const subscription = this.#byId.get(watchId);
      if (subscription === undefined || params.revision < subscription.nextRevision) continue;
      events ??= params.events.map((event) => new WatchEvent(event));
      const watch = memberWatchOf(subscription);
      if (watch !== undefined && (params.fragment === true || watch.partial !== undefined)) {
        this.#onFragment(subscription, watch, params, events, bytes);
      } else this.#onReceived(subscription, params.revision, events, bytes);
    }
  }

  progress({ watchIds, revision }: WatchProgressParams, bytes: number): void {
    for (const watchId of watchIds) {
      const subscription = this.#byId.get(watchId);
      if (subscription === undefined || !this.#onProgress(subscription, revision)) continue;
      if (subscription.options.progressNotify === true)
        this.#push(subscription, { type: 'progress', revision }, bytes);
    }
  }

  ended(params: WatchEndParams): void {
    const { watchId, reason, resumeRevision, compactRevision = resumeRevision - 1 } = params;
    const subscription = this.#byId.get(watchId);
    if (subscription === undefined) return;
    this.#enter(subscription, { kind: 'stopped' });
    subscription.nextRevision = Math.max(subscription.nextRevision, resumeRevision);
    if (reason === 'compacted') {
      this.#onCompacted(subscription, new WatchCompactedError(compactRevision, resumeRevision));
      return;
    }
    this.#retryLater(subscription);
    if (noFailoverReasons.has(reason)) return;
    const symptom = reason === 'corrupt' ? reason : 'canceled';
    this.#link.failover.report(symptom, `the member canceled a watch: ${reason}`);
  }

  /** Ends all watches without an error. */
  close(): void {
    for (const { queue } of this.#all) queue.end();
    for (const subscription of this.#all) this.#fail(subscription, new ClosedError());
  }

  #setRanges(subscription: Subscription, ranges: readonly KeySelector[]): void {
    if (subscription.phase.kind === 'ended') return;
    this.#stop(subscription);
    subscription.cancelRetry?.();
    subscription.cancelRetry = undefined;
    subscription.ranges = ranges;
    subscription.params = createParams(ranges, subscription.options);
    subscription.list ??= 'difference';
    this.#start(subscription);
  }

  /** Collects the fragments of a revision and delivers them as one batch. */
  #onFragment(
    subscription: Subscription,
    watch: MemberWatch,
    { revision, fragment }: WatchEventsParams,
    events: readonly WatchEvent[],
    bytes: number,
  ): void {
    watch.partial ??= { revision, events: [], bytes: 0 };
    const { partial } = watch;
    if (partial.revision !== revision) {
      // The fragments of the previous revision are incomplete. Reconnect, so that the member
      // resends it from its first event.
      this.#link.drop(`received only part of revision ${partial.revision}`);
      return;
    }
    partial.events.push(...events);
    partial.bytes += bytes;
    if (fragment === true) return;
    watch.partial = undefined;
    this.#onReceived(subscription, revision, partial.events, partial.bytes);
  }

  #onReceived(
    subscription: Subscription,
    revision: number,
    events: readonly WatchEvent[],
    bytes: number,
  ): void {
    subscription.nextRevision = revision + 1;
    if (subscription.known !== undefined)
      for (const event of events) subscription.known.apply(event);
    this.#push(subscription, { type: 'events', revision, events, isListed: false }, bytes);
  }

  /**
   * Advances the watch to a progress notification's revision. Returns false if it is already past
   * it, or is midway through a fragmented revision.
   */
  #onProgress(subscription: Subscription, revision: number): boolean {
    if (
      memberWatchOf(subscription)?.partial !== undefined ||
      revision < subscription.nextRevision - 1
    )
      return false;
    subscription.nextRevision = revision + 1;
    if (subscription.queue.isAwaited) subscription.idleRevision = revision;
    return true;
  }

  #push(subscription: Subscription, item: WatchItem, bytes: number): void {
    const { queue } = subscription;
    const { overflow = 'block' } = subscription.options;
    queue.push(item, bytes);
    if (queue.isFull && overflow === 'latest') queue.replace(coalesceByKey);
    if (!queue.isFull) return;
    this.#stop(subscription);
    if (overflow !== 'error') return;
    const message = `the watch buffer overflowed with more than ${subscription.options.bufferBytes ?? watchBufferBytes} unread bytes`;
    this.#fail(subscription, new LockstepError('overflow', message));
  }

  async #requestProgress(subscription: Subscription): Promise<number> {
    await subscription.started.promise;
    const { phase } = subscription;
    if (phase.kind === 'ended') throw new ClosedError('the watch is closed');
    const result =
      phase.kind === 'running' ? await this.#requests.call('watch.progress', {}) : undefined;
    if (result === undefined || subscription.phase !== phase) {
      throw new UnavailableError('the watch is not connected to a member; try again');
    }
    const { revision } = result.header;
    if (this.#onProgress(subscription, revision))
      this.#push(subscription, { type: 'progress', revision }, markerBytes);
    return revision;
  }

  #start(subscription: Subscription): void {
    if (subscription.phase.kind !== 'stopped' || !this.#link.isUp || subscription.queue.isFull)
      return;
    if (subscription.cancelRetry !== undefined) return;
    const { resumed } = subscription;
    subscription.resumed = undefined;
    const relation = resumed && this.#store.relationTo(resumed);
    const { history } = this.#store;
    if (relation === 'foreign') {
      const message = `the resume token is from cluster ${resumed?.clusterId}, but the client is connected to cluster ${history?.clusterId}; if this is expected, discard the token and watch with initial: true`;
      return this.#fail(subscription, invalid(message));
    }
    subscription.history ??= history;
    if (relation === 'same') this.#store.noteRevision(subscription.nextRevision - 1);
    else if (relation === 'replaced') this.#onReplaced(subscription);
    if (subscription.list !== undefined) this.#list(subscription);
    else this.#create(subscription);
  }

  /**
   * Prepares to reload the keys after the store was replaced, which invalidates the watch's
   * revisions.
   */
  #onReplaced(subscription: Subscription): void {
    const { known, options, nextRevision, list } = subscription;
    if (options.startRevision) {
      return this.#fail(subscription, new WatchCompactedError(0, 1, 'the store was replaced'));
    }
    if (nextRevision === 0) {
      // The watch has no position in the old store yet, so it can simply start in the new one.
      subscription.history = undefined;
      if (list === undefined) return;
    }
    known?.forgetRevisions();
    subscription.knowsAllKeys &&= known !== undefined;
    subscription.isReplaced = true;
    subscription.idleRevision = 0;
    subscription.list ??= 'difference';
    if (watchChannel.hasSubscribers) watchChannel.publish({ change: 'reset' });
  }

  #create(subscription: Subscription): void {
    const watchId = this.#nextWatchId++;
    const creating: MemberWatch = { kind: 'creating', watchId, partial: undefined };
    this.#enter(subscription, creating);
    const minRevision = subscription.nextRevision === 0 ? this.#store.seenRevision : 0;
    const params: WatchCreateParams = {
      ...subscription.params,
      watchId,
      startRevision: subscription.nextRevision || undefined,
      minRevision: minRevision || undefined,
    };
    this.#requestWatch(subscription, watchId, params).then(
      (result) => {
        if (this.#byId.get(watchId) !== subscription) return;
        subscription.acceptedAt = result.header.revision;
        this.#enter(subscription, { kind: 'running', watchId, partial: creating.partial });
        // Don't move backward, because events can arrive before this reply.
        subscription.nextRevision = Math.max(subscription.nextRevision, result.startRevision);
        subscription.started.resolve(result.startRevision);
        this.#sync(subscription, result.startRevision, result.header.revision);
      },
      (error: unknown) => this.#onRefused(subscription, watchId, error),
    );
  }

  /**
   * Creates the watch on the member. If it has an observer and the member looks unhealthy, a
   * linearizable read must succeed first. Unlike a member, a gateway accepts a watch without a
   * leader, which would wrongly tell the observer that changes are arriving.
   */
  #requestWatch(
    subscription: Subscription,
    watchId: number,
    params: WatchCreateParams,
  ): Promise<ResultOf<'watch.create'>> {
    const create = (): Promise<ResultOf<'watch.create'>> =>
      this.#requests.call('watch.create', params);
    const { observer, ranges } = subscription;
    if (observer === undefined || this.#link.failover.problem === undefined) return create();
    return this.#requests.call('kv.range', { countOnly: true, ...ranges[0] }).then(() => {
      if (this.#byId.get(watchId) !== subscription) throw new ClosedError();
      return create();
    });
  }

  /**
   * Delivers the `synced` mark once all events from before the start of the watch have been
   * received.
   */
  #sync(subscription: Subscription, startRevision: number, revision: number): void {
    if (subscription.synced) return;
    if (startRevision > revision) {
      subscription.synced = true;
      this.#push(subscription, { type: 'synced', revision: startRevision - 1 }, markerBytes);
      return;
    }
    const watch = memberWatchOf(subscription);
    if (watch !== undefined) this.#syncRequests.add(watch.watchId, subscription);
  }

  #list(subscription: Subscription): void {
    const listing: Listing = {
      kind: 'listing',
      controller: new AbortController(),
      resume: undefined,
    };
    this.#enter(subscription, listing);
    listExistingKeys(subscription, this.#requests, () => this.#store.seenRevision, listing).then(
      (revision) => {
        if (subscription.phase === listing) this.#onListed(subscription, revision);
      },
      (error: unknown) => {
        if (subscription.phase === listing) this.#onListFailed(subscription, error);
      },
    );
  }

  #onListed(subscription: Subscription, revision: number): void {
    subscription.nextRevision = revision + 1;
    this.#enter(subscription, { kind: 'stopped' });
    const { list, knowsAllKeys: complete, isReplaced } = subscription;
    subscription.list = undefined;
    subscription.isReplaced = false;
    subscription.knowsAllKeys = true;
    if (list === 'initial') {
      subscription.synced = true;
      this.#push(subscription, { type: 'synced', revision }, markerBytes);
    } else {
      const reset = isReplaced ? this.#store.history : undefined;
      const mark = { type: 'relisted', revision, complete } as const;
      this.#push(subscription, reset === undefined ? mark : { ...mark, reset }, markerBytes);
    }
    this.#start(subscription);
  }

  #onListFailed(subscription: Subscription, error: unknown): void {
    this.#enter(subscription, { kind: 'stopped' });
    // Retrying delivers no duplicates, because the next listing skips the keys in `known`.
    if (this.#mayRetry(subscription, error) || error instanceof CompactedError)
      this.#retryLater(subscription);
    else this.#observeOrFail(subscription, error);
  }

  #onCompacted(subscription: Subscription, error: WatchCompactedError): void {
    if (subscription.options.onCompaction !== 'relist') return this.#fail(subscription, error);
    subscription.list = 'difference';
    if (watchChannel.hasSubscribers) watchChannel.publish({ change: 'relist', error });
    this.#start(subscription);
  }

  #onRefused(subscription: Subscription, watchId: number, error: unknown): void {
    if (this.#byId.get(watchId) !== subscription) return;
    this.#enter(subscription, { kind: 'stopped' });
    if (error instanceof CompactedError) {
      const { compactRevision } = error;
      // The compacted revision itself can still be watched.
      this.#onCompacted(subscription, new WatchCompactedError(compactRevision, compactRevision));
    } else if (
      error instanceof BusyError &&
      this.#byId.size >= requestLimits.watchesPerConnectionMax
    ) {
      // No retry helps until the program closes other watches.
      this.#observeOrFail(subscription, error);
    } else if (this.#mayRetry(subscription, error)) {
      // The member may have started the watch despite the timeout.
      if (error.code === 'deadline_exceeded') this.#cancelAtMember(watchId);
      if (error.code === 'no_leader') this.#link.failover.report('canceled', error.message);
      this.#retryLater(subscription);
    } else this.#observeOrFail(subscription, error);
  }

  /**
   * Returns whether to retry after an error. Once a watch has synced, it treats a corrupt member
   * like a dead one and retries.
   */
  #mayRetry({ synced }: Subscription, error: unknown): error is LockstepError {
    if (!(error instanceof LockstepError)) return false;
    return error.retryable || (error.code === 'corrupt' && synced);
  }

  #observeOrFail(subscription: Subscription, error: unknown): void {
    const { observer } = subscription;
    const isRefusal = error instanceof LockstepError && !(error instanceof ClosedError);
    if (observer === undefined || !isRefusal) return this.#fail(subscription, error);
    this.#retryLater(subscription, refusedRetryMs);
    observer.refused(error);
  }

  #retryLater(subscription: Subscription, msMax = retryMs): void {
    subscription.cancelRetry?.();
    subscription.cancelRetry = this.#clock.after(this.#clock.random() * msMax, () => {
      subscription.cancelRetry = undefined;
      if (subscription.phase.kind === 'running') this.#sync(subscription, 0, 0);
      else this.#start(subscription);
    });
  }

  #onTaken(subscription: Subscription): void {
    if (!subscription.queue.isHalfEmpty) return;
    if (subscription.phase.kind === 'listing') subscription.phase.resume?.();
    else this.#start(subscription);
  }

  /**
   * Cancels the watch on the member. Later events with the same id are ignored, and are delivered
   * again after a restart.
   */
  #stop(subscription: Subscription): void {
    const { phase } = subscription;
    if (phase.kind === 'stopped' || phase.kind === 'ended') return;
    this.#enter(subscription, { kind: 'stopped' });
    if (phase.kind === 'listing') phase.controller.abort(new ClosedError('the watch is closed'));
    else this.#cancelAtMember(phase.watchId);
  }

  /** Changes a watch's phase, and routes events to it only while it has a watch on a member. */
  #enter(subscription: Subscription, phase: WatchPhase): void {
    const previous = memberWatchOf(subscription);
    if (previous !== undefined) this.#byId.delete(previous.watchId);
    if ('watchId' in phase) this.#byId.set(phase.watchId, subscription);
    enterPhase(subscription, phase);
  }

  #cancelAtMember(watchId: number): void {
    // The result does not matter, because events with this id are ignored.
    if (this.#link.isUp) this.#requests.call('watch.cancel', { watchId }).catch(() => {});
  }

  #close(subscription: Subscription): void {
    if (subscription.phase.kind === 'ended') return;
    this.#stop(subscription);
    subscription.queue.finish();
    this.#fail(subscription, new ClosedError('the watch is closed'));
  }

  #fail(subscription: Subscription, error: unknown): void {
    if (subscription.phase.kind === 'ended') return;
    if (subscription.phase.kind === 'listing') subscription.phase.controller.abort(error);
    this.#enter(subscription, { kind: 'ended' });
    this.#all.delete(subscription);
    subscription.cancelRetry?.();
    subscription.release();
    subscription.started.reject(error);
    subscription.queue.fail(error);
  }
}
