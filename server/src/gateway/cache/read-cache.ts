import { counterStart } from '@lockstep/client/internal/protocol';
import { watchMessage } from '../../core/messages/requests.ts';
import type { Clock } from '../../io-interfaces.ts';
import type { UpstreamUser } from '../../service/caller.ts';
import type { KeyRange, Stamped, WatchSink } from '../../store.ts';
import type { UpstreamWatchStream } from '../watch/connection-watches.ts';
import { CachedRange, type KeyReply, sizeOf } from './cached-range.ts';

export interface ReadCacheOptions {
  readonly bytesMax: number;
  readonly watches: { openWatchStream(sink: WatchSink): UpstreamWatchStream };
  readonly clock: Clock;
}

/** A serializable read of the current revision. */
export interface CachedRead<Reply extends KeyReply> {
  readonly range: KeyRange;
  /** The cache key, which distinguishes different requests for the same range. */
  readonly name: string;
  readonly user: UpstreamUser | undefined;
  readonly minRevision: number;
  /** Sends the request to the cluster. */
  run(): Promise<Stamped<Reply>>;
}

/**
 * The largest fraction of the cache that one reply may use. Larger ones would evict too many
 * others.
 */
const replyShareMax = 1 / 8;
/** A range isn't cached if its cache key (user, start and end) is longer than this. */
const rangeNameMax = 1_000;
/** How many ranges to remember as read once. A range is watched only from its second read on. */
const readOnceMax = 10_000;

/**
 * Answers repeated serializable reads from memory. A reply is valid until a watch reports an event
 * in its range.
 */
export class ReadCache {
  readonly #bytesMax: number;
  readonly #clock: Clock;
  readonly #stream: UpstreamWatchStream;
  /** Cached ranges, keyed by user and key range, least recently used first. */
  readonly #ranges = new Map<string, CachedRange>();
  readonly #namesByWatchId = new Map<number, string>();
  readonly #readOnce = new Set<string>();
  readonly #running = new Map<string, Promise<Stamped<KeyReply>>>();
  #lastWatchId = counterStart.value;
  #bytes = 0;

  constructor({ bytesMax, watches, clock }: ReadCacheOptions) {
    this.#bytesMax = bytesMax;
    this.#clock = clock;
    this.#stream = watches.openWatchStream({
      ready: () => true,
      events: (ids, { revision }) => this.#update(ids, (range) => range.changed(revision)),
      progress: (ids, revision) => this.#update(ids, (range) => range.completed(revision)),
      ended: (id) => this.#forget(id),
    });
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** @throws RequestError (rejects) the error of the cluster. */
  async read<Reply extends KeyReply>(request: CachedRead<Reply>): Promise<Stamped<Reply>> {
    const { range, name, user, minRevision } = request;
    const rangeName = JSON.stringify([user?.name, range.key, range.rangeEnd]);
    if (rangeName.length > rangeNameMax) return request.run();
    const cached = this.#ranges.get(rangeName);
    const want = { minRevision, token: user?.token, now: this.#clock.monotonicMs() };
    const known = cached?.get(name, want);
    if (cached === undefined || known === undefined) return this.#fetch(rangeName, request);
    this.#ranges.delete(rangeName);
    this.#ranges.set(rangeName, cached);
    // The cast is safe: `name` includes the method, which determines the reply type.
    return known as Stamped<Reply>;
  }

  /**
   * Handles a cache miss. Identical concurrent reads with the same token share one upstream
   * request.
   */
  async #fetch<Reply extends KeyReply>(
    rangeName: string,
    request: CachedRead<Reply>,
  ): Promise<Stamped<Reply>> {
    const id = JSON.stringify([rangeName, request.name, request.user?.token]);
    const running = this.#running.get(id) as Promise<Stamped<Reply>> | undefined;
    if (running !== undefined) {
      const reply = await running;
      return reply.stamp.revision >= request.minRevision ? reply : request.run();
    }
    const reading = request.run();
    this.#running.set(id, reading);
    try {
      const reply = await reading;
      this.#cacheReply(rangeName, request, reply);
      return reply;
    } finally {
      this.#running.delete(id);
    }
  }

  #cacheReply(rangeName: string, request: CachedRead<KeyReply>, reply: Stamped<KeyReply>): void {
    const { name, user } = request;
    if (sizeOf(reply, name) > this.#bytesMax * replyShareMax) return;
    const cached = this.#ranges.get(rangeName);
    if (cached !== undefined) {
      this.#resize(cached, () => {
        cached.verified(user?.token, this.#clock.monotonicMs());
        cached.set(name, reply);
      });
      this.#evict(cached);
    } else if (this.#readOnce.delete(rangeName)) void this.#watch(rangeName, request);
    else {
      this.#readOnce.add(rangeName);
      const [oldest] = this.#readOnce;
      if (this.#readOnce.size > readOnceMax && oldest !== undefined) this.#readOnce.delete(oldest);
    }
  }

  async #watch(rangeName: string, { range, user }: CachedRead<KeyReply>): Promise<void> {
    const cached = new CachedRange(++this.#lastWatchId);
    const { watchId } = cached;
    this.#ranges.set(rangeName, cached);
    this.#namesByWatchId.set(watchId, rangeName);
    this.#bytes += cached.bytes;
    this.#evict(cached);
    const watch = watchMessage.of({ ranges: [range], progressNotify: true, keysOnly: true });
    try {
      await this.#stream.prepare(watch, user);
      if (this.#namesByWatchId.has(watchId))
        cached.started(this.#stream.create(watchId, watch, user) - 1);
    } catch {
      // Leave the range uncached. The reads themselves report the error, such as a missing
      // permission.
      this.#forget(watchId);
    }
  }

  #update(ids: readonly number[], update: (range: CachedRange) => void): void {
    for (const id of ids) {
      const cached = this.#ranges.get(this.#namesByWatchId.get(id) ?? '');
      if (cached !== undefined) this.#resize(cached, () => update(cached));
    }
  }

  #resize(cached: CachedRange, change: () => void): void {
    const before = cached.bytes;
    change();
    this.#bytes += cached.bytes - before;
  }

  /** Evicts the least recently used ranges and, as a last resort, the latest range's replies. */
  #evict(latest: CachedRange): void {
    for (const { watchId } of this.#ranges.values()) {
      if (this.#bytes <= this.#bytesMax) return;
      if (watchId !== latest.watchId) this.#forget(watchId);
    }
    if (this.#bytes > this.#bytesMax) this.#resize(latest, () => latest.clear());
  }

  #forget(watchId: number): void {
    const rangeName = this.#namesByWatchId.get(watchId) ?? '';
    const cached = this.#ranges.get(rangeName);
    this.#namesByWatchId.delete(watchId);
    this.#stream.cancel(watchId);
    if (cached?.watchId !== watchId) return;
    this.#bytes -= cached.bytes;
    this.#ranges.delete(rangeName);
  }

  close(): void {
    this.#stream.close();
  }
}
