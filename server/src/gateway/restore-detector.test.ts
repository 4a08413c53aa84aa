import assert from 'node:assert/strict';
import { test } from 'node:test';
import { bytes } from '../../test/support/fake-etcd.ts';
import { UpstreamWatchRig as Rig } from '../../test/support/upstream-watch-rig.ts';
import { noLease } from '../core/model.ts';
import type { WatchEnd } from '../store.ts';

/** Watches the key "a" through the gateway. */
async function watched(rig: Rig, comparesHistory = false) {
  const [seen, ends]: [number[], WatchEnd[]] = [[], []];
  const stream = rig.watches.openWatchStream({
    comparesHistory,
    ready: () => true,
    events: (_ids, { revision }) => seen.push(revision),
    progress: () => {},
    ended: (_id, end) => ends.push(end),
  });
  const request = {
    ranges: [{ key: bytes('a'), rangeEnd: bytes('b') }],
    startRevision: 0,
    credits: undefined,
    prevKv: false,
    noPut: false,
    noDelete: false,
    keysOnly: false,
    progressNotify: false,
  };
  await stream.prepare(request, undefined);
  stream.create(1, request, undefined);
  await rig.pass();
  return { seen, ends };
}

test('a gateway notices a cluster that was emptied, also if new writes have passed the old revision', async () => {
  for (const writes of [0, 1, 2, 9]) {
    const rig = new Rig();
    rig.put('a');
    const { seen } = await watched(rig);
    rig.put('a');
    await rig.pass();
    assert.deepEqual(seen, [3]);
    rig.etcd.empty();
    for (let write = 0; write < writes; write++) rig.put('b');
    await rig.pass(5_000);
    assert.equal(rig.replacements, 1, `after ${writes} writes`);
    rig.put('a');
    await rig.pass();
    assert.deepEqual(seen, [3], 'the watch has no events of the other history');
  }
});

test('a gateway without watches notices a restore by the log of the cluster', async () => {
  const rig = new Rig();
  rig.put('a');
  rig.etcd.logIndex = 500;
  await rig.history.compareProgress();
  rig.etcd.logIndex = 490;
  const catchingUp = rig.history.compareProgress();
  rig.etcd.logIndex = 500;
  await catchingUp;
  assert.equal(rig.replacements, 0, 'a member may be behind');
  rig.etcd.logIndex = 20;
  await rig.history.compareProgress();
  assert.equal(rig.replacements, 1);
});

test('a write through the gateway shows a restore, also if new writes have passed its revision', async () => {
  const rig = new Rig();
  const [written] = rig.etcd.write((txn) => {
    txn.put({ key: bytes('receipt'), value: bytes(''), lease: noLease });
  });
  assert.ok(written !== undefined);
  rig.history.received(written, undefined);
  rig.history.lost();
  await rig.history.confirm(undefined);
  rig.etcd.empty();
  rig.put('b');
  rig.put('b');
  rig.history.lost();
  await assert.rejects(rig.history.confirm(undefined), { code: 'no_leader' });
  assert.equal(rig.replacements, 1);
});

test('a gateway continues the watches of a cluster that was only unreachable', async () => {
  const rig = new Rig();
  const { seen, ends } = await watched(rig);
  rig.put('a');
  await rig.pass();
  rig.etcd.isReachable = false;
  rig.etcd.disconnect();
  rig.put('a');
  await rig.pass(2_000);
  rig.etcd.isReachable = true;
  await rig.pass(3_000);
  assert.deepEqual([seen, ends, rig.replacements], [[2, 3], [], 0]);
});

test('the watches of clients that would continue after an old revision end as after a compaction', async () => {
  const rig = new Rig();
  const [plain, comparing] = [await watched(rig), await watched(rig, true)];
  rig.put('a');
  await rig.pass();
  rig.watches.endReplaced();
  assert.deepEqual(plain.ends, [{ reason: 'compacted', resumeRevision: 3, compactRevision: 3 }]);
  assert.deepEqual(comparing.ends, []);
});

/** A cluster that tells no index of its log. Only ada may read the change that she has seen. */
async function withUsers() {
  const rig = new Rig();
  const [seen] = rig.etcd.write((txn) => {
    txn.put({ key: bytes('a'), value: bytes(''), lease: noLease });
  });
  assert.ok(seen !== undefined);
  rig.history.received(seen, { name: 'ada', token: 'expired' });
  await rig.history.compareProgress();
  rig.etcd.refusedTokens = new Set(['expired']);
  rig.etcd.refused.add('bob');
  rig.history.lost();
  return { rig, ada: { name: 'ada', token: 'a' }, bob: { name: 'bob', token: 'b' } };
}

test('a gateway tells a restore with a bumped revision from a compaction', async (t) => {
  for (const [revision, replacements] of [
    [5_000_000, 0],
    [990_000_000, 1],
  ] as const) {
    const { rig, ada } = await withUsers();
    rig.put('a');
    rig.etcd.compact(3);
    t.mock.method(rig.etcd, 'confirmLeader', async () => ({ revision, term: 1 }));
    await rig.etcd.currentRevision();
    await Promise.allSettled([rig.history.confirmWrite(ada)]);
    assert.equal(rig.replacements, replacements);
  }
});

test('the expired token of one user does not stop the watches of another', async () => {
  const { rig, bob } = await withUsers();
  await rig.history.confirm(bob);
  assert.ok(rig.history.isConfirmed);
});

test('the expired token of one user does not hide a restore from another', async () => {
  const { rig, bob } = await withUsers();
  rig.etcd.empty();
  await assert.rejects(rig.history.confirmWrite(bob), { code: 'timeout' });
  assert.equal(rig.replacements, 1);
});

test('a change that nobody could read is compared when its user returns', async () => {
  const { rig, ada, bob } = await withUsers();
  rig.etcd.empty();
  rig.put('b');
  await rig.history.confirm(bob);
  await assert.rejects(rig.history.confirm(ada), { code: 'no_leader' });
  assert.equal(rig.replacements, 1);
});
