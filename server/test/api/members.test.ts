import assert from 'node:assert/strict';
import { test } from 'node:test';
import { TestStore } from '../../../test/support/members/test-store.ts';
import { JsonApi } from '../../src/api/json/json-api.ts';
import { MemberService } from '../../src/service/member-service.ts';
import { refuses, throughEveryApi } from '../support/every-api.ts';

const peerAddress = '10.0.0.4:2380';

throughEveryApi((scenario) => {
  scenario(
    '[W-90] [W-91] cluster.members lists the members, and every change returns the new list',
    async ({ call, open }) => {
      assert.equal((await call('cluster.members', {})).members.length, 1);
      assert.equal((await call('cluster.members', { linearizable: true })).members[0].name, 'a');
      const added = await call('cluster.memberAdd', { peerAddress });
      const { memberId } = added.member;
      assert.deepEqual(added.member, {
        memberId,
        name: '',
        clientAddress: '',
        peerAddress,
        isLearner: true,
        promotes: true,
      });
      assert.equal(added.members.length, 2);
      await call('cluster.memberRemove', { memberId });
      const learner = await call('cluster.memberAdd', { peerAddress, learner: true });
      assert.equal(learner.member.promotes, undefined);
      await call('cluster.memberRemove', { memberId: learner.member.memberId });
      const replaced = await call('cluster.memberReplace', { memberId: '7', peerAddress });
      assert.equal(replaced.member.replaces, '7');
      await call('cluster.memberRemove', { memberId: replaced.member.memberId });
      const moved = await call('cluster.memberUpdate', { memberId: '7', peerAddress });
      assert.equal(moved.members[0].peerAddress, peerAddress);
      open.store.hasLeader = false;
      assert.equal((await call('cluster.members', {})).members.length, 1);
    },
  );

  scenario('[W-94] refused member changes have the error texts of etcd', async (api) => {
    const unknown = ['member_not_found', 'etcdserver: member not found'] as const;
    await refuses(api, 'cluster.memberRemove', { memberId: '9' }, unknown);
    await refuses(api, 'cluster.memberPromote', { memberId: '9' }, unknown);
    await refuses(api, 'cluster.memberUpdate', { memberId: '9', peerAddress }, unknown);
    await refuses(api, 'cluster.memberPromote', { memberId: '7' }, [
      'not_a_learner',
      'etcdserver: can only promote a learner member',
    ]);
    await refuses(api, 'cluster.memberRemove', { memberId: '7' }, [
      'not_enough_started_members',
      'etcdserver: re-configuration failed due to not enough started members',
    ]);
    for (const bad of [
      '',
      'd',
      'd:0',
      ':1',
      '0.0.0.0:2380',
      '[::]:2380',
      'http://d:1',
      'a:1,b:1',
    ]) {
      await refuses(api, 'cluster.memberAdd', { peerAddress: bad }, [
        'invalid_peer_address',
        `etcdserver: given member URLs are invalid; ${JSON.stringify(bad)} is not a peer address (host:port)`,
      ]);
    }
    await refuses(api, 'cluster.memberAdd', {}, [
      'invalid_params',
      'params.peerAddress is missing: cluster.memberAdd requires a host:port address',
    ]);
    await refuses(api, 'cluster.memberAdd', { peerAddress: 7 }, [
      'invalid_params',
      'params.peerAddress must be a host:port address',
    ]);
  });
});

test('changing the members requires an administrator', async () => {
  const store = new TestStore();
  const api = new JsonApi(new MemberService({ store, version: '0' }));
  const caller = {
    name: 'writer',
    permits: ({ action }: { action: string }) => action !== 'administer',
  };
  const denied = { code: 'permission_denied' };
  const memberId = '7';
  for (const call of [
    async () => api.call('cluster.memberAdd', { peerAddress }, { caller }),
    async () => api.call('cluster.memberRemove', { memberId }, { caller }),
    async () => api.call('cluster.memberUpdate', { memberId, peerAddress }, { caller }),
    async () => api.call('cluster.memberPromote', { memberId }, { caller }),
    async () => api.call('cluster.memberReplace', { memberId, peerAddress }, { caller }),
  ]) {
    await assert.rejects(call, denied);
  }
  assert.equal(store.calls, 0, 'the store gets no calls');
  await api.call('cluster.members', { linearizable: true }, { caller });
});
