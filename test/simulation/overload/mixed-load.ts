/** Plays a mix of worker pools, streams and batches on one lock, in virtual time. */
import { type Client, DeadlineError, pause } from '@lockstep/client';
import type { TestCluster } from '@lockstep/server/testing';
import { Random } from '../../support/random.ts';
import { clientOf, present, type Version } from '../../support/versions.ts';
import type { LockKind } from './workloads.ts';

/** What ends a request's wait. A `cancellation` aborts at a random time within the timeout. */
export type Limit = 'none' | 'timeout' | 'timeout signal' | 'shutdown signal' | 'cancellation';

/**
 * A caller that gives each request its own signal, and aborts it when it leaves. By default, the
 * signal limits only the wait. If `task` is set, a later answer is worthless too, and the task
 * `honors` the signal, `wraps` the abort in an error of its own, or `ignores` it.
 */
export interface Caller {
  /** Infinity for a caller that stays. */
  readonly leavesAfterMs: number;
  readonly task?: 'honors' | 'wraps' | 'ignores';
}

interface Traffic {
  readonly client: number;
  readonly taskMs: number;
  readonly limit: Limit;
  readonly timeoutMs?: number;
  /** Can be combined with the limits `none` and `timeout`. */
  readonly caller?: Caller;
  /** The share of the tasks that end with an error of their own. They count as served. */
  readonly failingShare?: number;
  /** When the traffic flows. Default: throughout. */
  readonly period?: Period;
}

/** Workers that request the lock again as soon as they have released it or given up. */
interface Pool extends Traffic {
  readonly workers: number;
}

/** Groups of `size` requests, at fixed or random intervals, that don't wait for earlier ones. */
interface Stream extends Traffic {
  readonly size: number;
  readonly everyMs: number;
  readonly isRandom: boolean;
}

export type Source = Pool | Stream;

export interface Period {
  readonly fromMs: number;
  readonly untilMs: number;
}

export interface Workload {
  readonly kind: LockKind;
  readonly sources: readonly Source[];
  readonly ms: number;
  /** Tasks that start in this period take longer by `factor`. */
  readonly slowSpell?: Period & { readonly factor: number };
}

export interface Call {
  readonly source: Source;
  /** Milliseconds since the start of the workload. */
  readonly arrivedAt: number;
  waitedMs?: number;
  /** The call's position in the order of all grants. Undefined if it gave up. */
  turn?: number;
  /** Whether the task finished while its caller still wanted the answer. */
  isServed?: boolean;
}

class TaskError extends Error {}

/** Returns every call in the order of arrival, once all of them have ended. */
export function play(
  cluster: TestCluster,
  workload: Workload,
  seed: number,
  version: Version = present,
): Promise<readonly Call[]> {
  return new Player(cluster, workload, version).play(seed);
}

class Player {
  readonly #cluster: TestCluster;
  readonly #workload: Workload;
  readonly #version: Version;
  readonly #clients: readonly Client[];
  readonly #shutdown = new AbortController();
  readonly #calls: Call[] = [];
  #beganAt = 0;
  #turns = 0;

  constructor(cluster: TestCluster, workload: Workload, version: Version) {
    this.#cluster = cluster;
    this.#workload = workload;
    this.#version = version;
    const length = 1 + Math.max(...workload.sources.map(({ client }) => client));
    this.#clients = Array.from({ length }, () => clientOf(cluster, version));
  }

  async play(seed: number): Promise<readonly Call[]> {
    const cluster = this.#cluster;
    const { kind, sources } = this.#workload;
    // Open the connections and sessions, and store a semaphore's limit.
    for (const client of this.#clients) {
      const { lock } = kind.request(this.#version.locks, client, new Random(seed));
      await cluster.advanceUntil(lock.run(() => {}));
    }
    this.#beganAt = cluster.now;
    // Each source has its own random numbers, so that the outcomes of others don't change it.
    const flows = sources.map((source, at) => this.#flow(source, new Random(100 * seed + at)));
    await cluster.advanceUntil(Promise.all(flows), 100 * this.#workload.ms);
    await cluster.advanceUntil(Promise.all(this.#clients.map((client) => client.close())));
    return this.#calls;
  }

  get #now(): number {
    return this.#cluster.now - this.#beganAt;
  }

  async #flow(source: Source, random: Random): Promise<void> {
    const { clock } = this.#cluster;
    const { fromMs = 0, untilMs = this.#workload.ms } = source.period ?? {};
    const calls: Promise<void>[] = [];
    if ('workers' in source) {
      await pause(clock, fromMs);
      const work = async (): Promise<void> => {
        while (this.#now < untilMs) await this.#call(source, random);
      };
      calls.push(...Array.from({ length: source.workers }, work));
    } else {
      const gapMs = (): number =>
        source.everyMs * (source.isRandom ? -Math.log(1 - random.below(1e6) / 1e6) : 1);
      for (let at = source.isRandom ? fromMs + gapMs() : fromMs; at < untilMs; at += gapMs()) {
        if (Math.floor(at) > this.#now) await pause(clock, Math.floor(at) - this.#now);
        calls.push(...Array.from({ length: source.size }, () => this.#call(source, random)));
      }
    }
    await Promise.all(calls);
  }

  async #call(source: Source, random: Random): Promise<void> {
    const { clock } = this.#cluster;
    const { kind, slowSpell } = this.#workload;
    const { lock } = kind.request(this.#version.locks, this.#clients[source.client], random);
    const call: Call = { source, arrivedAt: this.#now };
    this.#calls.push(call);
    const { caller, failingShare } = source;
    const signal = caller && this.#abortedAfter(caller.leavesAfterMs);
    const fails = failingShare !== undefined && random.below(1_000) < 1_000 * failingShare;
    const task = async (): Promise<void> => {
      const now = this.#now;
      Object.assign(call, { waitedMs: now - call.arrivedAt, turn: this.#turns++ });
      const isSlow = slowSpell !== undefined && now >= slowSpell.fromMs && now < slowSpell.untilMs;
      const stop = caller?.task === 'honors' || caller?.task === 'wraps' ? signal : undefined;
      await pause(clock, source.taskMs * (isSlow ? slowSpell.factor : 1), stop);
      if (stop?.aborted)
        throw caller.task === 'wraps' ? new TaskError('the query was canceled') : stop.reason;
      call.isServed = caller?.task === undefined || !signal.aborted;
      if (fails) throw new TaskError('the document is invalid');
    };
    try {
      await lock.run(task, { signal, ...this.#optionsOf(source, random) });
    } catch (error) {
      if (!(error instanceof TaskError) && (error as Error).name !== 'DeadlineError') throw error;
    }
  }

  #abortedAfter(ms: number): AbortSignal {
    const caller = new AbortController();
    if (ms < Infinity)
      this.#cluster.clock.after(ms, () => caller.abort(new DeadlineError('gave up')));
    return caller.signal;
  }

  #optionsOf({ limit, timeoutMs }: Source, random: Random) {
    switch (limit) {
      case 'none':
        return {};
      case 'timeout':
        return { timeoutMs };
      case 'timeout signal':
        return { signal: this.#abortedAfter(timeoutMs) };
      case 'shutdown signal':
        return { signal: this.#shutdown.signal };
      case 'cancellation':
        return { signal: this.#abortedAfter(random.below(timeoutMs)) };
    }
  }
}
