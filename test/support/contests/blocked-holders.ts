/**
 * Processes that block their event loops, or ignore their signals while the whole store restarts.
 * Unlike the other contests, this one checks the work itself, not what the holders believe.
 */
import assert from 'node:assert/strict';
import { pause } from '@lockstep/client';
import type { Lock } from '@lockstep/locks';
import { createTestCluster, type TestCluster } from '@lockstep/server/testing';
import { Random } from '../../../server/src/core/base/random.ts';
import { present, type Version, versionAt } from '../versions.ts';
import type { Ends } from './contest.ts';
import { NodeProcess } from './node-process.ts';

type Task = (lock: Lock) => Promise<void>;

interface Resource {
  run(task: Task): Promise<unknown>;
  acquire(): Promise<Lock>;
}

type Kind = (process: NodeProcess, name: string) => Resource;

const kinds: Readonly<Record<'locks' | 'leaders', readonly Kind[]>> = {
  locks: [
    ({ version, client }, name) => new version.locks.Mutex(client, name),
    ({ version, client }, name) => new version.locks.RwLock(client, name).write,
    ({ version, client }, name) => new version.locks.Semaphore(client, name, { limit: 1 }),
  ],
  leaders: [
    ({ version, client }, name) => {
      const election = new version.election.Election(client, name);
      const run = (task: Task): Promise<void> => {
        const once = new AbortController();
        const lead: Task = (term) => task(term).finally(() => once.abort());
        return election.run(lead, { signal: once.signal, onError() {} });
      };
      return { run, acquire: () => election.campaign() };
    },
  ],
};

const members = ['a', 'b', 'c'];
/** Each process works on both. Their locks share its session. */
const names = ['blocking', 'waiting'];
/** One block and one task together stay within the six TTLs for which a lost lock is renewed. */
const [blockMsMax, taskMsMax] = [30_000, 30_000];

export async function contendWhileBlocked(
  ends: Ends,
  seed: number,
  what: keyof typeof kinds,
  versions: readonly Version[] = [present],
): Promise<Record<string, number>> {
  const cluster = await createTestCluster({ members: members.length, seed, networkDelayMs: 2 });
  ends.after(() => cluster.close());
  const contest = new BlockedHolders(cluster, new Random(seed));
  for (let at = 0; at < 3; at++) {
    const process = new NodeProcess(cluster, { version: versionAt(versions, at) });
    ends.after(() => process.kill());
    for (const [index, name] of names.entries())
      void contest.join(process, name, kinds[what][(seed + index) % kinds[what].length], at);
  }
  return contest.run();
}

class BlockedHolders {
  readonly #cluster: TestCluster;
  readonly #random: Random;
  readonly #counts: Record<string, number> = {};
  /** Who is working on each resource. */
  readonly #workers = new Map<string, { readonly who: string; isWorking(): boolean }>();
  /** When each contender last finished its work. */
  readonly #finishedAt = new Map<string, number>();
  readonly #failures: unknown[] = [];

  constructor(cluster: TestCluster, random: Random) {
    this.#cluster = cluster;
    this.#random = random;
  }

  async run(): Promise<Record<string, number>> {
    const [cluster, random] = [this.#cluster, this.#random];
    for (let round = 0; round < 5 && this.#failures.length === 0; round++) {
      await cluster.advance(15_000 + random.below(30_000));
      const stopped = random.oneIn(4) ? [members[random.below(3)]] : members;
      if (stopped === members) this.#count('restarts of the store');
      for (const name of stopped) cluster.kill(name);
      await cluster.advance(2_000 + random.below(14_000));
      for (const name of stopped) cluster.restart(name);
    }
    const repairedAt = cluster.now;
    const isOver = (): boolean =>
      this.#failures.length > 0 || [...this.#finishedAt.values()].every((at) => at > repairedAt);
    await cluster.advanceUntil(isOver, 600_000);
    if (this.#failures.length > 0) throw this.#failures[0];
    return this.#counts;
  }

  async join(process: NodeProcess, name: string, kind: Kind, at: number): Promise<never> {
    const who = `${process.version.name} ${at} (${name})`;
    const resource = kind(process, name);
    this.#finishedAt.set(who, 0);
    for (;;) {
      const isTask = !this.#random.oneIn(3);
      const work: Task = (lock) => this.#work({ process, name, who, lock, isTask });
      try {
        if (isTask) await resource.run(work);
        else {
          await using lock = await resource.acquire();
          await work(lock);
        }
      } catch (error) {
        if (!(error instanceof process.version.client.LockstepError)) this.#failures.push(error);
      }
      await process.pause(100);
    }
  }

  async #work({ process, name, who, lock, isTask }): Promise<void> {
    const random = this.#random;
    const last = this.#workers.get(name);
    if (last?.isWorking())
      this.#failures.push(
        new assert.AssertionError({
          message: `${who} starts at ${this.#cluster.now}, but ${last.who} is still working`,
        }),
      );
    // Released versions renew a lost lock only for a task.
    const isObedient = (!isTask && process.version !== present) || random.oneIn(3);
    let isOver = false;
    this.#workers.set(name, {
      who,
      isWorking: () => !isOver && !(isObedient && lock.lost.aborted),
    });
    const ms = random.below(random.oneIn(3) ? 1_000 : taskMsMax);
    if (name === 'blocking' && !random.oneIn(3)) await this.#block(process);
    else await pause(process, ms, isObedient ? lock.lost : undefined);
    if (!isObedient && lock.lost.aborted) this.#count('tasks that outlived their lock');
    isOver = true;
    this.#finishedAt.set(who, this.#cluster.now);
  }

  /** Blocks once, or in steps between which the event loop gets a single turn. */
  async #block(process: NodeProcess): Promise<void> {
    const random = this.#random;
    const steps = random.oneIn(2) ? 1 : 3 + random.below(8);
    const stepMs = (blockMsMax / 3 + random.below((2 * blockMsMax) / 3)) / steps;
    this.#count(steps === 1 ? 'long blocks' : 'stepwise blocks');
    for (let step = 0; step < steps; step++) {
      if (step > 0) await process.pause(0);
      process.suspend('loop');
      await pause(this.#cluster.clock, stepMs);
      process.resume();
    }
  }

  #count(what: string): void {
    this.#counts[what] = (this.#counts[what] ?? 0) + 1;
  }
}
