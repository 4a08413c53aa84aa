/** Requests and responses beyond the usual limits, through etcd's API. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Client, op } from '@lockstep/client';
import { EtcdClient } from '../../../server/src/etcd/client/etcd-client.ts';
import { KV } from '../../../server/src/etcd/gen/rpc_pb.ts';
import { noEtcd as skip } from '../../support/etcd/etcd-process.ts';
import { GatewayProcess, planGateways, startGateways } from '../../support/gateways/gateways.ts';
import { Deployment } from '../../support/processes/deployment.ts';
import { until } from '../../support/processes/processes.ts';
import { smallFiles, startCluster } from '../../support/processes/real-cluster.ts';

const raised = ['--max-request-bytes', '10485760', '--max-txn-ops', '1024'];
const all = { key: Buffer.from('s/'), rangeEnd: Buffer.from('s0') };
const put = (name, bytes) => ({ key: Buffer.from(`s/${name}`), value: Buffer.alloc(bytes, 'x') });
const puts = (count) => ({
  success: Array.from({ length: count }, (_, at) => ({
    request: { case: 'requestPut', value: put(`t${at}`, 1) },
  })),
});

async function fill(t, address) {
  const client = new EtcdClient({ endpoints: [address], callTimeoutMs: 60_000 });
  t.after(() => client.close());
  for (let at = 0; at < 4; at++) await client.call(KV.method.put, put(at, 9_000_000));
  await client.call(KV.method.txn, puts(1_000));
  await assert.rejects(client.call(KV.method.txn, puts(1_025)), /too many operations/);
  await assert.rejects(client.call(KV.method.put, put('large', 10_500_000)), /too large/);
  return client;
}

test('a gateway passes on what its etcd takes and answers', { skip }, async (t) => {
  const { endpoints } = await startGateways(t, { gateways: 1, flags: raised });
  const client = await fill(t, endpoints[0]);
  assert.equal((await client.call(KV.method.range, all)).kvs.length, 1_004);
  assert.equal(
    (await client.call(KV.method.deleteRange, { ...all, prevKv: true })).prevKvs.length,
    1_004,
  );
});

test('a gateway with a small heap says that a write has run whose response is too large, and what its record needs', {
  skip,
}, async (t) => {
  const servers = await planGateways({ gateways: 1, flags: ['--max-request-bytes', '10485760'] });
  const [etcd] = servers.members;
  const variables = { NODE_OPTIONS: '--max-old-space-size=96' };
  const gateway = new GatewayProcess(servers.endpoints[0], [`http://${etcd.address}`], [], {
    variables,
  });
  const deployment = new Deployment(servers.members, [gateway]);
  t.after(() => deployment.kill());
  await deployment.start();
  const [direct, client] = [etcd, gateway].map(
    ({ address }) => new EtcdClient({ endpoints: [address], callTimeoutMs: 60_000 }),
  );
  t.after(() => [direct.close(), client.close()]);
  for (let at = 0; at < 18; at++) await direct.call(KV.method.put, put(at, 9_000_000));
  await assert.rejects(client.call(KV.method.range, all), /does not fit in the gateway's heap/);
  await assert.rejects(
    client.call(KV.method.deleteRange, { ...all, prevKv: true }),
    /the request was executed/,
  );
  assert.equal((await client.call(KV.method.range, all)).kvs.length, 0);
  await using own = new Client({ endpoints: gateway.address, callTimeoutMs: 60_000 });
  const txn = (length) =>
    own.txn({ success: Array.from({ length }, (_, at) => op.put(`${at}`, '')) });
  await txn(125);
  await assert.rejects(txn(126), { code: 'too_many_operations', message: /125 by default/ });
});

test("a member takes etcd's flags for larger requests, and reads such values after a restart", async (t) => {
  const cluster = await startCluster(t, 1, [...smallFiles, ...raised]);
  const [member] = cluster.members;
  await until(
    'the cluster has its version',
    async () => (await member.status()).clusterVersion >= 6,
    cluster,
  );
  const client = await fill(t, member.address);
  let nested = puts(1);
  for (let depth = 0; depth < 140; depth++)
    nested = { success: [{ request: { case: 'requestTxn', value: nested } }] };
  await assert.rejects(client.call(KV.method.txn, nested), /too many operations/);
  await member.kill();
  member.start();
  await member.ready();
  const again = new EtcdClient({ endpoints: [member.address], callTimeoutMs: 60_000 });
  t.after(() => again.close());
  assert.equal((await again.call(KV.method.range, all)).kvs.length, 1_004);
});
