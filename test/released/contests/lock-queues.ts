import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Session } from '@lockstep/client';
import type { Lockable, LockHolder } from '@lockstep/locks';
import type { TestCluster } from '@lockstep/server/testing';
import { present, type Version } from '../../support/versions.ts';
import { startBoth } from './pairs.ts';

/** Locks with at most one holder at a time. */
const kinds: Readonly<Record<string, (locks: Version['locks'], session: Session) => Lockable>> = {
  'a mutex': ({ Mutex }, session) => new Mutex(session, 'a'),
  'a write lock': ({ RwLock }, session) => new RwLock(session, 'a').write,
  'a semaphore permit': ({ Semaphore }, session) =>
    new Semaphore(session, 'a', { limit: 3, weight: 2 }),
  'a set of locks': ({ AllOf, Mutex }, session) =>
    new AllOf([new Mutex(session, 'a'), new Mutex(session, 'b')]),
};

/** Advances the clock by 500 ms and returns whether the lock was acquired. */
async function isAcquired(cluster: TestCluster, acquiring: Promise<unknown>): Promise<boolean> {
  let hasAcquired = false;
  const note = (): void => {
    hasAcquired = true;
  };
  acquiring.then(note, () => {});
  await cluster.advance(500);
  return hasAcquired;
}

export function testLockNames(earlier: Version): void {
  test(`the ${earlier.name} version does not wait for a lock whose name has one more slash`, async (t) => {
    const [, one, two] = await startBoth(t, present, earlier);
    await new present.locks.Mutex(one.session, 'a/').acquire();
    await new present.locks.RwLock(one.session, 'a/').write.acquire();
    for (const lockOf of Object.values(kinds)) {
      const held = await lockOf(earlier.locks, two.session).tryAcquire();
      assert.notEqual(held, undefined);
      await held?.release();
    }
  });
}

export function testLockQueues(first: Version, second: Version): void {
  const way = `from the ${first.name} to the ${second.name} version`;
  const both = 'both versions have the lock';

  for (const [kind, lockOf] of Object.entries(kinds)) {
    test(`${kind} passes ${way} when its holder releases it`, async (t) => {
      const [cluster, one, two] = await startBoth(t, first, second);
      const held = await lockOf(first.locks, one.session).acquire();
      const lock = lockOf(second.locks, two.session);
      assert.equal(await lock.tryAcquire(), undefined, both);
      const positions: number[] = [];
      const next = lock.acquire({ onQueued: (position) => positions.push(position) });
      assert.equal(await isAcquired(cluster, next), false, both);
      assert.deepEqual(positions, [1]);
      await held.release();
      assert.equal(await isAcquired(cluster, next), true, 'the release wakes the waiter');
    });

    test(`${kind} passes ${way} when its holder is disconnected`, async (t) => {
      const [cluster, one, two] = await startBoth(t, first, second);
      const held = await lockOf(first.locks, one.session).acquire();
      const next = lockOf(second.locks, two.session).acquire();
      assert.equal(await isAcquired(cluster, next), false, both);
      one.cutOff(true);
      await cluster.advanceUntil(next, 15_000);
      assert.equal(held.remainingMs(), 0, 'the disconnected holder must treat the lock as lost');
    });
  }

  test(`a read lock passes ${way} when a writer downgrades its lock`, async (t) => {
    const [cluster, one, two] = await startBoth(t, first, second);
    const here = new first.locks.RwLock(one.session, 'a');
    const there = new second.locks.RwLock(two.session, 'a');
    const writer = await here.write.acquire();
    const reading = there.read.acquire();
    assert.equal(await isAcquired(cluster, reading), false, both);
    const writing = there.write.acquire();
    const reader = await writer.downgrade();
    assert.equal(await isAcquired(cluster, reading), true, 'the downgrade wakes the reader');
    const late = here.read.acquire();
    await (await reading).release();
    assert.equal(await isAcquired(cluster, writing), false, both);
    assert.equal(await isAcquired(cluster, late), false, 'a reader overtook a writer');
    await reader.release();
    assert.equal(await isAcquired(cluster, writing), true);
  });

  test(`the ${second.name} version applies a semaphore limit that the ${first.name} version declares or changes`, async (t) => {
    const [cluster, one, two] = await startBoth(t, first, second);
    const here = new first.locks.Semaphore(one.session, 'a', { limit: 2 });
    const there = new second.locks.Semaphore(two.session, 'a', { limit: 2 });
    const held = await here.acquire({ weight: 2 });
    const other = new second.locks.Semaphore(two.session, 'a', { limit: 3 });
    await assert.rejects(other.acquire(), second.locks.LimitMismatchError);
    const next = there.acquire();
    assert.equal(await isAcquired(cluster, next), false, both);
    await first.locks.resizeSemaphore(one.client, 'a', 3);
    assert.equal(await isAcquired(cluster, next), true, 'the higher limit wakes the waiter');
    await here.resize(1);
    await held.release();
    assert.equal(await there.tryAcquire(), undefined, 'the limit is 1, and one permit is held');
    const { limit, declared, inUse } = await there.inspect();
    assert.deepEqual([limit, declared, inUse], [1, 2, 1]);
  });

  test(`inspect() of the ${second.name} version lists the holders and waiters of the ${first.name} version`, async (t) => {
    const [cluster, { session }, { session: other }] = await startBoth(t, first, second);
    for (const identity of ['host-1', 'host-2']) {
      const holder = { identity, metadata: { pid: '7' } };
      const { Mutex, RwLock, Semaphore } = first.locks;
      const queued = [
        new Mutex(session, 'mutex', holder),
        new RwLock(session, 'rw', holder).write,
        new Semaphore(session, 'permits', { limit: 3, weight: 2, ...holder }),
      ];
      for (const lock of queued) lock.acquire().catch(() => {});
      await cluster.advance(100);
    }
    const brief = ({ identity, metadata }: LockHolder) => ({ identity, metadata });
    const expected = ['host-1', 'host-2'].map((identity) => ({ identity, metadata: { pid: '7' } }));
    const { Mutex, RwLock, Semaphore } = second.locks;
    const mutex = await new Mutex(other, 'mutex').inspect();
    assert.ok(mutex.holder !== undefined, 'the mutex has a holder');
    assert.deepEqual([mutex.holder, ...mutex.waiting].map(brief), expected);
    const rw = await new RwLock(other, 'rw').inspect();
    assert.deepEqual([...rw.holders, ...rw.waiting].map(brief), expected);
    assert.deepEqual([rw.holders[0]?.mode, rw.waiting[0]?.mode], ['write', 'write']);
    const permits = await new Semaphore(other, 'permits').inspect();
    assert.deepEqual([...permits.holders, ...permits.waiting].map(brief), expected);
    assert.deepEqual([permits.holders[0]?.weight, permits.waiting[0]?.weight], [2, 2]);
  });

  test(`a process's mutex passes ${way} when it restarts with replaceOwn`, async (t) => {
    const [cluster, crashed, restarted] = await startBoth(t, first, second);
    const options = { identity: 'host-1', replaceOwn: true };
    await new first.locks.Mutex(crashed.session, 'a', options).acquire();
    crashed.cutOff(true);
    const again = new second.locks.Mutex(restarted.session, 'a', options).acquire();
    assert.equal(
      await isAcquired(cluster, again),
      true,
      'acquired before the lease of the crashed process expires',
    );
  });
}
