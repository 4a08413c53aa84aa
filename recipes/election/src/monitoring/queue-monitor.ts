import type { Client, WatchSelector } from '@lockstep/client';
import { follow, type KeySource, LinkedController } from '@lockstep/client/internal';
import { type FoundQueue, LockQueues } from '@lockstep/locks/internal';
import { isJobName } from '../jobs/job-list.ts';
import { jobExists, jobsNamed } from '../jobs/job-status.ts';
import { type Observation, type ObservedQueue, stallOf } from './attention.ts';
import { FailingLeaders } from './failing-leaders.ts';
import { affectsOneQueue, readQueueState } from './queue-state.ts';

const concurrency = 50;
const retryMs = 1_000;

export interface QueueMonitorOptions {
  readonly signal: AbortSignal;
  /** The wall clock, in Unix milliseconds. */
  readonly now: () => number;
  /** Called when there is something new for `refresh` to read or report. */
  readonly changed?: (() => void) | undefined;
}

type Discovery =
  | { readonly phase: 'scanning' }
  | { readonly phase: 'failed'; readonly error: unknown }
  | { readonly phase: 'watching'; readonly queues: LockQueues };

/**
 * Tracks every job, election and lock. It scans the keys once and then watches them, both without
 * values, so a refresh reads only what has changed.
 */
export class QueueMonitor {
  readonly failingLeaders = new FailingLeaders();
  readonly #client: Client;
  readonly #options: QueueMonitorOptions;
  #following: { readonly ranges: string; readonly stop: LinkedController } | undefined;
  #discovery: Discovery = { phase: 'scanning' };
  /** The names whose keys have changed since they were read. */
  readonly #stale = new Set<string>();
  readonly #observed = new Map<string, readonly Observation[]>();
  #sorted: readonly Observation[] | undefined;

  constructor(client: Client, options: QueueMonitorOptions) {
    this.#client = client;
    this.#options = options;
  }

  /** Starts to follow these key ranges, or starts over if they differ from the previous ones. */
  follow(ranges: readonly WatchSelector[]): void {
    const text = JSON.stringify(ranges);
    if (text === this.#following?.ranges) return;
    this.#following?.stop.abort();
    const stop = new LinkedController(this.#options.signal);
    this.#following = { ranges: text, stop };
    this.#discovery = { phase: 'scanning' };
    this.#watch(ranges, stop.signal).catch(() => {}); // Rejects once it is stopped.
  }

  /**
   * Reads what has changed. Calls must not overlap.
   * @param wanted the names of locks to read even if they are uncontended.
   * @returns everything, sorted by name; undefined while the keys are being scanned.
   * @throws any error that keeps the result from being complete.
   */
  async refresh(
    wanted: ReadonlySet<string> = new Set(),
  ): Promise<readonly Observation[] | undefined> {
    const discovery = this.#discovery;
    if (discovery.phase === 'scanning') return undefined;
    if (discovery.phase === 'failed') throw discovery.error;
    for (const name of wanted)
      if (this.#observed.get(name)?.some(({ type }) => type === 'uncontended'))
        this.#stale.add(name);
    const names = [...this.#stale];
    for (let at = 0; at < names.length; at += concurrency) {
      const reads = names
        .slice(at, at + concurrency)
        .map((name) => this.#update(name, discovery.queues, wanted.has(name)));
      const failure = (await Promise.allSettled(reads)).find((one) => one.status === 'rejected');
      if (failure !== undefined) throw failure.reason;
    }
    this.#sorted ??= [...this.#observed.keys()]
      .sort()
      .flatMap((name) => this.#observed.get(name) ?? []);
    return this.#sorted;
  }

  async #watch(ranges: readonly WatchSelector[], signal: AbortSignal): Promise<void> {
    const { changed, now } = this.#options;
    let queues = new LockQueues();
    const scan: KeySource = async () => {
      if (this.#discovery.phase === 'watching') this.#discovery = { phase: 'scanning' };
      queues = new LockQueues();
      let revision = 0;
      for (const range of ranges) {
        const keys = this.#client.scan(range, { keysOnly: true, revision, signal });
        for await (const chunk of keys.chunks()) for (const kv of chunk) queues.add(kv);
        revision = keys.revision ?? revision;
      }
      signal.throwIfAborted();
      for (const name of [...this.#observed.keys(), ...queues.names()]) this.#stale.add(name);
      this.#discovery = { phase: 'watching', queues };
      return { ranges, revision };
    };
    const retryAfter = (error: unknown): number => {
      this.#discovery = { phase: 'failed', error };
      changed?.();
      return retryMs;
    };
    const options = { signal, keysOnly: true, retryAfter };
    for await (const { events, isFirst } of follow(this.#client, scan, options)) {
      for (const event of events) this.failingLeaders.apply(event, now());
      const names = events.flatMap((event) => queues.apply(event) ?? []);
      for (const name of names) {
        // Forget a lock that came and went between two refreshes, or the set would grow forever
        // while nobody calls `refresh`.
        if (queues.has(name) || this.#observed.has(name)) this.#stale.add(name);
        else this.#stale.delete(name);
      }
      if (isFirst || names.length > 0) changed?.();
    }
  }

  async #update(name: string, queues: LockQueues, isWanted: boolean): Promise<void> {
    this.#stale.delete(name);
    // Register the name before the read, so that a deletion in the meantime marks it as stale.
    if (!this.#observed.has(name)) this.#observed.set(name, []);
    try {
      const reads = queues.named(name).map((queue) => this.#observe(queue, isWanted));
      const found = (await Promise.all(reads)).flat();
      if (found.length === 0) this.#observed.delete(name);
      else this.#observed.set(name, found);
      this.#sorted = undefined;
    } catch (error) {
      this.#stale.add(name);
      throw error;
    }
  }

  async #observe(queue: FoundQueue, isWanted: boolean): Promise<readonly Observation[]> {
    const { name, kind, clients } = queue;
    try {
      if (kind === 'job') {
        // Other programs may use keys that look like a job's.
        const jobs = isJobName(name) ? await jobsNamed(this.#client, name) : [];
        return jobs.filter(jobExists).map((job) => ({ type: 'job', job, ...queue }));
      }
      const before = this.#observed
        .get(name)
        ?.find((one): one is ObservedQueue => one.type === 'queue' && one.kind === kind);
      // A semaphore's only client may be waiting, and an election's may not be leading.
      const isHeld = clients === 1 && kind !== 'semaphore' && kind !== 'election';
      if (isHeld && !isWanted && !queue.hasBlockedClient && before?.stall === undefined)
        return [{ type: 'uncontended', ...queue }];
      const state = await readQueueState(this.#client, queue);
      if (state.holders.length + state.waiting.length === 0) return [];
      const stall = stallOf(queue, state, before, this.#options.now());
      return [{ type: 'queue', state, stall, ...queue }];
    } catch (error) {
      if (!affectsOneQueue(error)) throw error;
      return [{ type: 'unreadable', error, ...queue }];
    }
  }
}
