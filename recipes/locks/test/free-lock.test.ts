import assert from 'node:assert/strict';
import { hostname } from 'node:os';
import { test } from 'node:test';
import { type Client, pause } from '@lockstep/client';
import {
  freeLock,
  inspectMutex,
  inspectRwLock,
  inspectSemaphore,
  Mutex,
  RwLock,
  Semaphore,
} from '@lockstep/locks';
import { startCluster } from '../../../test/support/contests/contenders.ts';

const kinds = {
  mutex: [
    (client: Client) => new Mutex(client, 'a'),
    async (client: Client) => (await inspectMutex(client, 'a')).holder,
  ],
  writer: [
    (client: Client) => new RwLock(client, 'a').write,
    async (client: Client) => (await inspectRwLock(client, 'a')).holders[0],
  ],
  permit: [
    (client: Client) => new Semaphore(client, 'a', { limit: 1 }),
    async (client: Client) => (await inspectSemaphore(client, 'a')).holders[0],
  ],
} as const;

for (const [kind, [lockOf, holderOf]] of Object.entries(kinds)) {
  for (const [stopMs, outcome, leastMs] of [
    [3_000, 'stopped', 3_000],
    [60_000, 'removed', 10_000],
  ] as const) {
    test(`the next ${kind} starts ${leastMs} ms after a holder was told that needs ${stopMs} ms to stop`, async (t) => {
      const cluster = await startCluster(t, 1);
      const [one, two, operator] = [cluster.client(), cluster.client(), cluster.client()];
      let toldAt = 0;
      const stuck = lockOf(one).run(async ({ signal: stop }) => {
        await pause(one.clock, Number.POSITIVE_INFINITY, stop);
        toldAt = cluster.now;
        await pause(one.clock, stopMs);
      });
      const lost = assert.rejects(stuck, /the lock was lost: it was forcibly released by ann/);
      await cluster.advance(1_000);
      const other = await new Mutex(one, 'other').acquire();
      const next = lockOf(two).acquire();
      const holder = (await holderOf(operator)) ?? assert.fail();
      assert.equal(holder.process, `${hostname()} pid ${process.pid}`);
      const freeing = freeLock(operator, holder, { by: 'ann' });
      const lock = await cluster.advanceUntil(next);
      assert.ok(
        toldAt > 0 && Math.abs(cluster.now - toldAt - leastMs) < 100,
        `${cluster.now - toldAt} ms`,
      );
      assert.equal(await cluster.advanceUntil(freeing, 100), outcome);
      assert.equal(await freeLock(operator, holder), 'gone');
      await cluster.advanceUntil(lost, 60_000);
      for (const held of [lock, other]) assert.equal(await held.release(), true);
    });
  }
}

test('a holder whose lease expires after it was told does not count as stopped', async (t) => {
  const cluster = await startCluster(t, 1);
  const operator = cluster.client();
  const { id: lease } = await operator.leases.grant({ ttl: 10 });
  await operator.put(`a/${BigInt(lease).toString(16)}`, '{"process":"frozen"}', { lease });
  await cluster.advance(3_000);
  const holder = (await inspectMutex(operator, 'a')).holder ?? assert.fail();
  let wasTold = false;
  const freeing = freeLock(operator, holder, { onTold: () => (wasTold = true) });
  assert.equal(await cluster.advanceUntil(freeing, 9_000), 'removed');
  assert.ok(wasTold);
});
