/** etcd 3.7 omits the leases from keys-only ranges, which no client of a gateway should notice. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Client, op, Session } from '@lockstep/client';
import { Election } from '@lockstep/election';
import { Mutex } from '@lockstep/locks';
import { EtcdClient } from '../../../server/src/etcd/client/etcd-client.ts';
import { KV } from '../../../server/src/etcd/gen/rpc_pb.ts';
import { lockstep } from '../../support/command.ts';
import { EtcdProcess, noEtcd as skip } from '../../support/etcd/etcd-process.ts';
import { omitLeases } from '../../support/etcd/etcd-without-leases.ts';
import { GatewayProcess } from '../../support/gateways/gateways.ts';
import { freePorts } from '../../support/network/ports.ts';
import { http, temporaryDirectory } from '../../support/processes/processes.ts';
import { startCluster } from '../../support/processes/real-cluster.ts';

async function start(t) {
  const etcd = await EtcdProcess.start(temporaryDirectory());
  const proxy = await omitLeases(t, etcd.address);
  const [port] = await freePorts(1);
  const gateway = new GatewayProcess(`127.0.0.1:${port}`, [`http://${proxy.address}`]);
  const client = new Client({ endpoints: [gateway.address] });
  t.after(async () => {
    await client.close({ drainMs: 0 });
    await Promise.all([gateway.kill(), etcd.kill()]);
  });
  await gateway.run();
  return { etcd, proxy, gateway, client, session: await Session.open(client) };
}

test('keys-only reads have their leases, without transferring values', { skip }, async (t) => {
  const { proxy, client, session } = await start(t);
  const id = session.leaseId;
  for (const key of ['k/c', 'k/a', 'k/d', 'k/b'])
    await client.put(key, key.repeat(100_000), key === 'k/a' ? {} : { lease: id });
  const direct = new EtcdClient({ endpoints: [proxy.address], callTimeoutMs: 5_000 });
  t.after(() => direct.close());
  const raw = await direct.call(KV.method.range, { key: Buffer.from('k/b'), keysOnly: true });
  assert.equal(raw.kvs[0].lease, '0');

  const leased = (kvs) => kvs.map(({ key, lease }) => `${key} ${lease === id}`);
  const read = async (selector, options = {}) =>
    leased((await client.range(selector, { keysOnly: true, ...options })).kvs);
  const [prefix, all] = [{ prefix: 'k/' }, ['k/a false', 'k/b true', 'k/c true', 'k/d true']];
  assert.deepEqual(await read(prefix), all);
  assert.deepEqual(await read(prefix, { limit: 2 }), all.slice(0, 2));
  assert.deepEqual(await read(prefix, { limit: 2, sortTarget: 'create', sortOrder: 'ascend' }), [
    all[2],
    all[0],
  ]);
  assert.deepEqual((await Promise.all([read('k/a'), read('k/b')])).flat(), all.slice(0, 2));
  const scanned = [];
  for await (const kv of client.scan(prefix, { keysOnly: true })) scanned.push(kv);
  assert.deepEqual(leased(scanned), all);

  const get = op.range(prefix, { keysOnly: true });
  const { results, header } = await client.txn().do(get, op.put('k/b', ''), get).commit();
  assert.deepEqual(leased(results[0].kvs), all);
  assert.deepEqual(leased(results[2].kvs), all.with(1, 'k/b false'));
  assert.deepEqual(await read(prefix, { revision: header.revision - 1 }), all);
  assert.ok(proxy.responseBytesMax < 10_000, `${proxy.responseBytesMax} bytes`);
});

test('reading the leases makes etcd load only a few values at a time', { skip }, async (t) => {
  const { proxy, client, session } = await start(t);
  const keys = Array.from({ length: 1_100 }, (_, n) => `k/${(n * 7) % 1_100}`);
  const leases = new Map(keys.map((key, n) => [key, n % 3 === 0 ? session.leaseId : undefined]));
  for (let at = 0; at < keys.length; at += 100) {
    const puts = keys.slice(at, at + 100).map((key) => op.put(key, '', { lease: leases.get(key) }));
    await client.txn({ success: puts });
  }
  for (const [options, count] of [
    [{}, 1_100],
    [{ limit: 200, sortTarget: 'mod', sortOrder: 'descend' }, 200],
    [{ minModRevision: (await client.get(keys[1_000])).modRevision }, 100],
  ]) {
    const { kvs } = await client.range({ prefix: 'k/' }, { keysOnly: true, ...options });
    assert.equal(kvs.length, count);
    for (const { key, lease } of kvs) assert.equal(lease === session.leaseId, !!leases.get(key));
  }
  assert.equal(proxy.sortedValuesMax, 16);
});

test('a compaction before the leases are read repeats a read, but not a write', {
  skip,
}, async (t) => {
  const { etcd, proxy, client, session } = await start(t);
  await client.put('k/a', '', { lease: session.leaseId });
  const direct = new EtcdClient({ endpoints: [etcd.address], callTimeoutMs: 5_000 });
  t.after(() => direct.close());
  let compactions = 0;
  const compactOnce = () => {
    proxy.beforeResponse = async () => {
      proxy.beforeResponse = async () => {};
      const { header } = await direct.call(KV.method.put, { key: Buffer.from('other') });
      await direct.call(KV.method.compact, { revision: header.revision, physical: true });
      compactions++;
    };
  };

  compactOnce();
  const { kvs } = await client.range({ prefix: 'k/' }, { keysOnly: true });
  assert.deepEqual([compactions, kvs.map(({ lease }) => lease)], [1, [session.leaseId]]);

  compactOnce();
  const get = op.range({ prefix: 'k/' }, { keysOnly: true });
  await assert.rejects(client.txn().do(get, op.put('w', '')).commit(), { code: 'reply_evicted' });
  assert.deepEqual([compactions, (await client.get('w'))?.version], [2, 1]);
});

test('locks and leaders are visible to a gateway and to migrate', { skip }, async (t) => {
  const { proxy, gateway, session } = await start(t);
  await new Mutex(session, 'nightly').acquire();
  await new Election(session.client, 'billing', { identity: 'host-a' }).campaign();
  const listed = await lockstep(['inspect', 'lock', '--endpoints', gateway.address]);
  assert.match(String(listed.stdout), /nightly/);
  assert.match((await http(gateway.address, '/v1/election/billing')).body, /host-a/);

  const { endpoints } = await startCluster(t, 1);
  const flags = [
    '--prefix',
    'nightly/',
    '--from',
    `http://${proxy.address}`,
    '--endpoints',
    endpoints.join(),
  ];
  assert.match((await lockstep(['migrate', ...flags])).stderr, /lock.*nightly|nightly.*lock/s);
  const copied = await lockstep([
    'get',
    '',
    '--prefix',
    '--keys-only',
    '--endpoints',
    endpoints.join(),
  ]);
  assert.equal(String(copied.stdout), '');
});
