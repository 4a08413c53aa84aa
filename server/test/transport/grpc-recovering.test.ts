import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:http2';
import { test } from 'node:test';
import { GrpcClient } from '../../../test/support/etcd/grpc-client.ts';
import { http, openApis } from '../../../test/support/members/apis.ts';
import { KV, Lease } from '../../src/etcd/gen/rpc_pb.ts';

/** Returns APIs that have just begun to turn gRPC clients away, and how a lease renewal ended. */
async function recovering(t) {
  const opened = await openApis(t, { limits: { heartbeatMs: 40 } });
  const { apis, store } = opened;
  const client = new GrpcClient(apis.address);
  t.after(() => client.close());
  const renewals = client.open(Lease.method.leaseKeepAlive, () => {});
  await client.call(KV.method.range, { key: Buffer.from('a') });
  const state = { isRecovering: true };
  const status = store.status.bind(store);
  store.status = () => ({ ...status(), ...state });
  const dial = () => {
    const session = connect(`http://${apis.address}`).on('error', () => {});
    t.after(() => session.destroy());
    return session;
  };
  return { opened, state, client, dial, renewal: await renewals.done };
}

async function statusOf(session, path) {
  const [headers] = await once(session.request({ ':path': path }).resume(), 'response');
  return headers[':status'];
}

test('a recovering member sends gRPC clients elsewhere until it has caught up', async (t) => {
  const { opened, state, client, dial, renewal } = await recovering(t);
  assert.deepEqual([renewal.code, renewal.message], [14, 'etcdserver: server stopped']);
  const { message } = await client.call(KV.method.range, {}).catch((error) => error);
  assert.match(message, /GOAWAY|destroyed|closed/);
  const session = dial();
  let isGreeted = false;
  const greeted = once(session, 'remoteSettings').then(() => (isGreeted = true));
  await once(session, 'connect');
  for (let n = 0; n < 3; n++) assert.equal((await http(opened, '/livez')).status, 200);
  assert.equal(isGreeted, false);
  state.isRecovering = false;
  await greeted;
  assert.equal(await statusOf(session, '/livez'), 200);
});

test('a recovering member answers HTTP/2 requests, at once or on an idle connection', async (t) => {
  const { opened, dial } = await recovering(t);
  const idle = dial();
  assert.equal(await statusOf(dial(), '/metrics'), 200);
  await http(opened, '/livez');
  assert.equal(await statusOf(idle, '/livez'), 200);
});

test('a recovering member closes its waiting connections when it stops', async (t) => {
  const { opened, dial } = await recovering(t);
  const session = dial();
  await once(session, 'connect');
  await http(opened, '/livez');
  const closed = new Promise((resolve) => session.once('close', resolve));
  await opened.apis.stop();
  await closed;
  assert.equal(session.destroyed, true);
});
