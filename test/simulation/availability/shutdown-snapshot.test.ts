import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemberStore } from '../../../server/src/member/store.ts';
import { EtcdWorld } from '../gateways/etcd-world.ts';

/** Returns a leader with a lease, and with enough log for a snapshot at its shutdown. */
async function startLeader(t, members) {
  const settings = { snapshotBytesMin: 800_000 };
  const world = await EtcdWorld.start({ seed: 1, members, gateways: 0, revision: 1, settings });
  t.after(() => world.close());
  const { member } = world.leader.host;
  const store = new MemberStore(member);
  const put = { key: 'key', value: 'v'.repeat(200_000), lease: '0' };
  const written = [store.run('kv.put', put), store.run('lease.grant', { id: '7', ttl: 2 })];
  await world.advance(500);
  await Promise.all(written);
  return { world, member };
}

test('no lease expires while a sole member saves the snapshot for its restart', async (t) => {
  const { world, member } = await startLeader(t, 1);
  assert.equal(member.saveForRestart(), true);
  await world.advance(5_000);
  assert.deepEqual([member.saveForRestart(), member.machine.leases.has('7')], [false, true]);
});

test('a member of a cluster keeps its log instead', async (t) => {
  const { member } = await startLeader(t, 3);
  assert.equal(member.saveForRestart(), false);
});
