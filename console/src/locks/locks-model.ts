import type { Client, LeaseInfo } from '@lockstep/client';
import { follow, type KeySource, pause, systemClock } from '@lockstep/client/internal';
import { emptyBytes, type LeaseId } from '@lockstep/client/internal/protocol';
import { LockQueues } from '@lockstep/locks/internal/lock-queues';
import type { QueueId } from '@lockstep/locks/internal/name';
import { selectorOf } from '../keys/key-range.ts';
import type { CurrentUser } from '../login/current-user.ts';
import { failureText } from '../page/format.ts';
import { type LockState, lockStateOf, recipes } from './lock-state.ts';

/** Maximum number of locks to read. Other locks are only counted. */
export const locksShown = 100;
const retryMs = 1_000;
/** Minimum pause between two reads, so that a busy lock does not keep the page busy. */
const pauseMs = 200;
/**
 * The minimum time between reads while no view shows the locks, and only the header's problem count
 * needs them.
 */
const hiddenPauseMs = 10_000;

export interface ShownLock extends QueueId {
  /** The lock's holders and waiters. Undefined before the first read and after a failed one. */
  readonly state: LockState | undefined;
  readonly fault: string | undefined;
}

export interface LeaseEnd {
  readonly grantedSeconds: number;
  /** When the lease expires, as a `performance.now()` timestamp. */
  readonly endsAt: number;
}

export interface LocksModelOptions {
  readonly client: Client;
  readonly user: CurrentUser;
  readonly changed: () => void;
  /** Returns whether the locks are on screen. If not, changed locks are reread less often. */
  readonly isVisible: () => boolean;
}

/**
 * Tracks all locks, semaphores, elections and jobs. Starts watching their keys when it is first
 * opened.
 */
export class LocksModel {
  readonly #client: Client;
  readonly #user: CurrentUser;
  readonly #changed: () => void;
  readonly #isVisible: () => boolean;
  readonly #closing = new AbortController();
  #isFollowing = false;
  #chosen: string | undefined;
  #queues: LockQueues | undefined;
  #locks: ReadonlyMap<string, ShownLock> | undefined;
  #readAt = Number.NEGATIVE_INFINITY;
  #leases: ReadonlyMap<LeaseId, LeaseEnd> = new Map();
  #fault: string | undefined;
  /** The names of the locks that have changed since they were read. */
  readonly #stale = new Set<string>();
  #needsRead = false;
  #isReading = false;

  constructor({ client, user, changed, isVisible }: LocksModelOptions) {
    this.#client = client;
    this.#user = user;
    this.#changed = changed;
    this.#isVisible = isVisible;
  }

  /**
   * The locks, semaphores and elections, sorted by name. Undefined until all keys have been read.
   */
  get locks(): readonly ShownLock[] | undefined {
    return this.#locks && this.#all.filter(({ kind }) => kind !== 'job');
  }

  /**
   * Like {@link locks}, but for jobs. Excludes unrelated keys that merely look like job records.
   */
  get jobs(): readonly ShownLock[] | undefined {
    const exists = ({ kind, state }: ShownLock): boolean =>
      kind === 'job' && (state?.job === undefined || recipes.now?.jobExists(state.job) === true);
    return this.#locks && this.#all.filter(exists);
  }

  get #all(): readonly ShownLock[] {
    return [...(this.#locks?.values() ?? [])];
  }

  get jobTotal(): number {
    return this.#queues?.jobCount ?? 0;
  }

  get total(): number {
    return this.#queues?.count ?? 0;
  }

  get fault(): string | undefined {
    return this.#fault;
  }

  leaseOf(id: LeaseId): LeaseEnd | undefined {
    return this.#leases.get(id);
  }

  /**
   * Starts the watch on the first call.
   * @param chosen a lock to read even if it is beyond the `locksShown` limit.
   */
  open(chosen: string | undefined): void {
    this.#needsRead ||= chosen !== this.#chosen;
    this.#chosen = chosen;
    if (this.#needsRead) this.#read();
    if (this.#isFollowing) return;
    this.#isFollowing = true;
    this.#run(this.#closing.signal).catch(() => {});
  }

  close(): void {
    this.#closing.abort();
  }

  /**
   * Reads the remaining times of the holders' leases, and locks that have changed or whose read has
   * failed. Never rejects.
   */
  async refresh(): Promise<void> {
    this.#markStale(({ fault }) => fault !== undefined);
    if (this.#needsRead) this.#read();
    if (this.#isVisible()) await this.#readLeases();
  }

  #markStale(isStale: (lock: ShownLock) => boolean): void {
    for (const lock of this.#all) {
      if (!isStale(lock)) continue;
      this.#stale.add(lock.name);
      this.#needsRead = true;
    }
  }

  async #readLeases(): Promise<void> {
    const ids = [...this.#holdersLeases].slice(0, locksShown);
    const found = await Promise.allSettled(ids.map((id) => this.#client.leases.timeToLive(id)));
    this.#leases = new Map(
      found.flatMap((one) =>
        one.status === 'fulfilled' && one.value !== undefined ? [endOf(one.value)] : [],
      ),
    );
    this.#changed();
  }

  get #holdersLeases(): ReadonlySet<LeaseId> {
    const holders = (this.locks ?? []).flatMap(({ state }) => state?.holders ?? []);
    return new Set(holders.map(({ lease }) => lease));
  }

  async #run(signal: AbortSignal): Promise<void> {
    const retryAfter = (error: unknown): number => {
      this.#fault = failureText(error, 'read lock keys');
      this.#changed();
      return retryMs;
    };
    const options = { signal, keysOnly: true, retryAfter };
    for await (const { events } of follow(this.#client, () => this.#readKeys(signal), options)) {
      for (const event of events) {
        const name = this.#queues?.apply(event);
        if (name === undefined) continue;
        this.#stale.add(name);
        this.#needsRead = true;
      }
      if (this.#needsRead) this.#read();
    }
  }

  /** Scans all keys that the user may read to find the queues of locks, elections and jobs. */
  async #readKeys(signal: AbortSignal): ReturnType<KeySource> {
    await this.#user.refresh();
    const ranges = this.#user.rangesIn(emptyBytes).map(selectorOf);
    const queues = new LockQueues();
    let revision = 0;
    for (const range of ranges) {
      const scan = this.#client.scan(range, { keysOnly: true, revision, signal });
      for await (const chunk of scan.chunks()) for (const kv of chunk) queues.add(kv);
      revision = scan.revision ?? revision;
    }
    this.#queues = queues;
    this.#fault = undefined;
    this.#markStale(() => true);
    this.#needsRead = true;
    return { ranges, revision };
  }

  #read(): void {
    if (this.#isReading || this.#queues === undefined) return;
    if (!this.#isVisible() && performance.now() < this.#readAt + hiddenPauseMs) return;
    this.#readAt = performance.now();
    this.#isReading = true;
    this.#readChanged()
      .catch(() => {})
      .finally(() => {
        this.#isReading = false;
        if (this.#needsRead) this.#read();
      });
  }

  /** Reads the new and the changed locks. */
  async #readChanged(): Promise<void> {
    const stale = new Set(this.#stale);
    this.#stale.clear();
    this.#needsRead = false;
    const locks = await Promise.all(
      (this.#queues?.list(locksShown, this.#chosen) ?? []).map(async (queue) => {
        const id = JSON.stringify([queue.name, queue.kind]);
        const known = this.#locks?.get(id);
        const isKnown = known !== undefined && !stale.has(queue.name);
        return [id, isKnown ? known : await this.#readLock(queue)] as const;
      }),
    );
    this.#locks = new Map(locks);
    this.#changed();
    if ([...this.#holdersLeases].some((id) => !this.#leases.has(id))) await this.#readLeases();
    await pause(systemClock, pauseMs, this.#closing.signal);
  }

  async #readLock(queue: QueueId): Promise<ShownLock> {
    try {
      const state = await lockStateOf(this.#client, queue);
      return { ...queue, state, fault: undefined };
    } catch (error) {
      return { ...queue, state: undefined, fault: failureText(error, 'read all of its keys') };
    }
  }
}

function endOf({ id, ttl, grantedTtl }: LeaseInfo): readonly [LeaseId, LeaseEnd] {
  return [id, { grantedSeconds: grantedTtl, endsAt: performance.now() + ttl * 1000 }];
}
