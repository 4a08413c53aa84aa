import assert from 'node:assert/strict';
import type { Session } from '@lockstep/client';
import { createTestCluster, type TestCluster } from '@lockstep/server/testing';
import { Random } from '../../../server/src/core/base/random.ts';
import { present, type Version, versionAt } from '../versions.ts';
import { type Contender, contender } from './contenders.ts';

export const ttlSeconds = 4;

/** The task that a contender repeats, for example to acquire and release a lock. */
export type Visit = (session: Session, who: number, version: Version) => Promise<void>;

/** Registers clean-up functions: a test, or a run of many seeds. */
export interface Ends {
  after(end: () => void | Promise<void>): void;
}

export interface ContestSize {
  readonly contenders: number;
  /** The number of faults. */
  readonly rounds: number;
  /** Versions of the contenders, assigned in turn. */
  readonly versions: readonly Version[];
}

export class Contest {
  readonly cluster: TestCluster;
  readonly random: Random;
  readonly contenders: readonly Contender[];
  readonly #rounds: number;
  inside = 0;
  readonly #visits = new Map<number, number>();
  #stopped = false;
  #failed = false;

  private constructor(
    cluster: TestCluster,
    random: Random,
    contenders: readonly Contender[],
    rounds: number,
  ) {
    this.cluster = cluster;
    this.random = random;
    this.contenders = contenders;
    this.#rounds = rounds;
  }

  static async start(ends: Ends, seed: number, size: Partial<ContestSize>): Promise<Contest> {
    const { contenders: count = 10, rounds = 6, versions = [present] } = size;
    const cluster = await createTestCluster({ members: 3, seed, networkDelayMs: 2 });
    ends.after(() => cluster.close());
    const contenders = await cluster.advanceUntil(
      Promise.all(
        Array.from({ length: count }, (_, at) =>
          contender(cluster, ttlSeconds, {}, versionAt(versions, at)),
        ),
      ),
    );
    return new Contest(cluster, new Random(seed), contenders, rounds);
  }

  versionOf(who: number): Version {
    return this.contenders[who]?.version ?? present;
  }

  nameOf(who: number): string {
    return `${this.versionOf(who).name} ${who}`;
  }

  pause(ms: number): Promise<void> {
    return new Promise((resolve) => this.cluster.clock.after(ms, resolve));
  }

  /** Returns a random integer in [0, below). */
  any(below: number): number {
    return this.random.next() % below;
  }

  /**
   * Lets every contender repeat its visit during faults of members and contenders. Afterwards
   * everything is repaired, and every contender must succeed once more.
   */
  async run(visit: Visit, each: (round: number) => Promise<void> = async () => {}): Promise<void> {
    const loops = Promise.all(this.contenders.map((_, who) => this.#visitAgain(visit, who)));
    loops.catch(() => {
      this.#failed = true;
    });
    const { cluster } = this;
    for (let round = 0; round < this.#rounds && !this.#failed; round++) {
      const mend = this.#injectFault();
      // Partition the current holder, or a contender that is probably waiting.
      const cut = this.contenders[round % 3 < 2 ? this.inside : this.any(this.contenders.length)];
      cut?.cutOff(true);
      await cluster.advance(1_000 + this.any(2_500));
      mend();
      await cluster.advance(this.any(2 * ttlSeconds * 1_000));
      cut?.cutOff(false);
      await cluster.advanceUntil(each(round));
    }
    await cluster.advance(2 * ttlSeconds * 1_000);
    const before = new Map(this.#visits);
    const starved = (): readonly string[] =>
      this.contenders.flatMap((_, who) =>
        this.#count(who) > (before.get(who) ?? 0) ? [] : [this.nameOf(who)],
      );
    await cluster
      .advanceUntil(() => this.#failed || starved().length === 0)
      .catch((cause: unknown) => {
        throw new Error(`no successful acquisition by ${starved().join(', ')}`, { cause });
      });
    this.#stopped = true;
    await cluster.advanceUntil(loops);
  }

  async #visitAgain(visit: Visit, who: number): Promise<void> {
    const contending = this.contenders[who];
    assert.ok(contending !== undefined);
    const { client, version } = contending;
    const { LockstepError, Session } = version.client;
    let { session } = contending;
    while (!this.#stopped) {
      try {
        if (session.lost.aborted) session = await Session.open(client, { ttl: ttlSeconds });
        await visit(session, who, version);
        this.#visits.set(who, this.#count(who) + 1);
      } catch (error) {
        // A lost lock is expected; errors that show wrong use fail the run.
        if (!(error instanceof LockstepError) || error instanceof version.locks.ReentryError)
          throw error;
        if (error.code === 'invalid_params') throw error;
      }
      await this.pause(20 + this.any(100));
    }
  }

  #count(who: number): number {
    return this.#visits.get(who) ?? 0;
  }

  /** Injects a fault and returns a function that repairs it. */
  #injectFault(): () => void {
    const { cluster } = this;
    const name = ['a', 'b', 'c'][this.any(3)] ?? 'a';
    switch (this.any(4)) {
      case 0:
        cluster.kill(name);
        return () => cluster.restart(name);
      case 1:
        cluster.pause(name);
        return () => cluster.resume(name);
      case 2:
        cluster.partition(name);
        return () => cluster.heal();
      default: {
        const lost = cluster.dropReplies(5);
        return () => lost.stop();
      }
    }
  }
}
