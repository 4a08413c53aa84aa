import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startCluster } from '../../../test/support/contests/contenders.ts';

test('a lease continues from its last checkpoint after all members restart', async (t) => {
  const cluster = await startCluster(t, 3);
  const client = cluster.client();
  const { id } = await client.leases.grant({ ttl: 1_000 });
  await cluster.advance(400_000);
  for (const member of cluster.members) member.restart();
  const lease = await cluster.advanceUntil(client.leases.timeToLive(id));
  assert.ok(lease !== undefined && lease.ttl > 600 && lease.ttl <= 700, `${lease?.ttl} s left`);
  await cluster.advance(650_000);
  assert.ok(
    (await cluster.advanceUntil(client.leases.timeToLive(id)))?.ttl,
    'the lease expired too early',
  );
  await cluster.advance(60_000);
  assert.equal(await cluster.advanceUntil(client.leases.timeToLive(id)), undefined);
});

test('a new leader continues with the remaining time of a lease', async (t) => {
  const cluster = await startCluster(t, 3);
  const client = cluster.client();
  const { id } = await client.leases.grant({ ttl: 20 });
  await client.put('leased', '1', { lease: id });
  await cluster.advance(10_000);
  cluster.kill(cluster.leader?.name ?? '');
  await cluster.advance(9_000);
  assert.equal((await client.get('leased'))?.value, '1');
  await cluster.advance(4_000);
  assert.equal(await client.get('leased'), undefined);
});
