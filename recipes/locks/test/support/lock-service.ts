import assert from 'node:assert/strict';
import type { Client, Session } from '@lockstep/client';
import type { Lock, Lockable } from '@lockstep/locks';
import { createTestCluster, type TestCluster } from '@lockstep/server/testing';
import type { Ends } from '../../../../test/support/contests/contest.ts';
import { drainMs, type Replica, Replicas } from '../../../../test/support/contests/replicas.ts';
import { Random } from '../../../../test/support/random.ts';
import { present, type Version } from '../../../../test/support/versions.ts';
import { type Flow, LockMonitor } from './lock-monitor.ts';

const ttlSeconds = 5;
const mutexes = ['account', 'cart', 'invoice', 'order'];
/** Careful flows acquire locks in this order, so they never wait for each other. */
const names = [...mutexes, 'prices', 'uploads'];
const readers = 100;
const rooms = { account: 1, cart: 1, invoice: 1, order: 1, prices: readers, uploads: 2 };
const workersPerPool = 2;
/** A service refuses requests when it has so many. */
const flowsMax = 10;
const workMsMax = 15_000;
/** A holder works in two stretches, and a closing client may wait out its drain period. */
const stallMsMax = 2 * workMsMax + drainMs;

export interface LockServiceCounts {
  readonly finished: number;
  readonly deadlocks: number;
}

export interface LockServiceSize {
  /** The number of events. */
  readonly steps?: number;
  readonly versions?: readonly Version[];
}

/** Tasks that holders of locks have queued, and the workers that take them. */
interface Pool {
  readonly tasks: (() => Promise<void>)[];
  workers: number;
}

/**
 * A service whose requests hold locks. They await some of their work, start some without awaiting
 * it, and queue some for a pool, all of which takes other locks or the same.
 */
class LockService {
  readonly cluster: TestCluster;
  readonly random: Random;
  readonly replicas: Replicas;
  readonly monitor: LockMonitor;
  finished = 0;
  #isOpen = true;
  /** Whether some requests take locks in arbitrary order, which is a bug in the service. */
  readonly #isCareless: boolean;
  readonly #pools = new Map<Replica, Pool>();

  constructor(cluster: TestCluster, seed: number, versions: readonly Version[]) {
    this.cluster = cluster;
    const random = new Random(seed);
    this.random = random;
    this.#isCareless = random.oneIn(2);
    this.replicas = new Replicas({
      cluster,
      random,
      versions,
      start: (replica) => {
        this.monitor.watch(replica);
        this.#pools.set(replica, { tasks: [], workers: 0 });
        this.#serve(replica).catch((error) => this.monitor.violations.push(String(error)));
      },
      closed: (replica) => this.monitor.closed(replica),
      finish: async (replica) => {
        // Some services only close their client.
        if (random.oneIn(2)) return;
        const isBusy = (): boolean =>
          this.monitor.of(replica).some(({ what }) => what === 'request');
        while (isBusy()) await replica.process.pause(100);
      },
    });
    this.monitor = new LockMonitor(this.replicas, rooms);
    this.replicas.begin();
  }

  /** Accepts requests until another replica replaces this one. */
  async #serve(replica: Replica): Promise<void> {
    const { process } = replica;
    const { Session } = process.version.client;
    const open = async (): Promise<Session | undefined> => {
      try {
        return await Session.open(process.client, { ttl: ttlSeconds });
      } catch {
        // The store cannot be reached.
        if (replica.isStopping) return undefined;
        await process.pause(1_000);
        return open();
      }
    };
    // Without a session, the locks of a client share one.
    const isShared = this.random.oneIn(2);
    const session = isShared ? undefined : await open();
    while (this.#isOpen && !replica.isStopping) {
      await process.pause(this.random.below(6_000));
      if (this.monitor.of(replica).length >= flowsMax) continue;
      this.#start(replica, 'request', session ?? process.client);
    }
  }

  /** Starts a flow without awaiting it. */
  #start(replica: Replica, what: Flow['what'], source: Session | Client): void {
    this.#perform(replica, what, source).catch((error) =>
      this.monitor.violations.push(`${what}: ${String(error)}`),
    );
  }

  async #perform(replica: Replica, what: Flow['what'], source: Session | Client): Promise<void> {
    const flow = this.monitor.begin(replica, what);
    try {
      await this.#visit(flow, source, this.#plan(what));
      this.finished++;
    } catch (error) {
      if (error instanceof assert.AssertionError) throw error;
    } finally {
      this.monitor.flows.delete(flow);
    }
  }

  /** Returns the locks that a flow takes, one inside the other. */
  #plan(what: Flow['what']): readonly string[] {
    const { random } = this;
    if (this.#isCareless && what === 'request' && random.oneIn(8)) {
      return [random.pick(mutexes), random.pick(mutexes)];
    }
    const count = what === 'request' ? 1 + random.below(3) : 1;
    const chosen = new Set(Array.from({ length: count }, () => random.pick(names)));
    return names.filter((name) => chosen.has(name));
  }

  /** Runs under the first lock, and there under the others. */
  async #visit(flow: Flow, source: Session | Client, plan: readonly string[]): Promise<void> {
    const [name, ...others] = plan;
    if (name === undefined) return;
    const { process } = flow.replica;
    const [lockable, weight] = this.#lockOf(process.version, source, name);
    this.monitor.wait(flow, name);
    // Only deadlocks of `run` are found.
    const run = !this.#isCareless && this.random.oneIn(3) ? runByHand : runOf;
    try {
      await run(lockable, async (lock) => {
        const leave = this.monitor.enter(flow, name, lock, weight);
        try {
          await process.pause(this.#workMs());
          this.#startMore(flow, source);
          await this.#visit(flow, source, others);
          await process.pause(this.#workMs());
          await lock
            .txn()
            .do(process.version.client.op.put(`log/${name}`, flow.what))
            .commit();
        } catch (error) {
          this.monitor.checkError(flow, name, error);
          throw error;
        } finally {
          leave();
        }
      });
    } catch (error) {
      this.monitor.checkError(flow, name, error);
      throw error;
    } finally {
      flow.waits = undefined;
    }
  }

  #lockOf(
    { locks }: Version,
    source: Session | Client,
    name: string,
  ): readonly [Lockable, weight: number] {
    if (name === 'uploads') return [new locks.Semaphore(source, name, { limit: rooms[name] }), 1];
    if (name !== 'prices') return [new locks.Mutex(source, name), 1];
    const { read, write } = new locks.RwLock(source, name);
    return this.random.oneIn(3) ? [write, readers] : [read, 1];
  }

  /** Most work is short, and some takes longer than the checks for deadlocks. */
  #workMs(): number {
    return this.random.oneIn(8) ? this.random.below(workMsMax) : this.random.below(400);
  }

  /** Starts work that this flow does not await. */
  #startMore({ replica }: Flow, source: Session | Client): void {
    const { random } = this;
    if (random.oneIn(4)) this.#start(replica, 'background work', source);
    const pool = this.#pools.get(replica);
    if (pool === undefined || !random.oneIn(4)) return;
    pool.tasks.push(() => this.#perform(replica, 'task of a pool', source));
    // The first holder that queues a task starts the worker, which then takes those of others too.
    if (pool.workers >= workersPerPool) return;
    this.#take(pool).catch((error) => this.monitor.violations.push(`a pool: ${String(error)}`));
  }

  async #take(pool: Pool): Promise<void> {
    pool.workers++;
    for (let task = pool.tasks.shift(); task !== undefined; task = pool.tasks.shift()) await task();
    pool.workers--;
  }

  /**
   * Stops accepting requests and waits for the backlog. A lock convoy can take minutes to clear,
   * so the check is for progress rather than total time.
   */
  async drain(): Promise<void> {
    const { cluster, monitor, replicas } = this;
    this.#isOpen = false;
    const pending = (): Flow[] =>
      [...monitor.flows].filter(({ replica }) => !replica.process.isKilled);
    const isDone = (): boolean => pending().length === 0 && replicas.isQuiet;
    try {
      while (!isDone()) {
        const before = monitor.transitions;
        await cluster.advanceUntil(() => isDone() || monitor.transitions > before, stallMsMax);
      }
    } catch (cause) {
      const stuck = pending().map(
        ({ what, holds, waits }) => `${what} [${holds}] for ${waits?.lock}`,
      );
      throw new Error(`no progress for ${stallMsMax} ms; waiting: ${stuck.join(', ')}`, { cause });
    }
  }

  verify(): void {
    const found = [
      ...this.monitor.violations,
      ...this.monitor.costly(),
      ...this.replicas.violations,
    ];
    assert.ok(found.length === 0, found.join('\n'));
  }
}

type Work = (lock: Lock) => Promise<void>;

function runOf(lockable: Lockable, work: Work): Promise<void> {
  return lockable.run(work);
}

async function runByHand(lockable: Lockable, work: Work): Promise<void> {
  await using lock = await lockable.acquire();
  await work(lock);
}

/**
 * Runs a service whose requests hold locks on three replicas that are suspended, killed and
 * replaced. Checks that locks exclude, that each error is true, and that every wait ends and takes
 * few calls, see {@link LockMonitor}.
 */
export async function contendInService(
  ends: Ends,
  seed: number,
  { steps = 5, versions = [present] }: LockServiceSize = {},
): Promise<LockServiceCounts> {
  const cluster = await createTestCluster({ members: 1, seed, networkDelayMs: 2 });
  ends.after(() => cluster.close());
  // Other keys below the name of a lock.
  const put = (at: number) => present.client.op.put(`account/${at}`, 'data');
  await cluster.advanceUntil(
    cluster.client().txn({ success: Array.from({ length: 100 }, (_, at) => put(at)) }),
  );
  const service = new LockService(cluster, seed, versions);
  const { monitor, replicas } = service;
  for (let step = 0; step < steps; step++) {
    await cluster.advance(service.random.below(15_000));
    await replicas.happen();
    await cluster.advance(service.random.below(15_000));
    service.verify();
  }
  await replicas.recoverFromFaults();
  await service.drain();
  service.verify();
  return { finished: service.finished, deadlocks: monitor.deadlocks };
}
