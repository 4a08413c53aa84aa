import { RequestError } from '@lockstep/client/internal/protocol';
import type { WatchEnd, WatchRequest, WatchSink } from '../../core/model.ts';
import type { UpstreamUser } from '../../service/caller.ts';
import type { WatchStream } from '../../store.ts';
import type { CatchUpQueue } from './catch-up-queue.ts';
import { ClientWatch, type WatchOwner } from './client-watch.ts';
import type { Topic } from './coalesced-watches.ts';

/** A {@link WatchStream} whose watches each have a user, whom the cluster authorizes. */
export interface UpstreamWatchStream extends Omit<WatchStream, 'create'> {
  /**
   * Resolves when {@link create} can be called for this request.
   * @throws RequestError (rejects) `compacted`, `permission_denied` and the errors of the cluster.
   */
  prepare(request: WatchRequest, user: UpstreamUser | undefined): Promise<void>;
  create(watchId: number, request: WatchRequest, user: UpstreamUser | undefined): number;
}

export interface StreamHost {
  readonly queue: CatchUpQueue;
  /** The latest revision that the gateway knows. */
  readonly latest: number;
  currentRevision(): Promise<number>;
  prepare(request: WatchRequest, user: UpstreamUser | undefined): Promise<void>;
  topicOf(request: WatchRequest, user: UpstreamUser | undefined): Topic;
  /** Called with 1 or -1 when a watch was created or removed. */
  counted(change: number): void;
  /**
   * Sets whether the stream has pending `whenSynced` calls, which are rechecked whenever a feed
   * advances.
   */
  setSyncing(stream: GatewayStream, is: boolean): void;
  forget(stream: GatewayStream): void;
}

/** The watches of one connection to the gateway. */
export class GatewayStream implements UpstreamWatchStream, WatchOwner {
  readonly sink: WatchSink;
  readonly #host: StreamHost;
  readonly #watches = new Map<number, ClientWatch>();
  readonly #syncRequests: SyncRequests;

  constructor(host: StreamHost, sink: WatchSink) {
    this.#host = host;
    this.sink = sink;
    this.#syncRequests = new SyncRequests(this.#watches, () => host.currentRevision());
  }

  /** The number of watches that have not received all events. */
  get behind(): number {
    let count = 0;
    for (const { feed } of this.#watches.values()) if (feed === undefined) count++;
    return count;
  }

  prepare(request: WatchRequest, user: UpstreamUser | undefined): Promise<void> {
    return this.#host.prepare(request, user);
  }

  create(watchId: number, request: WatchRequest, user: UpstreamUser | undefined): number {
    if (this.#watches.has(watchId)) throw new RequestError('watch_id_taken');
    const next = request.startRevision || this.#host.latest + 1;
    const topic = this.#host.topicOf(request, user);
    const watch = new ClientWatch(watchId, { owner: this, topic, next, user }, request);
    this.#watches.set(watchId, watch);
    topic.watches.add(watch);
    this.#host.counted(1);
    this.#deliver(watch);
    return next;
  }

  #deliver(watch: ClientWatch): void {
    if (watch.topic.ranges.length > 0) this.#host.queue.add(watch);
  }

  cancel(watchId: number): boolean {
    const watch = this.#watches.get(watchId);
    if (watch === undefined) return false;
    this.#remove(watch);
    this.settle();
    return true;
  }

  #remove(watch: ClientWatch): void {
    watch.isClosed = true;
    watch.feed?.leave(watch);
    watch.topic.watches.delete(watch);
    this.#host.counted(-1);
    this.#watches.delete(watch.id);
  }

  end(watch: ClientWatch, end: WatchEnd): void {
    if (watch.isClosed) return;
    this.#remove(watch);
    this.sink.ended(watch.id, end);
    this.settle();
  }

  credit(watchId: number, credits: number): boolean {
    const watch = this.#watches.get(watchId);
    if (watch === undefined) return false;
    if (watch.credits === undefined) return true;
    watch.credits += credits;
    if (watch.feed === undefined) this.#deliver(watch);
    return true;
  }

  whenSynced(synced: (revision: number) => void): void {
    this.#host.setSyncing(this, true);
    this.#syncRequests.add(synced);
  }

  /** Answers the callers of {@link whenSynced} if all watches are synced. */
  settle(): void {
    this.#syncRequests.settle();
    if (this.#syncRequests.size === 0) this.#host.setSyncing(this, false);
  }

  revisionsBehind(watchId: number): number {
    const watch = this.#watches.get(watchId);
    if (watch === undefined || watch.feed !== undefined) return 0;
    return Math.max(0, this.#host.latest + 1 - watch.next);
  }

  resume(): void {
    for (const watch of this.#watches.values()) if (watch.feed === undefined) this.#deliver(watch);
  }

  close(): void {
    this.#syncRequests.clear();
    this.#host.setSyncing(this, false);
    for (const watch of [...this.#watches.values()]) this.#remove(watch);
    this.#host.forget(this);
  }
}

interface SyncRequest {
  readonly synced: (revision: number) => void;
  /**
   * The revision that the watches must reach, read from the cluster after the request; undefined
   * until then.
   */
  goal: number | undefined;
  isAsking: boolean;
}

/** Calls back when the watches of a stream have received all events up to a current revision. */
class SyncRequests {
  readonly #watches: ReadonlyMap<number, ClientWatch>;
  readonly #currentRevision: () => Promise<number>;
  #waiting: SyncRequest[] = [];

  constructor(watches: ReadonlyMap<number, ClientWatch>, currentRevision: () => Promise<number>) {
    this.#watches = watches;
    this.#currentRevision = currentRevision;
  }

  get size(): number {
    return this.#waiting.length;
  }

  add(synced: (revision: number) => void): void {
    this.#waiting.push({ synced, goal: undefined, isAsking: false });
    this.settle();
  }

  clear(): void {
    this.#waiting = [];
  }

  /**
   * Answers the requests that are fulfilled, and asks the cluster for the progress of the others.
   */
  settle(): void {
    for (const request of [...this.#waiting]) {
      if (request.goal === undefined) void this.#ask(request);
      else this.#answer(request, request.goal);
    }
  }

  async #ask(request: SyncRequest): Promise<void> {
    if (request.isAsking) return;
    request.isAsking = true;
    try {
      request.goal = await this.#currentRevision();
    } catch {
      // Ignore the failure; the next tick retries.
    } finally {
      request.isAsking = false;
    }
    if (request.goal !== undefined) this.#answer(request, request.goal);
  }

  #answer(request: SyncRequest, goal: number): void {
    if (!this.#waiting.includes(request)) return;
    let isReached = true;
    let synced = Number.POSITIVE_INFINITY;
    // Cap the result at the highest revision known to exist, since a watch may start in the future.
    let existing = goal;
    for (const { topic, feed, position } of this.#watches.values()) {
      if (topic.ranges.length === 0) continue;
      synced = Math.min(synced, position - 1);
      existing = Math.max(existing, feed?.complete ?? 0);
      if (position > goal) continue;
      isReached = false;
      feed?.reach(goal);
    }
    if (!isReached) return;
    this.#waiting = this.#waiting.filter((other) => other !== request);
    request.synced(Math.min(synced, existing));
  }
}
