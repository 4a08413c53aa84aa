/** A follower drops its keys before it loads the leader's snapshot. No client may see the gap. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { rangeMessage } from '../../../server/src/core/messages/requests.ts';
import { MemberStore } from '../../../server/src/member/store.ts';
import { Stage } from './stage.ts';

/** Returns a cluster with a follower that stays in the middle of loading until `finish`. */
async function startLoading(t, before = async (_store) => {}, stateBytesMax = Infinity) {
  const settings = { logBytesKept: 100_000 };
  const stage = await Stage.start({ seed: 1, route: 'member list', role: 'follower', settings });
  t.after(() => stage.close());
  const cluster = stage.world;
  const wait = (work) => cluster.advanceUntil(work);
  const [follower] = cluster.members;
  const client = stage.bystander();
  await wait(client.put('k/first', 'value'));
  const { member } = follower.host;
  await wait(() => member.machine.store.revision === 2);
  const store = new MemberStore(member);
  await wait(before(store));
  member.options.stateBytesMax = stateBytesMax;
  follower.disconnect();
  const { peerAddress } = follower.host;
  for (const { host } of cluster.members) cluster.peers.cut(host.peerAddress, peerAddress);
  for (let n = 0; n < 10; n++) await wait(client.put(`k/${n}`, 'x'.repeat(100_000)));
  await cluster.advance(10_000);
  const { receiver } = member.snapshots;
  const step = receiver.step.bind(receiver);
  receiver.step = () => member.isLoading || step();
  cluster.peers.heal();
  await wait(() => member.isLoading);
  await cluster.advance(100);
  const finish = () => {
    receiver.step = step;
    return wait(() => !member.isLoading);
  };
  return { cluster, wait, member, store, finish };
}

const keys = { key: 'k/', rangeEnd: 'k0' };
const range = rangeMessage.of(keys);
const stale = { serializable: true };

test('a loading member holds no keys, and rejects every read that does not wait for it', async (t) => {
  const { member, store, wait, finish } = await startLoading(t);
  assert.deepEqual([member.machine.stateBytes, store.stamp().revision], [0, 2]);
  const txn = { compares: [], success: [{ type: 'range', request: range }], failure: [] };
  const scan = { ...keys, after: '', revision: 0, limit: 0, bytesMax: 1e9, keysOnly: false };
  const reads = {
    range: () => store.run('kv.range', range, stale),
    scan: () => store.run('kv.scan', scan, stale),
    txn: () => store.run('kv.txn', txn, stale),
    hash: () => store.run('maintenance.hashKv', { revision: 0 }),
    queue: () =>
      store.queuePosition({ key: 'k/first', queues: [keys], relationTo: () => 'blocks' }),
    lease: async () => store.mayUseLease('user', '7'),
  };
  for (const [name, read] of Object.entries(reads))
    await assert.rejects(wait(read()), { code: 'no_leader', message: /catching up/ }, name);
  const waiting = store.run('kv.range', range);
  await finish();
  assert.equal((await wait(waiting)).count, 11);
  assert.equal((await wait(reads.range())).count, 11);
});

test('a watch of past revisions that begins while the member is loading misses nothing', async (t) => {
  const { cluster, store, finish } = await startLoading(t);
  const revisions = [];
  const sink = {
    staysWithoutLeader: true,
    ready: () => true,
    events: (_ids, { revision }) => revisions.push(revision),
    ended: assert.fail,
  };
  store.openWatchStream(sink).create(1, { ranges: [keys], startRevision: 2 });
  await cluster.advance(100);
  await finish();
  await cluster.advance(100);
  assert.deepEqual(revisions, [2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12]);
});

for (const [room, stateBytesMax] of [
  ['room', Infinity],
  ['no room', 0],
]) {
  test(`a backup of the former state continues only with room for both: ${room}`, async (t) => {
    const backups = [];
    const { wait, finish } = await startLoading(
      t,
      async (store) => {
        backups.push(await store.snapshot({}));
      },
      stateBytesMax,
    );
    await finish();
    const [backup] = backups;
    if (stateBytesMax > 0) assert.ok((await wait(backup.next())).length > 0);
    else await assert.rejects(wait(backup.next()), /the backup of revision 2 was canceled/);
  });
}
