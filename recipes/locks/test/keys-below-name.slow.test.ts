import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Client, op } from '@lockstep/client';
import { Election, PeriodicJob } from '@lockstep/election';
import { inspectMutex, Mutex, RwLock, Semaphore } from '@lockstep/locks';
import { createTestCluster } from '@lockstep/server/testing';
import { startCluster } from '../../../test/support/contests/contenders.ts';
import { NodeProcess } from '../../../test/support/contests/node-process.ts';

/** Stores more below `users/` than fits into one response. */
async function fill(client: Client, keys: number): Promise<void> {
  const value = 'x'.repeat(5_000_000 / keys);
  const perCall = Math.ceil(keys / 50);
  for (let from = 0; from < keys; from += perCall) {
    const success = Array.from({ length: perCall }, (_, at) => op.put(`users/${from + at}`, value));
    await client.txn({ success });
  }
}

for (const keys of [5_000, 10]) {
  test(`locks, elections and jobs work with 5 MB in ${keys} keys below their name`, async (t) => {
    const cluster = await startCluster(t, 1);
    await fill(cluster.client(), keys);
    const process = new NodeProcess(cluster);
    const { client } = process;
    for (const lockable of [new Mutex(client, 'users'), new RwLock(client, 'users').write]) {
      const before = process.calls;
      const first = await lockable.tryAcquire();
      assert.equal(await lockable.tryAcquire(), undefined);
      const waiting = lockable.run(() => 'second');
      await cluster.advance(50);
      await first?.release();
      assert.equal(await cluster.advanceUntil(waiting), 'second');
      assert.ok(process.calls - before <= 20, `${process.calls - before} calls`);
    }
    assert.deepEqual(await inspectMutex(client, 'users'), { holder: undefined, waiting: [] });
    const election = new Election(client, 'users', { identity: 'a' });
    await election.campaign();
    assert.equal((await election.leader())?.identity, 'a');
    const job: PeriodicJob = new PeriodicJob(client, 'users', {
      everyMs: 60_000,
      task: () => job.stop(),
    });
    await cluster.advanceUntil(job.run());
    assert.equal((await job.status()).lastRun?.state, 'succeeded');
  });
}

test('tryAcquire answers after a few calls while locks with longer names change all the time', async () => {
  await using cluster = await createTestCluster({ networkDelayMs: 2 });
  const others = cluster.client();
  let isBusy = true;
  const loops = Array.from({ length: 10 }, async (_, at) => {
    await new Promise<void>((resolve) => others.clock.after(at, resolve));
    while (isBusy) await new Mutex(others, `orders/${at}`).run(() => {});
  });
  await cluster.advance(100);
  const process = new NodeProcess(cluster);
  const tries = [1, 2, 3].map(() => new Mutex(process.client, 'orders').tryAcquire());
  const locks = await cluster.advanceUntil(Promise.all(tries), 200);
  assert.equal(locks.filter(Boolean).length, 1);
  assert.ok(process.calls <= 3 * 7, `${process.calls} calls`);
  assert.equal((await cluster.advanceUntil(inspectMutex(others, 'orders'))).waiting.length, 0);
  isBusy = false;
  await cluster.advanceUntil(Promise.all(loops));
});

test('of 200 concurrent attempts, as many get a permit as the limit allows, with a few calls each', async (t) => {
  const process = new NodeProcess(await startCluster(t, 1));
  const permits = new Semaphore(process.client, 'gpu', { limit: 100 });
  const got = await Promise.all(Array.from({ length: 200 }, () => permits.tryAcquire()));
  assert.equal(got.filter(Boolean).length, 100);
  assert.ok(process.calls <= 200 * 10, `${process.calls} calls`);
  const { inUse, waiting } = await permits.inspect();
  assert.deepEqual([inUse, waiting], [100, []]);
});
