import assert from 'node:assert/strict';
import { test } from 'node:test';
import { KeyHistory, Maintenance, op } from '@lockstep/client';
import { createTestCluster } from '@lockstep/server/testing';
import { Random } from '../../src/core/base/random.ts';

const secret = 'hunter2-Xq7';
const smallLogs = {
  snapshotBytesMin: 65_536,
  walSegmentBytes: 65_536,
  logEntriesKept: 3,
  logBytesKept: 65_536,
};

function filesWithSecret(cluster) {
  return cluster.members.flatMap(({ name, disk }) =>
    disk.list().flatMap((fileName) => {
      const file = disk.open(fileName, 'read');
      const has = Buffer.from(file.read(0, file.size())).includes(secret);
      file.close();
      return has ? `${name}/${fileName}` : [];
    }),
  );
}

async function valuesOf(history, key) {
  return (await history.changes(key)).events.map(({ type, kv }) =>
    type === 'put' ? kv.value : null,
  );
}

test('[W-88] an erased value leaves history and all disks, also with crashes and members that were away', async () => {
  for (let seed = 1; seed <= 24; seed++) {
    const random = new Random(seed);
    const settings = seed % 2 === 0 ? smallLogs : { walSegmentBytes: 262_144 };
    await using cluster = await createTestCluster({ members: 3, seed, settings, diskDelayMs: 5 });
    const run = (promise) => cluster.advanceUntil(promise);
    const client = cluster.client({ callTimeoutMs: 30_000 });
    const history = new KeyHistory(client);
    const fill = async () => {
      for (let left = random.below(12); left > 0; left--)
        await run(client.put('other', 'x'.repeat(20_000)));
    };
    await run(client.put('color', 'blue'));
    await run(client.txn({ success: [op.put('pw/a', secret), op.put('pw/gone', secret)] }));
    await fill();
    const away = random.pick(cluster.members);
    if (random.oneIn(2)) away.kill();
    await run(client.put('color', 'red'));
    // This client never acknowledges its replies.
    await run(cluster.client({ callTimeoutMs: 30_000 }).put('pw/a', 'new', { prevKv: true }));
    await run(client.delete('pw/gone'));
    await fill();
    assert.notDeepEqual(filesWithSecret(cluster), []);
    await run(history.erase({ prefix: 'pw/' }));
    for (let crashes = random.below(3); crashes > 0; crashes--) {
      await cluster.advance(random.below(40));
      random.pick(cluster.members).restart();
    }
    if (random.oneIn(2)) await fill();
    if (!away.isUp) away.restart();
    await cluster.advance(10_000);
    assert.deepEqual(filesWithSecret(cluster), [], `seed ${seed}`);
    for (const member of cluster.members) member.restart();
    await cluster.advance(5_000);
    for (const { address } of cluster.members) {
      const own = cluster.client({ endpoints: address, learnEndpoints: false });
      const values = ['pw/a', 'pw/gone', 'color'].map((key) => valuesOf(new KeyHistory(own), key));
      assert.deepEqual(
        await run(Promise.all(values)),
        [['new'], [null], ['red', 'blue']],
        `seed ${seed}`,
      );
      assert.equal((await run(new Maintenance(own).status())).isErasing, undefined);
    }
  }
});

test('a member without disk space for an erasure keeps running, and erases once there is space', async () => {
  await using cluster = await createTestCluster({ members: 1, settings: smallLogs });
  const client = cluster.client();
  for (const value of [secret, 'new']) await cluster.advanceUntil(client.put('pw', value));
  await cluster.advance(1_000);
  const [{ disk }] = cluster.members;
  disk.capacityBytes = disk.usedBytes() + 100;
  await cluster.advanceUntil(new KeyHistory(client).erase('pw'));
  await cluster.advance(5_000);
  await assert.rejects(cluster.advanceUntil(client.put('other', '1')), { code: 'no_space' });
  assert.equal((await cluster.advanceUntil(new Maintenance(client).status())).isErasing, true);
  disk.capacityBytes = Infinity;
  await cluster.advance(5_000);
  assert.deepEqual(filesWithSecret(cluster), []);
});

test('an erased key is unknown at its time, and not absent', async () => {
  await using cluster = await createTestCluster({ members: 1 });
  const client = cluster.client();
  const history = new KeyHistory(client);
  await client.put('d/again', secret);
  const { header } = await client.put('d/gone', secret);
  await client.delete({ prefix: 'd/' });
  await client.put('d/again', 'new');
  await cluster.advanceUntil(history.erase({ prefix: 'd/' }));
  const { value } = await history.at({ prefix: 'd/' }, header.revision).next();
  assert.deepEqual([value.kvs, value.unknown.map(({ key }) => key)], [[], ['d/again', 'd/gone']]);
});

test('a write whose stored reply was erased does not run again', async () => {
  await using cluster = await createTestCluster({ members: 1 });
  const { dial } = cluster.clientOptions();
  let isAway = false;
  const writer = cluster.client({
    dial: (url, ...rest) => dial(isAway ? 'ws://away.test:1' : url, ...rest),
  });
  const client = cluster.client();
  await writer.put('pw', secret);
  cluster.dropReplies(1);
  isAway = true;
  const outcome = writer
    .put('pw', 'new', { prevKv: true, timeoutMs: 60_000 })
    .catch(({ code }) => code);
  await cluster.advance(100);
  await cluster.advanceUntil(new KeyHistory(client).erase('pw'));
  isAway = false;
  assert.equal(await cluster.advanceUntil(outcome), 'reply_evicted');
  assert.equal((await client.get('pw')).version, 2);
});

test('the archive drops each value when it was replaced longer ago than its retention', async () => {
  const settings = { autoCompactionRetentionMs: 1_000, archiveRetentionMs: 100_000 };
  await using cluster = await createTestCluster({ members: 1, settings });
  const client = cluster.client();
  const history = new KeyHistory(client);
  await client.put('gone', 'x');
  await client.put('a', '1');
  await client.delete('gone');
  await client.delete('a');
  const { header } = await client.put('a', '2');
  await cluster.advance(60_000);
  await client.put('a', '3');
  await cluster.advance(30_000);
  assert.deepEqual(await valuesOf(history, 'a'), ['3', '2', null, '1']);
  await cluster.advance(30_000);
  assert.deepEqual(
    [await valuesOf(history, 'a'), await valuesOf(history, 'gone')],
    [['3', '2'], []],
  );
  const earlier = await history.at({ prefix: '' }, header.revision - 3).next();
  assert.equal(earlier.value.complete, false);
  await cluster.advance(60_000);
  assert.deepEqual(await valuesOf(history, 'a'), ['3']);
});
