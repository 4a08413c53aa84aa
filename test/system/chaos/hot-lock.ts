/** Injects faults while a contended mutex guards a counter. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Client, LockstepError, op } from '@lockstep/client';
import { type Lock, Mutex } from '@lockstep/locks';
import { Random } from '../../../server/src/core/base/random.ts';
import { until } from '../../support/processes/processes.ts';
import { startingAt } from '../faults/calls.ts';
import { longestGapMs } from '../faults/load.ts';
import type { ChaosOptions } from './chaos.ts';
import { ChaosCluster } from './chaos-cluster.ts';
import { Nemesis, type TimedScene } from './nemesis.ts';

const [clientCount, workersPerClient] = [4, 3];

class HotLock implements TimedScene {
  readonly deployment: ChaosCluster;
  readonly random: Random;
  readonly note: (what: string) => void;
  readonly violations: string[] = [];
  /** When each increment was acknowledged. */
  readonly increments: number[] = [];
  readonly clients: readonly Client[];
  readonly #working: Promise<void>[];
  #holder: Lock | undefined;
  #token = 0;
  #isOver = false;

  constructor(cluster: ChaosCluster, { seed, print }: ChaosOptions) {
    this.deployment = cluster;
    this.random = new Random(seed);
    this.note = print;
    this.clients = Array.from(
      { length: clientCount },
      (_, at) => new Client({ endpoints: startingAt(at, cluster.endpoints) }),
    );
    this.#working = this.clients.flatMap((client) =>
      Array.from({ length: workersPerClient }, () => this.#work(client)),
    );
  }

  async clientsGoOn(): Promise<void> {
    const goal = this.increments.length + 10;
    await until('the counter rises', () => this.increments.length >= goal, this.deployment);
  }

  longestPauseMs(since: number): number {
    return longestGapMs(this.increments, since);
  }

  async stop(): Promise<void> {
    this.#isOver = true;
    await Promise.all(this.clients.map((client) => client.close({ drainMs: 5_000 })));
    await Promise.all(this.#working);
  }

  async #work(client: Client): Promise<void> {
    const mutex = new Mutex(client, 'hot');
    while (!this.#isOver) {
      await mutex
        .run((lock) => this.#increment(client, lock))
        .catch((error: unknown) => {
          if (!(error instanceof LockstepError)) throw error;
          return sleep(100);
        });
    }
  }

  /**
   * Nothing but the lock protects this, and a serializable read sees only what the handoff ensures.
   */
  async #increment(client: Client, lock: Lock): Promise<void> {
    const { token } = lock;
    if (this.#holder?.remainingMs())
      this.violations.push(`${token} overlaps ${this.#holder.token}`);
    if (token <= this.#token) this.violations.push(`the token ${token} follows ${this.#token}`);
    [this.#holder, this.#token] = [lock, token];
    try {
      const counter = await client.get('counter', { serializable: true });
      await lock
        .txn()
        .do(op.put('counter', String(Number(counter?.value ?? 0) + 1)))
        .commit();
      this.increments.push(performance.now());
    } finally {
      if (this.#holder === lock) this.#holder = undefined;
    }
  }
}

/** Returns the violations. */
export async function chaosWithHotLock(options: ChaosOptions): Promise<readonly string[]> {
  const cluster = await ChaosCluster.plan(options.members, options.tools);
  await cluster.start();
  const [load, nemesis] = [new HotLock(cluster, options), new Nemesis(options)];
  try {
    await load.clientsGoOn();
    await nemesis.run(load);
    await load.clientsGoOn();
    // A key's version counts its writes, so a lost update leaves the value behind it.
    const { value, version } = await load.clients[0].get('counter');
    const faults = [...nemesis.done.values()].reduce((sum, count) => sum + count, 0);
    options.print(`${faults} faults; the counter is ${value} after ${version} writes`);
    return Number(value) === version ? load.violations : [...load.violations, 'updates were lost'];
  } finally {
    await load.stop();
    await cluster.kill();
  }
}
