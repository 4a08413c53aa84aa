import assert from 'node:assert/strict';
import { test } from 'node:test';
import { KeyHistory, Maintenance } from '@lockstep/client';
import { createTestCluster } from '@lockstep/server/testing';

const capacityBytes = 2_000_000;
const value = 'v'.repeat(20_000);

async function scene(t, members, settings = {}) {
  const cluster = await createTestCluster({
    members,
    diskDelayMs: 5,
    networkDelayMs: 5,
    settings: { walSegmentBytes: 65_536, ...settings },
  });
  t.after(() => cluster[Symbol.asyncDispose]());
  const client = cluster.client();
  const run = (promise) => cluster.advanceUntil(promise);
  await run(client.put('first', ''));
  const write = async (count, keyOf, written = value) => {
    for (let at = 0; at < count; at++) await run(client.put(keyOf(at), written));
  };
  const stopped = () => cluster.members.flatMap(({ stoppedBy }) => stoppedBy ?? []);
  return { cluster, client, run, write, stopped };
}

for (const [title, members, isSmall, key, written] of [
  ['a single member', 1, () => true, 'k', value],
  ['a member with a long key', 1, () => true, value, ''],
  ['all members', 3, () => true, 'k', value],
  ['the followers', 3, ({ isLeader }) => !isLeader, 'k', value],
]) {
  test(`history gives way to the disk of ${title}`, async (t) => {
    const { cluster, client, run, write, stopped } = await scene(t, members);
    for (const { disk } of cluster.members.filter(isSmall)) disk.capacityBytes = capacityBytes;
    await write(300, () => key, written);
    assert.deepEqual(stopped(), []);
    assert.ok((await run(new KeyHistory(client).changes(key))).events.length > 1);
  });
}

test('a member that crashes while freeing disk space loses no write', async (t) => {
  const { cluster, client, run, write } = await scene(t, 1);
  const [member] = cluster.members;
  member.disk.capacityBytes = capacityBytes / 2;
  let version = 0;
  for (let count = 1; count < 30; count++) {
    await write(count, () => 'k');
    version += count;
    member.restart();
    assert.equal((await run(client.get('k'))).version, version);
  }
});

for (const members of [1, 3]) {
  test(`keys that outgrow ${members} disks raise nospace until they are deleted`, async (t) => {
    const { cluster, client, run, write, stopped } = await scene(t, members);
    for (const { disk } of cluster.members) disk.capacityBytes = capacityBytes;
    await assert.rejects(
      write(100, (at) => `k/${at}`),
      { code: 'no_space' },
    );
    assert.match(`${(await run(new Maintenance(client).status())).errors}`, /is nearly full/);
    await run(client.delete({ prefix: 'k/' }));
    await cluster.advance(1_000);
    await write(100, () => 'k');
    assert.deepEqual(stopped(), []);
  });
}

test('without automatic compaction, history raises nospace', async (t) => {
  const { cluster, write, stopped } = await scene(t, 1, { autoCompactionMode: 'off' });
  cluster.members[0].disk.capacityBytes = capacityBytes;
  await assert.rejects(
    write(100, () => 'k'),
    { code: 'no_space' },
  );
  assert.deepEqual(stopped(), []);
});

test('an idle member raises nospace while another program fills its disk', async (t) => {
  const { cluster, write } = await scene(t, 1);
  const [{ disk }] = cluster.members;
  disk.capacityBytes = disk.usedBytes();
  await cluster.advance(10_000);
  await assert.rejects(
    write(1, () => 'k'),
    /the disk is nearly full/,
  );
  disk.capacityBytes = Infinity;
  await cluster.advance(1_000);
  await write(1, () => 'k');
});

test('the full disk of a leader costs neither writes nor history', async (t) => {
  const { cluster, client, run, write } = await scene(t, 3);
  const { leader } = cluster;
  leader.disk.capacityBytes = leader.disk.usedBytes();
  for (let second = 0; second < 12; second++) {
    await write(1, () => 'k', 'small');
    await cluster.advance(1_000);
  }
  assert.equal(leader.isLeader, false);
  assert.equal((await run(new Maintenance(client).status())).compactRevision, 0);
});

test("a returning member frees disk space for its leader's larger snapshot", async (t) => {
  const { cluster, write, stopped } = await scene(t, 3, {
    logEntriesKept: 3,
    logBytesKept: 65_536,
    autoCompactionMode: 'revision',
    autoCompactionRevisions: 1,
    archiveBytes: 0,
  });
  const follower = cluster.members.find(({ isLeader }) => !isLeader);
  await write(100, () => 'k');
  await cluster.advance(10_000);
  follower.disk.capacityBytes = follower.disk.usedBytes() + 600_000;
  follower.pause();
  await cluster.advance(20_000);
  await write(40, (at) => `k/${at}`);
  follower.resume();
  await cluster.advance(10_000);
  assert.deepEqual(stopped(), []);
  assert.equal(follower.revision, cluster.leader.revision);
});
