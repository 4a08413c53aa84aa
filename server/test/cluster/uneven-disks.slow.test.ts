/** The rule: a minority never discards what a healthy majority can hold. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { KeyHistory, Maintenance, Members } from '@lockstep/client';
import { createTestCluster } from '@lockstep/server/testing';
import { Random } from '../../../test/support/random.ts';
import { seedsToRun } from '../../../test/support/seeds.ts';

const value = 'v'.repeat(20_000);
/** Together 3 MB. */
const writes = 150;

async function scene(t: TestContext, members: number, seed = 1) {
  const log: string[] = [];
  const cluster = await createTestCluster({
    members,
    seed,
    diskDelayMs: 5,
    networkDelayMs: 5,
    settings: { walSegmentBytes: 65_536 },
    trace: (line) => void log.push(line),
  });
  t.after(() => cluster[Symbol.asyncDispose]());
  const client = cluster.client();
  const run = <Result>(promise: Promise<Result>) => cluster.advanceUntil(promise);
  await run(client.put('first', ''));
  const write = async (count: number) => {
    for (let at = 0; at < count; at++) await run(client.put('k', value));
  };
  const versions = async () =>
    (await run(new KeyHistory(client).changes('k', { limit: 1_000 }))).events.length;
  const problemsOf = async ({ address }: { address: string }) => {
    const own = cluster.client({ endpoints: address, learnEndpoints: false });
    return (await run(new Maintenance(own).status())).errors.join('\n');
  };
  const discards = () => log.filter((line) => line.includes('history_discarded'));
  return { cluster, client, run, write, versions, problemsOf, discards };
}

for (const seed of seedsToRun([1, 2, 3, 4, 5, 6, 7, 8], 4)) {
  test(`small disks of a minority cost neither history nor writes (seed ${seed})`, async (t) => {
    const random = new Random(seed);
    const size = seed % 4 === 0 ? 5 : 3;
    const { cluster, write, versions, discards } = await scene(t, size, seed);
    const before = random.below(writes / 2);
    await write(before);
    const first = random.below(size);
    const small = cluster.members.filter((_, at) => (at + first) % size < (size - 1) / 2);
    for (const { disk } of cluster.members) disk.capacityBytes = 40e6 + random.below(40e6);
    for (const { disk } of small) disk.capacityBytes = disk.usedBytes() + random.below(4e6);
    await write(writes - before);
    await cluster.advance(10_000);

    assert.equal(await versions(), writes);
    assert.deepEqual(discards(), []);
    for (const member of cluster.members.filter(({ stoppedBy }) => stoppedBy !== undefined)) {
      assert.ok(small.includes(member), `${member.name} had room`);
      assert.match(`${member.stoppedBy?.message}`, /[Ff]ree up (disk|some) space/);
    }
  });

  test(`small disks of a majority give up history, and say so (seed ${seed})`, async (t) => {
    const random = new Random(seed);
    const { cluster, write, versions, problemsOf, discards } = await scene(t, 3, seed);
    const large = random.below(4);
    for (const [at, { disk }] of cluster.members.entries())
      if (at !== large) disk.capacityBytes = 2e6 + random.below(200_000);
    await write(writes);

    const stopped = cluster.members.flatMap(({ stoppedBy }) => stoppedBy ?? []);
    assert.deepEqual(stopped, []);
    const left = await versions();
    assert.ok(left > 1 && left < writes, `${left} versions`);
    assert.match(discards()[0] ?? '', /\w, \w ran low on disk space/);
    const problems = await Promise.all(cluster.members.map(problemsOf));
    assert.match(
      problems.join(),
      /history was compacted early because .*, .* ran low on disk space/,
    );
  });
}

test('the only member that is out of disk space reports it, stops, and returns with all history', async (t) => {
  const { cluster, write, versions, problemsOf } = await scene(t, 3);
  const small = cluster.members.find(({ isLeader }) => !isLeader);
  assert.ok(small !== undefined, 'a follower');
  small.disk.capacityBytes = 2_500_000;
  await write(45);
  assert.match(await problemsOf(small), /not have enough space for the keys and their history/);
  await write(writes - 45);
  assert.match(`${small.stoppedBy?.message}`, /[Ff]ree up (disk|some) space/);
  small.disk.capacityBytes = Infinity;
  small.restart();
  await cluster.advance(5_000);
  assert.equal(small.revision, cluster.leader?.revision);
  assert.equal(await versions(), writes);
});

test('a voter that has been down since before the others started counts as having no disk space', async (t) => {
  const { cluster, write, versions } = await scene(t, 3);
  for (const name of ['b', 'c']) cluster.member(name).disk.capacityBytes = 2e6;
  for (const name of ['a', 'b', 'c']) cluster.kill(name);
  for (const name of ['a', 'b']) cluster.restart(name);
  await cluster.advance(70_000);
  await write(writes);
  assert.equal(cluster.member('b').stoppedBy, undefined);
  assert.ok((await versions()) < writes, 'history was discarded');
});

test('a new member with a small disk costs no history, and votes once it has enough disk space', async (t) => {
  const { cluster, client, run, write, versions, problemsOf } = await scene(t, 1);
  const members = new Members(client);
  const learners = async () => (await run(members.list())).filter((one) => one.isLearner).length;
  await write(50);
  await run(members.add({ peerAddress: cluster.peerAddress('b') }));
  const { disk } = cluster.join('b');
  disk.capacityBytes = 2_800_000;
  await cluster.advance(20_000);
  assert.equal(await versions(), 50);
  assert.equal(await learners(), 1);
  assert.match(
    await problemsOf(cluster.member('a')),
    /b cannot be promoted from learner because .* enough disk space/,
  );
  disk.capacityBytes = Infinity;
  await cluster.advance(20_000);
  assert.equal(await learners(), 0);
});
