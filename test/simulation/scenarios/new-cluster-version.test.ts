import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { noMember } from '../../../server/src/core/raft/types.ts';
import { MemberStore } from '../../../server/src/member/store.ts';
import { newCluster } from '../cluster/new-cluster.ts';
import type { SimCluster } from '../cluster/sim-cluster.ts';
import type { SimHost } from '../cluster/sim-host.ts';

const addRole = { role: 'ops' };

/** Runs until every member has a leader, which is before the cluster version is raised. */
function elect({ hosts, time }: SimCluster): void {
  const hasLeader = ({ member }: SimHost) =>
    member !== undefined && member.raft.leader !== noMember;
  while (!hosts.every(hasLeader)) assert.ok(time.step());
  assert.ok(hosts.every(({ member }) => member?.machine.clusterVersion === 1));
}

function storeOf({ member }: SimHost): MemberStore {
  assert.ok(member !== undefined);
  return new MemberStore(member);
}

describe('a new cluster and requests that need a newer cluster version', () => {
  for (const voters of [1, 3]) {
    test(`accepts them immediately, with ${voters} voters`, async () => {
      const cluster = newCluster({ seed: 5, voters });
      elect(cluster);
      const [host] = cluster.hosts.slice(-1);
      assert.ok(host !== undefined);
      const store = storeOf(host);
      const changed = store.run('auth.roleAdd', addRole);
      const added = store.run('cluster.memberAdd', { peerAddress: 'd:1', learner: false });
      cluster.time.advance(2_000);
      await changed;
      assert.equal((await added).members.length, voters + 1);
      assert.deepEqual(store.auth().roleNames(), ['ops']);
    });
  }

  test('refuses them with cluster_too_old while a member is down, before the call times out', async () => {
    const cluster = newCluster({ seed: 5, voters: 3 });
    elect(cluster);
    const [away] = cluster.hosts.filter((host) => host !== cluster.leader);
    assert.ok(away !== undefined && cluster.leader !== undefined);
    cluster.crash(away);
    const store = storeOf(cluster.leader);
    const refused = assert.rejects(store.run('auth.roleAdd', addRole), { code: 'cluster_too_old' });
    cluster.time.advance(4_500);
    await refused;
    const late = store.run('auth.roleAdd', addRole);
    cluster.start(away);
    cluster.time.advance(3_000);
    await late;
  });
});
