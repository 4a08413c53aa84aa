import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type ByteString, RequestError } from '@lockstep/client/internal/protocol';
import { TestStore } from '../../../test/support/members/test-store.ts';
import { JsonApi } from '../../src/api/json/json-api.ts';
import { GatewayService } from '../../src/gateway/service.ts';
import type { Authenticator } from '../../src/service/auth/authenticator.ts';
import { anyone, type Caller } from '../../src/service/caller.ts';
import type { WatchRequest, WatchSink } from '../../src/store.ts';
import { asGatewayStore } from '../support/gateway-store.ts';

const ada: Caller = { name: 'ada', permits: undefined, upstreamUser: { name: 'ada', token: 't' } };

function gateway() {
  const cluster = new TestStore();
  const calls: string[] = [];
  const store = asGatewayStore(cluster, (call, user) => calls.push(`${call} as ${user?.name}`));
  const service = new GatewayService({ store, version: '0', authentication: {} as Authenticator });
  return { cluster, calls, service, api: new JsonApi(service) };
}

test('a gateway sends each request, snapshot and watch as the user of its caller', async () => {
  const { calls, service, api } = gateway();
  await api.call('kv.range', { key: 'a' }, { caller: ada });
  await api.call('kv.range', { key: 'a' }, { caller: anyone });
  (await service.snapshot(ada, { serializable: false })).close();
  const watches = service.openWatches({ ready: () => true } as WatchSink);
  const ranges: WatchRequest['ranges'] = [{ key: 'a' as ByteString, rangeEnd: '' as ByteString }];
  const request = { ranges, startRevision: 0 } as WatchRequest;
  await watches.prepare(request, ada);
  watches.create(1, request, ada, () => {});
  watches.close();
  assert.deepEqual(calls, [
    'forward as ada',
    'kv.range as ada',
    'forward as undefined',
    'kv.range as undefined',
    'snapshot as ada',
    'prepare as ada',
    'create as ada',
  ]);
});

test('a gateway confirms the leader and checks a change of members before it sends the change', async () => {
  const { calls, service } = gateway();
  const added = service.run('cluster.memberAdd', ada, { peerAddress: 'x', learner: false });
  await assert.rejects(added, { code: 'invalid_peer_address' });
  assert.deepEqual(calls, ['confirm as ada']);
});

test('a gateway tries a request eight times while the permissions of the cluster change', async () => {
  const { cluster, calls, service } = gateway();
  cluster.failure = new RequestError('auth_revision_old');
  await assert.rejects(service.run('lease.list', ada, {}), { code: 'auth_revision_old' });
  assert.deepEqual(calls, Array(8).fill('lease.list as ada'));
});
