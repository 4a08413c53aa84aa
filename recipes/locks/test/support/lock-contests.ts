import assert from 'node:assert/strict';
import type { Client } from '@lockstep/client';
import type { Lock } from '@lockstep/locks';
import type { TestCluster } from '@lockstep/server/testing';
import {
  Contest,
  type ContestSize,
  type Ends,
  ttlSeconds,
} from '../../../../test/support/contests/contest.ts';
import { ExclusionMonitor } from '../../../../test/support/contests/exclusion-monitor.ts';
import { iterate } from '../../../../test/support/members/clients.ts';
import { clientOf } from '../../../../test/support/versions.ts';

export interface Visits {
  readonly entries: number;
  /** Acquisitions of a lock that other holders shared. */
  readonly shared: number;
}

/** Holds the lock for a while and writes with its guard. */
async function stay(contest: Contest, lock: Lock, who: number): Promise<void> {
  contest.inside = who;
  const { op } = contest.versionOf(who).client;
  const write = () =>
    lock
      .txn()
      .do(op.put('log', String(lock.token)))
      .commit();
  await contest.pause(contest.any(60));
  await write();
  if (contest.any(10) > 0) return;
  // Some holders pause for longer than the TTL without checking the lock.
  await contest.pause(contest.any(3 * ttlSeconds * 1_000));
  await write();
}

async function tokensOf(client: Client): Promise<number[]> {
  const last = await client.get('log');
  assert.ok(last !== undefined);
  const tokens: number[] = [];
  const events = iterate(client.watch({ key: 'log', startRevision: last.createRevision }));
  for (;;) {
    const { value: event } = await events.next();
    tokens.push(Number(event?.value));
    if (event === undefined || event.revision >= last.modRevision) break;
  }
  await events.return?.();
  return tokens;
}

async function nothingLeft(cluster: TestCluster, prefix: string): Promise<void> {
  await cluster.advance(2 * ttlSeconds * 1_000);
  const { kvs } = await cluster.advanceUntil(cluster.client().range({ prefix }));
  assert.deepEqual(
    kvs.map(({ key }) => key),
    [],
  );
}

function occupy(contest: Contest, monitor: ExclusionMonitor) {
  return async (who: number, lock: Lock, weight: number, since: number): Promise<void> => {
    const occupation = { who: contest.nameOf(who), lock, weight, since };
    monitor.enter(occupation);
    try {
      await stay(contest, lock, who);
    } finally {
      monitor.leave(occupation);
    }
  };
}

/**
 * Runs twenty contenders for a mutex. Checks that at most one client holds the mutex at a time, and
 * that fencing tokens are ascending.
 */
export async function contendForMutex(
  ends: Ends,
  seed: number,
  size: Partial<ContestSize> = {},
): Promise<Visits> {
  const contest = await Contest.start(ends, seed, { contenders: 20, ...size });
  const { cluster } = contest;
  const monitor = new ExclusionMonitor(() => cluster.now, 1);
  const inside = occupy(contest, monitor);
  await contest.run(async (session, who, { locks }) => {
    const since = cluster.now;
    await new locks.Mutex(session, 'a').run((lock) => inside(who, lock, 1, since));
  });
  const tokens = await cluster.advanceUntil(tokensOf(cluster.client()));
  assert.deepEqual(
    tokens,
    tokens.toSorted((left, right) => left - right),
    'tokens must never decrease',
  );
  await nothingLeft(cluster, 'a/');
  return { entries: tokens.length, shared: monitor.shared };
}

/** Checks that readers share the lock and writers do not, even when a writer downgrades. */
export async function contendForRwLock(
  ends: Ends,
  seed: number,
  size: Partial<ContestSize> = {},
): Promise<Visits> {
  const contest = await Contest.start(ends, seed, { contenders: 10, ...size });
  const { cluster } = contest;
  const room = 100;
  const monitor = new ExclusionMonitor(() => cluster.now, room);
  const inside = occupy(contest, monitor);
  await contest.run(async (session, who, { locks }) => {
    const since = cluster.now;
    const lock = new locks.RwLock(session, 'a');
    if (contest.any(3) > 0) {
      await lock.read.run((held) => inside(who, held, 1, since));
      return;
    }
    await lock.write.run(async (held) => {
      await inside(who, held, room, since);
      if (contest.any(2) === 0) await inside(who, await held.downgrade(), 1, since);
    });
  });
  await nothingLeft(cluster, 'a/');
  return monitor;
}

/** Checks that the number of held permits never exceeds the limit, while the limit changes. */
export async function contendForPermits(
  ends: Ends,
  seed: number,
  size: Partial<ContestSize> = {},
): Promise<Visits> {
  const contest = await Contest.start(ends, seed, { contenders: 12, ...size });
  const { cluster } = contest;
  const monitor = new ExclusionMonitor(() => cluster.now, 3);
  const inside = occupy(contest, monitor);
  await contest.run(
    async (session, who, { locks }) => {
      const since = cluster.now;
      const weight = 1 + contest.any(2);
      const semaphore = new locks.Semaphore(session, 'a', { limit: 3, weight });
      await semaphore.run((lock) => inside(who, lock, weight, since));
    },
    async (round) => {
      const limit = [5, 2, 0, 4, 3, 3][round % 6] ?? 3;
      monitor.setRoom(limit);
      const operator = contest.versionOf(round);
      await operator.locks.resizeSemaphore(clientOf(cluster, operator), 'a', limit);
      monitor.setRoom(limit);
    },
  );
  await nothingLeft(cluster, 'a/permits/');
  return monitor;
}

/** Checks that contenders for several locks acquire all of them without a deadlock. */
export async function contendForSeveral(
  ends: Ends,
  seed: number,
  size: Partial<ContestSize> = {},
): Promise<Visits> {
  const contest = await Contest.start(ends, seed, { contenders: 8, ...size });
  const { cluster } = contest;
  const names = ['a', 'b', 'c', 'd'];
  const monitors = new Map(names.map((name) => [name, new ExclusionMonitor(() => cluster.now, 1)]));
  await contest.run(async (session, who, { locks }) => {
    const since = cluster.now;
    const first = contest.any(names.length);
    const wanted = [0, 1, 2]
      .slice(0, 1 + contest.any(3))
      .map((at) => names[(first + at) % names.length] ?? '')
      .sort(() => contest.any(3) - 1);
    await using lock = await locks.acquireAll(wanted.map((name) => new locks.Mutex(session, name)));
    const occupation = { who: contest.nameOf(who), lock, weight: 1, since };
    for (const name of wanted) monitors.get(name)?.enter(occupation);
    try {
      await stay(contest, lock, who);
    } finally {
      for (const name of wanted) monitors.get(name)?.leave(occupation);
    }
  });
  for (const name of names) await nothingLeft(cluster, `${name}/`);
  const entries = [...monitors.values()].map((monitor) => monitor.entries);
  return { entries: Math.min(...entries), shared: 0 };
}
