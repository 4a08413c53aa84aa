/**
 * A hot mutex on a slow disk, whose holders try everything that could make an early handoff unsafe.
 */
import assert from 'node:assert/strict';
import { type Client, LeaseNotFoundError, op, pause } from '@lockstep/client';
import type { Lock, Mutex } from '@lockstep/locks';
import { createTestCluster, type TestCluster } from '@lockstep/server/testing';
import { cuttableClient, type OwnProcess } from '../../../../test/support/contests/contenders.ts';
import type { ContestSize, Ends } from '../../../../test/support/contests/contest.ts';
import { Random } from '../../../../test/support/random.ts';
import { present, versionAt } from '../../../../test/support/versions.ts';
import type { Visits } from './lock-contests.ts';

/** Much longer than any fault, so that no holder loses its lease. */
const ttl = 60;
const processCount = 6;

interface Worker extends OwnProcess {
  readonly member: string;
  readonly mutex: Mutex;
  isDead: boolean;
}

class HandoffContest {
  /** Each holder's token, and the revision that its client had seen when it started. */
  readonly starts: { readonly token: number; readonly revision: number }[] = [];
  readonly violations: string[] = [];
  isOver = false;
  /** Called instead of an ordinary release by the next holder that would announce. */
  onRelease: ((worker: Worker, lock: Lock) => Promise<void>) | undefined;
  readonly #cluster: TestCluster;
  readonly #random: Random;
  readonly #bystander: Client;
  #holder: Lock | undefined;
  #writes = 0;
  /** The tokens of the waiters that were removed while another request held the lock. */
  readonly #removed = new Set<number>();
  /** The revision of the bystander's latest write that was acknowledged before a release. */
  #acknowledged = 0;

  constructor(cluster: TestCluster, random: Random) {
    this.#cluster = cluster;
    this.#random = random;
    this.#bystander = cluster.client();
  }

  async work(worker: Worker): Promise<void> {
    while (!this.isOver && !worker.isDead) {
      // Some waiters give up in the middle of the queue.
      const timeoutMs = this.#random.below(8) === 0 ? 5 + this.#random.below(40) : 120_000;
      const lock = await worker.mutex.acquire({ timeoutMs }).catch(() => undefined);
      if (lock === undefined) await pause(this.#cluster.clock, 10);
      else await this.#hold(worker, lock);
    }
  }

  async #hold(worker: Worker, lock: Lock): Promise<void> {
    const { token } = lock;
    if (this.#holder !== undefined) this.violations.push(`${token} overlaps ${this.#holder.token}`);
    if (token <= (this.starts.at(-1)?.token ?? 0)) this.violations.push(`${token} came too late`);
    this.#holder = lock;
    const revision = worker.client.seenRevision;
    if (this.#removed.has(token)) this.violations.push(`${token} started after its removal`);
    if (revision < this.#acknowledged) this.violations.push(`${token} can read stale data`);
    this.starts.push({ token, revision });
    const afterRelease = await this.#use(worker, lock).catch(() => () => {});
    this.#holder = undefined;
    const { onRelease } = this;
    if (onRelease !== undefined && afterRelease === undefined) {
      this.onRelease = undefined;
      return await onRelease(worker, lock);
    }
    const released = lock.release();
    afterRelease?.();
    await released;
  }

  /** Does one of the things that holders do. Returns what follows the release, if it is unusual. */
  async #use({ client, mutex, version }: Worker, lock: Lock): Promise<(() => void) | undefined> {
    const key = `log/${lock.token}/${this.#writes++}`;
    const write = (signal?: AbortSignal) =>
      lock.txn().do(version.client.op.put(key, '')).commit({ signal });
    const writeElsewhere = (conditions: Lock['conditions']) =>
      this.#bystander.txn({ compare: conditions, success: [op.put(key, '')] }).catch(() => {});
    switch (this.#random.below(17)) {
      case 1:
        write().catch(() => {});
        return () => {};
      case 2: {
        const ambiguous = new AbortController();
        this.#cluster.clock.after(1, () => ambiguous.abort());
        await write(ambiguous.signal);
        return () => {};
      }
      case 3:
        void writeElsewhere(lock.conditions);
        return () => {};
      case 4:
        return () => void writeElsewhere(lock.conditions);
      case 5:
        return () => void write().catch(() => {});
      case 6: {
        const { holder } = await mutex.inspect();
        if (holder?.token !== lock.token) this.violations.push(`${lock.token} sees another holder`);
        return undefined;
      }
      case 7:
      case 8:
        return undefined;
      case 9:
        await pause(this.#cluster.clock, 30);
        return undefined;
      case 10:
      case 11:
        await this.#removeNextWaiter(mutex, lock);
        return undefined;
      case 12:
        this.#acknowledged = (await this.#bystander.put('unguarded', '')).header.revision;
        return undefined;
      default:
        await write();
        assert.ok(client.seenRevision > lock.token);
        return undefined;
    }
  }

  /** Has an operator delete the key or revoke the lease of the waiter behind the holder. */
  async #removeNextWaiter(mutex: Mutex, lock: Lock): Promise<void> {
    const [next] = (await mutex.inspect()).waiting;
    if (next === undefined || next.lease === lock.session.leaseId) return;
    const revokes = this.#random.oneIn(2);
    // Insist on an answer, because a removal that lands later could hit a holder.
    for (;;) {
      try {
        await (revokes
          ? this.#bystander.leases.revoke(next.lease)
          : this.#bystander.delete(next.key));
        break;
      } catch (error) {
        if (error instanceof LeaseNotFoundError) break;
      }
    }
    this.#removed.add(next.token);
  }
}

/**
 * Checks that holders don't overlap, that tokens rise, that a removed waiter never starts, and that
 * a holder has seen every write that an earlier lock guarded or that was acknowledged before the
 * release. Announcements are lost, delayed and duplicated along with members' links and replies.
 */
export async function contendForHandoffs(
  ends: Ends,
  seed: number,
  { versions = [present] }: Partial<ContestSize> = {},
): Promise<Visits> {
  const random = new Random(seed);
  const cluster = await createTestCluster({ seed, networkDelayMs: 1, diskDelayMs: 10 });
  ends.after(() => cluster.close());
  const contest = new HandoffContest(cluster, random);
  const workers = Array.from({ length: processCount }, (_, at): Worker => {
    const { name, address } = cluster.members[at % 3];
    const own = cuttableClient(cluster, [address], at === 0 ? versionAt(versions, seed) : present);
    const mutex = new own.version.locks.Mutex(own.client, 'a', { ttl });
    return { ...own, member: name, mutex, isDead: false };
  });
  const working = workers.map((worker) => contest.work(worker));
  for (let round = 0; round < 5; round++) {
    await cluster.advance(300 + random.below(300));
    await injectFault(cluster, random);
  }
  await cluster.advance(3_000);
  await loseDelete(cluster, contest);
  contest.isOver = true;
  await cluster.advanceUntil(Promise.all(working), 3 * ttl * 1_000);

  assert.deepEqual(contest.violations, []);
  const { kvs } = await cluster.advanceUntil(cluster.client().range({ prefix: 'log/' }));
  for (const { key, modRevision } of kvs) {
    const next = contest.starts.find(({ token }) => token > Number(key.split('/')[1]));
    assert.ok(modRevision <= (next?.revision ?? Infinity), `${next?.token} started before ${key}`);
  }
  return { entries: contest.starts.length, shared: 0 };
}

async function injectFault(cluster: TestCluster, random: Random): Promise<void> {
  const { name } = random.pick(cluster.members);
  const [begin, end] = random.pick([
    [() => cluster.pause(name), () => cluster.resume(name)],
    [() => cluster.partition(name), () => cluster.heal()],
    [() => cluster.kill(name), () => cluster.restart(name)],
    [() => cluster.dropReplies(3), () => {}],
  ]);
  begin();
  await cluster.advance(20 + random.below(1_500));
  end();
}

/**
 * Crashes the leader, a holder and the holder's member between a handoff and the commit of its
 * release. The lock must change hands again, at the latest when that holder's lease expires.
 */
async function loseDelete(cluster: TestCluster, contest: HandoffContest): Promise<void> {
  let startsBefore = Infinity;
  const crash = async (worker: Worker, lock: Lock): Promise<void> => {
    const leader = cluster.leader?.name;
    if (leader === undefined || leader === worker.member) {
      contest.onRelease = crash;
      return void (await lock.release());
    }
    void lock.release();
    await pause(cluster.clock, 7);
    worker.isDead = true;
    worker.cutOff(true);
    for (const name of [leader, worker.member]) cluster.kill(name);
    await pause(cluster.clock, 200);
    for (const name of [leader, worker.member]) cluster.restart(name);
    startsBefore = contest.starts.length;
  };
  contest.onRelease = crash;
  await cluster.advanceUntil(
    () => contest.starts.length > startsBefore + processCount,
    3 * ttl * 1_000,
  );
}
