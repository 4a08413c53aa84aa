import { type Client, type KeyValue, pause, type WatchEvent } from '@lockstep/client';
import {
  follow,
  inBackground,
  type KeySource,
  LinkedController,
  TransientMap,
  whenAborted,
} from '@lockstep/client/internal';
import { isQueueEntry } from '../queue/name.ts';
import { noDeadline } from '../queue/no-deadline.ts';
import type { QueueEntry } from '../queue/queue-entry.ts';
import {
  newestMax,
  type Queues,
  type QueuesRequest,
  readQueues,
  watchUntil,
} from '../queue/read-queues.ts';
import { PermitQueue, permitIn, permitsPrefix } from './permit-queue.ts';
import { allowsWeight, limitKey, type StoredLimit, validLimitIn } from './semaphore-limit.ts';

export interface PermitRequest {
  readonly entry: Pick<QueueEntry, 'key' | 'token'>;
  readonly weight: number;
  readonly signal: AbortSignal;
  /** Called, possibly several times, once it is known that the entry doesn't fit. */
  onBlocked(): void;
}

interface Waiter extends PermitRequest {
  resolve(limit: StoredLimit | undefined): void;
  reject(error: unknown): void;
}

/** A waiter is near the head if fewer than the limit plus this many others wait ahead of it. */
const nearMargin = 4;

/**
 * Tells a client's waiters for one semaphore when they fit, from a single watch on its queue.
 *
 * A client with only one waiter, such as the CLI, watches just a few keys until that waiter is near
 * the head. Otherwise every release would be sent to every process in a long queue.
 */
export class PermitWatch {
  static readonly #byClient = new WeakMap<Client, Map<string, PermitWatch>>();
  readonly #client: Client;
  readonly #name: string;
  readonly #prefix: string;
  readonly #waiters = new TransientMap<string, Waiter>();
  #users = 0;
  #following: AbortController | undefined;
  /**
   * The newest entry to track, by token: the only waiter's, Infinity for the whole queue, or 0
   * while not watching.
   */
  #tokenMax = 0;
  #queue = new PermitQueue();
  #limit: StoredLimit | undefined;
  /** The revision of the queue and the limit, or 0 until they are loaded. */
  #revision = 0;

  private constructor(client: Client, name: string) {
    this.#client = client;
    this.#name = name;
    this.#prefix = permitsPrefix(name);
  }

  /** Returns undefined unless the client is waiting for this semaphore. */
  static find(client: Client, name: string): PermitWatch | undefined {
    return PermitWatch.#byClient.get(client)?.get(name);
  }

  /** Each call must be followed by one call of {@link release}. */
  static open(client: Client, name: string): PermitWatch {
    const watches = PermitWatch.#byClient.get(client) ?? new Map<string, PermitWatch>();
    const watch = watches.get(name) ?? new PermitWatch(client, name);
    PermitWatch.#byClient.set(client, watches.set(name, watch));
    watch.#users++;
    return watch;
  }

  /** @param lingerMs how long to keep the watch for the next waiter, which saves it two reads. */
  release(lingerMs: number): void {
    const { clock, closing } = this.#client;
    const closeIfUnused = (): void => {
      if (--this.#users > 0) return;
      this.#following?.abort();
      PermitWatch.#byClient.get(this.#client)?.delete(this.#name);
    };
    // Always deferred, so that closing the watch doesn't delay the new holder.
    const linger = new LinkedController(closing);
    inBackground(
      () => void linger.during((end) => pause(clock, lingerMs, end)).then(closeIfUnused),
    );
  }

  /** The semaphore's limit as last seen by the watch. May be stale. */
  get limit(): StoredLimit | undefined {
    return this.#limit;
  }

  /** The token of the newest entry that has fit, or 0. */
  get front(): number {
    return this.#queue.front;
  }

  /**
   * Resolves with the limit under which the entry fits. Resolves with undefined if waiting won't
   * help: the entry is gone, or the limit is missing, invalid or below the weight.
   * @throws the signal's reason, or any error of a read or a watch.
   */
  async untilFits(request: PermitRequest): Promise<StoredLimit | undefined> {
    const { entry, signal } = request;
    signal.throwIfAborted();
    let stopListening = (): void => {};
    try {
      return await new Promise((resolve, reject) => {
        stopListening = whenAborted(signal, reject);
        const waiter = { ...request, resolve, reject };
        this.#waiters.set(entry.key, waiter);
        if (this.#tokenMax === Infinity) this.#check(entry.key);
        else void inBackground(() => this.#follow(this.#users === 1 ? waiter : undefined));
      });
    } finally {
      stopListening();
      this.#waiters.delete(entry.key);
    }
  }

  /** Replaces the current watch. @param only the client's only waiter, if it has just one. */
  async #follow(only: Waiter | undefined): Promise<void> {
    this.#following?.abort();
    this.#following = new AbortController();
    const { signal } = this.#following;
    this.#tokenMax = only?.entry.token ?? Infinity;
    this.#revision = 0;
    const source: KeySource = async () => {
      const waiters = [...this.#waiters.values()];
      const read = await (only ? this.#readWhenNear(only, signal) : this.#read({ signal }));
      signal.throwIfAborted();
      this.#load(read);
      // Treat entries newer than the store's revision as gone. Only a restore can cause that.
      for (const { entry, resolve } of waiters) if (entry.token > read.revision) resolve(undefined);
      return { ranges: [{ prefix: this.#prefix }, limitKey(this.#name)], revision: read.revision };
    };
    try {
      for await (const { events, revision } of follow(this.#client, source, { signal })) {
        if (!signal.aborted) this.#apply(events, revision);
      }
    } catch (error) {
      if (signal.aborted) return;
      this.#tokenMax = 0;
      for (const waiter of this.#waiters.values()) waiter.reject(error);
    }
  }

  #read(request: QueuesRequest): Promise<Queues> {
    const also = [limitKey(this.#name)];
    return readQueues(this.#client, [this.#prefix], { ...request, also, timeoutMs: noDeadline });
  }

  /** Waits until the waiter is near the head, then reads the queue up to its entry. */
  async #readWhenNear(waiter: Waiter, signal: AbortSignal): Promise<Queues> {
    const { key, token } = waiter.entry;
    const isWaiting = (kv: KeyValue): boolean => this.#isEntry(kv) && !permitIn(kv).isHeld;
    const isEnough = (newest: readonly KeyValue[]): boolean =>
      newest.length === newestMax && newest.every(isWaiting);
    for (;;) {
      const read = await this.#read({ signal, maxCreateRevision: token, isEnough });
      const limit = validLimitIn(read.also[0]);
      // Return early if the limit is unusable or the entry is gone. The waiter can't be admitted
      // then, so a partial queue does no harm.
      if (limit === undefined || !allowsWeight(limit.limit, waiter.weight)) return read;
      if (!read.kvs.some((kv) => kv.wireKey === key)) return read;
      const distance = Math.min(limit.limit + nearMargin, newestMax - 1);
      const ahead = read.kvs.filter((kv) => kv.wireKey !== key).slice(-distance);
      if (ahead.length < distance || !ahead.every(isWaiting)) return read;
      waiter.onBlocked();
      // Watch two of the waiters ahead. The farthest gives advance notice, and the nearest is a
      // fallback in case the farthest has died.
      const watched = [...ahead.slice(0, 1), ...ahead.slice(-1)].map((kv) => kv.key);
      const ranges = [...watched, key, limitKey(this.#name)];
      const watching = { ranges, startRevision: read.revision + 1, keysOnly: true, signal };
      await watchUntil(this.#client, watching, () => true);
    }
  }

  #load({ kvs, also: [limit], revision }: Queues): void {
    this.#queue = new PermitQueue();
    this.#setLimit(limit);
    for (const kv of kvs) if (this.#isEntry(kv)) this.#queue.set(kv.key, permitIn(kv));
    this.#advance(revision, [...this.#waiters.keys()]);
  }

  #apply(events: readonly WatchEvent[], revision: number): void {
    const changed: string[] = [];
    for (const { type, kv } of events) {
      if (kv.wireKey === limitKey(this.#name)) {
        this.#setLimit(type === 'put' ? kv : undefined);
        changed.push(...this.#waiters.keys());
      } else if (typeof kv.wireKey === 'string' && kv.createRevision <= this.#tokenMax) {
        if (type === 'put' && this.#isEntry(kv)) this.#queue.set(kv.key, permitIn(kv));
        else this.#queue.delete(kv.key);
        changed.push(kv.key);
      }
    }
    this.#advance(revision, changed);
  }

  #isEntry(kv: KeyValue): boolean {
    return isQueueEntry(kv, this.#prefix, 'semaphore');
  }

  #setLimit(kv: KeyValue | undefined): void {
    this.#limit = validLimitIn(kv);
    this.#queue.resize(this.#limit?.limit ?? 0);
  }

  #advance(revision: number, changed: readonly string[]): void {
    this.#revision = revision;
    for (const key of [...this.#queue.advance(), ...changed]) this.#check(key);
  }

  #check(key: string): void {
    const waiter = this.#waiters.get(key);
    if (waiter === undefined || this.#revision < waiter.entry.token) return;
    const limit = this.#limit;
    if (!this.#queue.has(key) || limit === undefined || !allowsWeight(limit.limit, waiter.weight))
      waiter.resolve(undefined);
    else if (this.#queue.fits(key)) waiter.resolve(limit);
    else waiter.onBlocked();
  }
}
