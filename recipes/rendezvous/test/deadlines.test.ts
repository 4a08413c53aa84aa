import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Session } from '@lockstep/client';
import { Barrier, Countdown, DoubleBarrier } from '@lockstep/rendezvous';
import { createTestCluster } from '@lockstep/server/testing';

test('the DeadlineError of a barrier tells missing participants from an outage', async () => {
  await using cluster = await createTestCluster();
  const session = await Session.open(cluster.client());
  const enter = (name: string): Promise<unknown> =>
    new DoubleBarrier(session, name, { count: 2, id: 'one' }).enter({ timeoutMs: 500 });
  await cluster.advanceUntil(assert.rejects(enter('a'), { waitedFor: 'others' }));
  cluster.cutClients('all', 'refused');
  await cluster.advanceUntil(assert.rejects(enter('b'), { waitedFor: 'store' }));
});

test('a wait that begins during an outage lasts for its timeoutMs', async () => {
  await using cluster = await createTestCluster();
  const client = cluster.client();
  const [barrier, countdown] = [new Barrier(client, 'a'), new Countdown(client, 'b')];
  cluster.cutClients('all', 'refused');
  const waits = Promise.all([
    barrier.wait({ timeoutMs: 60_000 }),
    assert.rejects(barrier.wait({ timeoutMs: 10_000 }), { waitedFor: 'store' }),
    assert.rejects(countdown.wait({ timeoutMs: 60_000 }), { waitedFor: 'others' }),
  ]);
  await cluster.advance(20_000);
  cluster.restoreClients();
  await cluster.advanceUntil(waits);
});
