import { setTimeout as sleep } from 'node:timers/promises';
import type { DriverReport, Window } from '../model.ts';
import { Samples } from '../statistics.ts';
import { nowMs } from './clock.ts';
import type { LockJob, Task } from './job.ts';
import type { LockClient } from './lock-client.ts';
import { openLockClient } from './open-lock-client.ts';

const ttlSeconds = 10;

/** Workers that acquire and release their locks repeatedly. A latency covers both operations. */
export class LockCycles implements Task {
  readonly #job: LockJob;
  readonly #fail: (reason: string) => void;
  readonly #samples = new Samples();
  #client: LockClient | undefined;
  #workers: Promise<void>[] = [];
  #cycles = 0;
  #stopping = false;

  constructor(job: LockJob, fail: (reason: string) => void) {
    this.#job = job;
    this.#fail = fail;
  }

  async connect(): Promise<void> {
    const { style, endpoint } = this.#job;
    this.#client = await openLockClient(style, { endpoint, ttl: ttlSeconds });
  }

  start(): void {
    const client = this.#client;
    if (client === undefined) throw new Error('start() needs a connection');
    this.#workers = Array.from({ length: this.#job.workers }, (_, at) =>
      this.#work(client, `bench/lock-${this.#job.isContended ? 'all' : at}`).catch(
        (error: unknown) => this.#fail(String(error)),
      ),
    );
  }

  async stop(window: Window): Promise<DriverReport> {
    this.#stopping = true;
    await Promise.all(this.#workers);
    const changes = this.#cycles * (this.#client?.changesPerCycle ?? 0);
    await this.#client?.close();
    return { ...this.#samples.within(window), answeredPuts: changes, otherWritesMax: 0 };
  }

  async #work(client: LockClient, name: string): Promise<void> {
    const { rate, taskMs } = this.#job;
    while (!this.#stopping) {
      const since = nowMs();
      const lock = await client.acquire(name);
      if (taskMs > 0) await sleep(taskMs);
      await lock.release();
      const end = nowMs();
      this.#samples.add(end, end - since);
      this.#cycles++;
      // Random, so that workers with the same rate do not always meet.
      if (rate > 0) await sleep(Math.max(0, (Math.random() * 2_000) / rate - (end - since)));
    }
  }
}
