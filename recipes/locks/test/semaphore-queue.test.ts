/** Long queues, whose waiters share a client or each have their own. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Semaphore } from '@lockstep/locks';
import { createTestCluster } from '@lockstep/server/testing';
import { contender, startCluster } from '../../../test/support/contests/contenders.ts';

async function fill(cluster, isShared, length, options) {
  const first = await contender(cluster, 60);
  const waiters = [];
  for (let at = 0; at < length; at++) {
    const process = isShared ? first : await contender(cluster, 60);
    const waiter = { process };
    new Semaphore(process.session, 'a', options).acquire().then(
      (permit) => Object.assign(waiter, { permit }),
      (error) => Object.assign(waiter, { error }),
    );
    waiters.push(waiter);
    await cluster.advance(1);
  }
  const granted = () => waiters.flatMap(({ permit }, at) => (permit ? [at] : []));
  return { waiters, granted, operator: new Semaphore(cluster.client(), 'a') };
}

const upTo = (length) => Array.from({ length }, (_, at) => at);

for (const isShared of [true, false]) {
  const where = isShared ? 'in one client' : 'in separate clients';

  test(`raising the limit admits exactly the oldest waiters ${where}`, async (t) => {
    const cluster = await startCluster(t, 1);
    const { granted, operator } = await fill(cluster, isShared, 90, { limit: 1 });
    await operator.resize(80);
    await cluster.advance(10);
    assert.deepEqual(granted(), upTo(80));
  });

  test(`waiters ${where} fail if their entry is deleted or the limit drops below their weight`, async (t) => {
    const cluster = await startCluster(t, 1);
    const { waiters, operator } = await fill(cluster, isShared, 70, { limit: 2, weight: 2 });
    await cluster.client().delete((await operator.inspect()).waiting.at(-1).key);
    await cluster.advance(10);
    assert.equal(waiters.pop().error?.name, 'LockLostError');
    assert.ok(waiters.every(({ error }) => error === undefined));
    await operator.resize(1);
    await cluster.advance(10);
    for (const { error } of waiters.slice(1)) assert.match(error.message, /can never be granted/);
  });

  test(`waiters ${where} find a permit that was released and compacted during an outage`, async (t) => {
    const cluster = await startCluster(t, 1);
    const { waiters, granted } = await fill(cluster, isShared, 10, { limit: 2 });
    for (const { process } of waiters) process.cutOff(true);
    cluster.restart('a');
    const client = cluster.client();
    await cluster.advanceUntil(client.delete(waiters[0].permit.key));
    await client.compact((await client.put('other', '')).header.revision);
    for (const { process } of waiters) process.cutOff(false);
    await cluster.advance(15_000);
    assert.deepEqual(granted(), upTo(3));
  });
}

test('an unreachable waiter keeps its share of the limit, but does not hold up those behind it', async (t) => {
  const cluster = await startCluster(t, 1);
  const { waiters, granted } = await fill(cluster, false, 20, { limit: 2 });
  waiters[2].process.cutOff(true);
  await waiters[0].permit.release();
  await cluster.advance(10);
  assert.deepEqual(granted(), [0, 1]);
  for (let next = 3; next < 20; next++) {
    await waiters[granted().at(-1)].permit.release();
    await cluster.advance(10);
    assert.equal(granted().at(-1), next);
  }
});

test('a waiter that fits is not admitted if the semaphore is paused in the meantime', async () => {
  await using cluster = await createTestCluster({ members: 1, networkDelayMs: 4 });
  const client = cluster.client();
  const semaphore = new Semaphore(client, 'a', { limit: 1 });
  const held = await cluster.advanceUntil(semaphore.acquire());
  const waiting = semaphore.acquire({ timeoutMs: 1_000 });
  await cluster.advance(100);
  void held.release();
  await cluster.advance(2);
  void client.put('a/limit', JSON.stringify({ limit: 0, declared: 1 }));
  await assert.rejects(cluster.advanceUntil(waiting), { name: 'DeadlineError' });
});

test('a request is checked against the limit while others of its client are waiting', async (t) => {
  const cluster = await startCluster(t, 1);
  const [{ process }] = (await fill(cluster, true, 5, { limit: 2 })).waiters;
  const acquire = (options) =>
    cluster.advanceUntil(new Semaphore(process.session, 'a', options).acquire());
  await assert.rejects(acquire({ limit: 3 }), { name: 'LimitMismatchError' });
  await assert.rejects(acquire({ weight: 3 }), /can never be granted/);
});
