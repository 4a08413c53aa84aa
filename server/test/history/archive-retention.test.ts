import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Client, CompactedError, KeyHistory, Maintenance, op } from '@lockstep/client';
import { createTestCluster, type TestCluster } from '@lockstep/server/testing';

const settings = { autoCompactionRetentionMs: 5_000, snapshotBytesMin: 65_536, logEntriesKept: 10 };

async function valuesOf(client: Client, key: string): Promise<string[]> {
  const { events } = await new KeyHistory(client).changes(key);
  return events.map(({ type, kv }) => (type === 'delete' ? 'deleted' : kv.value));
}

/** Writes and deletes 64 keys with a lease, as many locks do. */
async function lockMany(client: Client, lease: string, round: number): Promise<void> {
  const success = Array.from({ length: 64 }, (_, at) =>
    op.put(`locks/${round}/${at}`, '', { lease }),
  );
  await client.txn({ success });
  await client.delete({ prefix: `locks/${round}/` });
}

async function untilCompacted(cluster: TestCluster, client: Client): Promise<void> {
  await cluster.advance(10_000);
  await assert.rejects(client.get('config/color', { revision: 2 }), CompactedError);
}

test('every member knows earlier values after compactions, a snapshot of the leader and a restart', async () => {
  await using cluster = await createTestCluster({ members: 3, settings });
  const absent = cluster.members.find(({ isLeader }) => !isLeader);
  absent?.kill();
  const client = cluster.client({ endpoints: [cluster.leader?.address ?? ''] });
  await client.put('config/color', 'blue');
  await client.put('config/size', 'large');
  await cluster.advance(2_000);
  const earlier = new Date(client.clock.wall());
  await cluster.advance(2_000);
  await client.put('config/color', 'red');
  await client.delete('config/size');
  const { id } = await client.leases.grant({ ttl: 600 });
  for (let round = 0; round < 60; round++) await lockMany(client, id, round);
  await untilCompacted(cluster, client);
  absent?.restart();
  await cluster.advance(3_000);
  for (const member of cluster.members) member.kill();
  for (const member of cluster.members) member.restart();
  await cluster.advance(5_000);

  for (const { address } of cluster.members) {
    const reader = cluster.client({ endpoints: [address] });
    assert.deepEqual(await valuesOf(reader, 'config/color'), ['red', 'blue']);
    assert.deepEqual(await valuesOf(reader, 'config/size'), ['deleted', 'large']);
    const { value: past } = await new KeyHistory(reader).at({ prefix: '' }, earlier).next();
    assert.deepEqual(
      past?.kvs.map(({ value }) => value),
      ['blue', 'large'],
    );
    assert.equal(past?.complete, true);
    const { stateBytes, liveBytes } = await new Maintenance(reader).status();
    assert.ok(stateBytes - liveBytes < 20_000, 'the locks have left no history');
  }
});

test('the archive gives way to keys that need the quota', async () => {
  const quotaBytes = 2 * 1024 * 1024;
  await using cluster = await createTestCluster({
    members: 1,
    settings: { ...settings, quotaBytes },
  });
  const client = cluster.client();
  const history = async () => {
    const { stateBytes, liveBytes } = await new Maintenance(client).status();
    return stateBytes - liveBytes;
  };
  for (let count = 0; count < 400; count++)
    await client.put(`config/${count % 40}`, 'x'.repeat(1_000));
  await untilCompacted(cluster, client);
  assert.ok((await history()) > 360_000);
  for (let count = 0; count < 19; count++) {
    await client.put(`large/${count}`, 'x'.repeat(100_000));
    await cluster.advance(300);
  }
  assert.ok((await history()) < 40_000);
});

for (const other of [{ archiveBytes: 0 }, { clusterVersionMax: 4 }]) {
  test(`compaction discards earlier values with ${JSON.stringify(other)}`, async () => {
    await using cluster = await createTestCluster({
      members: 1,
      settings: { ...settings, ...other },
    });
    const client = cluster.client();
    for (const value of ['blue', 'red']) await client.put('config/color', value);
    assert.deepEqual(await valuesOf(client, 'config/color'), ['red', 'blue']);
    await untilCompacted(cluster, client);
    assert.deepEqual(await valuesOf(client, 'config/color'), ['red']);
  });
}
