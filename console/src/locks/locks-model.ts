import type { Client, LeaseInfo } from '@lockstep/client';
import { pause, systemClock } from '@lockstep/client/internal';
import { emptyBytes, type LeaseId } from '@lockstep/client/internal/protocol';
import type { Observation, Problem, QueueMonitor } from '@lockstep/election/internal';
import { selectorOf } from '../keys/key-range.ts';
import type { CurrentUser } from '../login/current-user.ts';
import { failureText } from '../page/failure-text.ts';
import type { Query } from '../page/listing.ts';
import { type LockListing, listingOf } from './lock-search.ts';
import { recipes } from './lock-state.ts';

/** Minimum pause between two reads, so that a busy lock does not keep the page busy. */
const pauseMs = 200;
/**
 * The minimum time between reads while no view shows the locks, and only the header's problem count
 * needs them.
 */
const hiddenPauseMs = 10_000;
/** Maximum number of holders whose remaining lease time is read. */
const leasesMax = 100;

export interface LeaseEnd {
  readonly grantedSeconds: number;
  /** When the lease expires, as a `performance.now()` timestamp. */
  readonly endsAt: number;
}

export interface LocksModelOptions {
  readonly client: Client;
  readonly user: CurrentUser;
  readonly changed: () => void;
  /** Returns the members' time in Unix milliseconds. */
  readonly now: () => number;
  /** Returns whether the locks are on screen. If not, changed locks are reread less often. */
  readonly isVisible: () => boolean;
  /** Returns what the Locks page asks for, while it is open. */
  readonly query: () => Query | undefined;
}

/** All locks, elections and jobs, with their problems as of one second. */
export interface Checked {
  readonly locks: readonly Observation[];
  readonly jobs: readonly Observation[];
  /** Has only those that need attention. */
  readonly problems: ReadonlyMap<Observation, readonly Problem[]>;
}

/** Tracks all locks, semaphores, elections and jobs from the time it is first opened. */
export class LocksModel {
  readonly #options: LocksModelOptions;
  readonly #closing = new AbortController();
  #isOpen = false;
  #monitor: QueueMonitor | undefined;
  #all: readonly Observation[] | undefined;
  #checked: (Checked & { readonly second: number }) | undefined;
  #readAt = Number.NEGATIVE_INFINITY;
  #leases: ReadonlyMap<LeaseId, LeaseEnd> = new Map();
  #fault: string | undefined;
  #needsRead = false;
  #isReading = false;

  constructor(options: LocksModelOptions) {
    this.#options = options;
  }

  /** Undefined until all keys have been read, and while they can't be. */
  get checked(): Checked | undefined {
    const [all, now] = [this.#all, this.#options.now()];
    if (all === undefined) return undefined;
    const second = Math.floor(now / 1000);
    if (this.#checked?.second === second) return this.#checked;
    const problems = new Map<Observation, readonly Problem[]>();
    const problemsOf = recipes.now?.problemsOf;
    for (const one of all) {
      const found = problemsOf?.(one, now);
      if (found?.length) problems.set(one, found);
    }
    const { jobs = [], locks = [] } = Object.groupBy(all, ({ kind }) =>
      kind === 'job' ? 'jobs' : 'locks',
    );
    this.#checked = { jobs, locks, problems, second };
    return this.#checked;
  }

  /** Why the locks and jobs are unknown, or may be out of date. */
  get fault(): string | undefined {
    return this.#fault;
  }

  leaseOf(id: LeaseId): LeaseEnd | undefined {
    return this.#leases.get(id);
  }

  list(which: 'locks' | 'jobs', query: Query): LockListing | undefined {
    const { checked } = this;
    return checked && listingOf(checked[which], checked.problems, query);
  }

  /** Starts tracking on the first call, and reads the locks that the page now lists. */
  open(): void {
    if (this.#isOpen) {
      this.#read();
      return;
    }
    this.#isOpen = true;
    this.#start().catch((error: unknown) => {
      this.#fault = failureText(error);
      this.#options.changed();
    });
  }

  close(): void {
    this.#closing.abort();
  }

  /**
   * Follows changes to the user's permissions, retries failed reads, and reads the remaining times
   * of the holders' leases. Never rejects.
   */
  async refresh(): Promise<void> {
    this.#follow();
    this.#read();
    if (this.#options.isVisible()) await this.#readLeases();
  }

  async #start(): Promise<void> {
    const { client, user, now } = this.#options;
    const [{ QueueMonitor }] = await Promise.all([recipes.load(), user.refresh()]);
    const changed = (): void => this.#read();
    this.#monitor = new QueueMonitor(client, { signal: this.#closing.signal, now, changed });
    this.#follow();
  }

  #follow(): void {
    this.#monitor?.follow(this.#options.user.rangesIn(emptyBytes).map(selectorOf));
  }

  #read(): void {
    this.#needsRead = true;
    if (this.#isReading || this.#monitor === undefined || this.#closing.signal.aborted) return;
    const isDue = this.#all === undefined || performance.now() >= this.#readAt + hiddenPauseMs;
    if (!this.#options.isVisible() && !isDue) return;
    this.#readAt = performance.now();
    this.#needsRead = false;
    this.#isReading = true;
    void this.#readChanged(this.#monitor).finally(() => {
      this.#isReading = false;
      if (this.#needsRead) this.#read();
    });
  }

  async #readChanged(monitor: QueueMonitor): Promise<void> {
    const { user, changed } = this.#options;
    const before = this.#all;
    try {
      this.#all = await monitor.refresh(new Set(this.#listedLocks.map(({ name }) => name)));
      this.#fault = undefined;
    } catch (error) {
      const mayRead = user.mayReadSome(emptyBytes);
      if (!mayRead) this.#all = undefined;
      this.#fault = mayRead
        ? failureText(error, 'read lock keys')
        : 'You are not allowed to read any locks or jobs, because none of your roles can read a key.';
    }
    if (this.#all !== before) this.#checked = undefined;
    changed();
    const readMs = performance.now() - this.#readAt;
    // Read the holders of newly listed locks too.
    this.#needsRead ||= this.#listedLocks.some(({ type }) => type === 'uncontended');
    if ([...this.#holdersLeases].some((id) => !this.#leases.has(id))) await this.#readLeases();
    // In a busy store, rest for as long as the read took, which bounds the load on the member.
    await pause(systemClock, Math.max(pauseMs, before ? readMs : 0), this.#closing.signal);
  }

  get #listedLocks(): readonly Observation[] {
    const query = this.#options.query();
    return (query && this.list('locks', query)?.rows) ?? [];
  }

  async #readLeases(): Promise<void> {
    const { client, changed } = this.#options;
    const ids = [...this.#holdersLeases];
    const found = await Promise.allSettled(ids.map((id) => client.leases.timeToLive(id)));
    this.#leases = new Map(
      found.flatMap((one) =>
        one.status === 'fulfilled' && one.value !== undefined ? [endOf(one.value)] : [],
      ),
    );
    changed();
  }

  get #holdersLeases(): ReadonlySet<LeaseId> {
    const holders = this.#listedLocks.flatMap((one) =>
      one.type === 'queue' ? one.state.holders : [],
    );
    return new Set([...new Set(holders.map(({ lease }) => lease))].slice(0, leasesMax));
  }
}

function endOf({ id, ttl, grantedTtl }: LeaseInfo): readonly [LeaseId, LeaseEnd] {
  return [id, { grantedSeconds: grantedTtl, endsAt: performance.now() + ttl * 1000 }];
}
