/** Caller permissions at a gateway in front of an etcd with authentication enabled. */

import assert from 'node:assert/strict';
import { once as emitted } from 'node:events';
import { test } from 'node:test';
import { Client, DeniedError, Session } from '@lockstep/client';
import { PeriodicJob } from '@lockstep/election';
import { Mutex } from '@lockstep/locks';
import { noEtcd as skip } from '../../support/etcd/etcd-process.ts';
import { until } from '../../support/processes/processes.ts';
import { jwtFlag, startWithUsers } from '../support/gateway-users.ts';

const basic = (name: string, password: string) => `Basic ${btoa(`${name}:${password}`)}`;
const [root, ada] = [basic('root', 'secret'), basic('ada', 'old')];

async function call(address: string, method: string, params: object, authorization?: string) {
  const headers = authorization === undefined ? {} : { authorization };
  const body = JSON.stringify(params);
  const response = await fetch(`http://${address}/v1/${method}`, { method: 'POST', body, headers });
  // biome-ignore lint/suspicious/noExplicitAny: the tests read arbitrary JSON.
  const reply: any = await response.json();
  return { status: response.status, reply, code: reply.error?.data.code };
}

test('the numbers of writes belong to one user at all gateways', { skip }, async (t) => {
  const { endpoints } = await startWithUsers(t, { gateways: 2 });
  const [first = '', second = ''] = endpoints;
  const { clientId } = (await call(first, 'client.register', {}, root)).reply;
  const once = (sequence: number) => ({ clientId, sequence, ackedBelow: 1 });
  for (const address of endpoints) {
    const put = { key: 'config/a', value: 'x', once: once(1) };
    assert.equal((await call(address, 'kv.put', put, ada)).code, 'client_expired');
    const revoked = await call(address, 'lease.revoke', { id: clientId }, ada);
    assert.equal(revoked.code, 'lease_not_found');
  }
  const login = { name: 'root', password: 'secret' };
  const { token } = (await call(first, 'auth.login', login)).reply;
  const put = { key: 'secret', value: 'important', once: once(1) };
  const reply = (await call(first, 'kv.put', put, root)).reply.header.revision;
  // The other gateway has not issued the token, and asks etcd for its user.
  const again = await call(second, 'kv.put', put, `Bearer ${token}`);
  assert.equal(again.reply.header?.revision, reply);
  const read = await call(second, 'kv.range', { key: 'secret' }, root);
  assert.deepEqual([read.reply.kvs[0].value, read.reply.kvs[0].version], ['important', 1]);
});

test('a lock and a job pass on if their process has lost its permissions', { skip }, async (t) => {
  const { endpoints, client, auth } = await startWithUsers(t, {});
  const [holder, leader] = [0, 1].map(
    () => new Client({ endpoints, auth: { name: 'ada', password: 'old' } }),
  );
  assert.ok(holder && leader);
  const runs: string[] = [];
  const startJob = (own: Client, name: string) => {
    const job = new PeriodicJob(own, 'config/job', {
      ttl: 3,
      everyMs: 500,
      task: () => void runs.push(name),
    });
    t.after(() => job.stop());
    return job.run({ onError: () => {} });
  };
  t.after(() => Promise.all([holder, leader].map((one) => one.close({ drainMs: 0 }))));
  const session = await Session.open(holder, { ttl: 3 });
  const lock = await new Mutex(session, 'config/lock').acquire();
  const refused = assert.rejects(startJob(leader, 'ada'), DeniedError);
  await until('the job runs', () => runs.length > 0);
  void startJob(client, 'root');
  await auth.revokePermission('app', { prefix: 'config/' });
  const warned = emitted(process, 'warning');
  // Recent versions of etcd deny the renewal too, so the session ends by itself.
  const isRenewed = await holder.leases.keepAlive(session.leaseId).then(
    () => true,
    () => false,
  );
  await lock.release();
  await new Mutex(client, 'config/lock')
    .acquire({ timeoutMs: 40_000 })
    .then((next) => next.release());
  await until('the other replica runs the job', () => runs.includes('root'));
  await refused;
  assert.match(
    String(isRenewed ? await warned : session.lost.reason),
    isRenewed
      ? /ending the session because .* could not be deleted: .*permission denied/
      : /lease was not renewed in time/,
  );
});

test('a numbered transaction needs permissions for all its keys', { skip }, async (t) => {
  const { endpoints, client } = await startWithUsers(t, {});
  const [address = ''] = endpoints;
  await client.put('secret', 'important');
  const { clientId } = (await call(address, 'client.register', {}, ada)).reply;
  const own = { put: { key: 'config/a', value: 'x' } };
  const txns = [
    { success: [{ put: { key: 'secret', value: 'x' } }] },
    { success: [own, { range: { key: 'secret' } }] },
    { success: [own], failure: [{ deleteRange: { key: 'secret' } }] },
    { compare: [{ key: 'secret', target: 'version', operator: '=', operand: 1 }], success: [own] },
    { success: [own] },
  ];
  const codes = [];
  for (const [at, txn] of txns.entries()) {
    const once = { clientId, sequence: at + 1, ackedBelow: 1 };
    codes.push((await call(address, 'kv.txn', { ...txn, once }, ada)).code);
  }
  assert.deepEqual(codes, [...Array(4).fill('permission_denied'), undefined]);
});

test('callers without permissions are rejected before anything else happens', {
  skip,
}, async (t) => {
  const { endpoints, client } = await startWithUsers(t, {});
  const [address = ''] = endpoints;
  await client.put('config/a', '1');
  const statusOf = async (path: string, authorization = '') => {
    // A response that must not wait comes long before the 600 s of the request.
    const signal = AbortSignal.timeout(60_000);
    const response = await fetch(`http://${address}${path}`, {
      signal,
      headers: { authorization },
    });
    await response.body?.cancel();
    return response.status;
  };
  const wait = 'changedSince=2&waitSeconds=600';
  assert.equal(await statusOf(`/v1/kv/config/a?${wait}`), 401);
  assert.equal(await statusOf(`/v1/kv/secret?${wait}`, ada), 403);
  assert.equal(await statusOf('/v1/watch?prefix=config/&prefix=secret/&initial', ada), 403);
  assert.equal(await statusOf('/v1/watch?prefix=config/&initial', ada), 200);
  assert.equal((await call(address, 'maintenance.hashKv', {}, ada)).code, 'permission_denied');
  assert.equal((await call(address, 'maintenance.requestRates', {})).code, 'user_name_empty');
  assert.equal((await call(address, 'maintenance.requestRates', {}, ada)).status, 200);

  const { header } = await client.put('config/b', '1');
  await client.compact(header.revision);
  assert.equal(await statusOf(`/v1/kv/config/a?${wait}`, ada), 200);
});

test('a request with a password succeeds after a change of users has ended its JWT', {
  skip,
}, async (t) => {
  const { endpoints, client, auth } = await startWithUsers(t, { flags: jwtFlag(300) });
  const [address = ''] = endpoints;
  await client.put('config/a', '1');
  const headers = { authorization: ada };
  for (const path of ['/v1/kv/config/a', '/v1/watch?prefix=config/', '/v1/kv/config/a?keysOnly']) {
    assert.equal((await fetch(`http://${address}/v1/kv/config/a`, { headers })).status, 200);
    await auth.addRole(`other ${path}`);
    const response = await fetch(`http://${address}${path}`, { headers });
    assert.equal(response.status, 200, path);
    await response.body?.cancel();
  }
});

test('a JWT from before a new password cannot administer', { skip }, async (t) => {
  const { endpoints, auth } = await startWithUsers(t, { flags: jwtFlag(300) });
  const [address = ''] = endpoints;
  await auth.grantRole('ada', 'root');
  const { token } = (await call(address, 'auth.login', { name: 'ada', password: 'old' })).reply;
  await auth.changePassword('ada', 'new');
  for (const path of ['auth/role/add', 'maintenance/defragment', 'maintenance/snapshot']) {
    const request = { method: 'POST', body: '{"name":"x"}', headers: { authorization: token } };
    const response = await fetch(`http://${address}/v3/${path}`, request);
    assert.match(await response.text(), /invalid auth token/, path);
  }
  const roles = Array.from({ length: 10 }, (_, at) => `role ${at}`);
  await Promise.all(roles.map((role) => auth.addRole(role)));
});

test('a refused request leaves the lease of another user as it was', { skip }, async (t) => {
  const { endpoints, client, auth } = await startWithUsers(t, {});
  const [address = ''] = endpoints;
  await auth.addRole('no receipts');
  await auth.grantPermission('no receipts', 'readwrite', { prefix: 'bob/' });
  await auth.addUser('bob', 'his');
  await auth.grantRole('bob', 'no receipts');
  await using other = new Client({ endpoints, auth: { name: 'ada', password: 'old' } });
  const requests = {
    permission_denied: (id: string) => other.leases.revoke(id),
    lease_exists: (id: string) => other.leases.grant({ id, ttl: 60 }),
  };
  const codes = [];
  for (const [code, request] of Object.entries(requests)) {
    const { id } = await client.leases.grant({ ttl: 600 });
    await client.put('bob/a', '', { lease: id });
    await assert.rejects(request(id), { code });
    codes.push((await call(address, 'lease.revoke', { id }, basic('bob', 'his'))).code);
  }
  assert.deepEqual(codes, [undefined, undefined]);
  assert.equal((await other.leases.grant({ id: '7', ttl: 60 })).id, '7');
  await assert.rejects(other.leases.grant({ id: '7', ttl: 60 }), { code: 'lease_exists' });
});

test('concurrent writes to a lease with many keys share one check', { skip }, async (t) => {
  const { endpoints, client } = await startWithUsers(t, {});
  const [address = ''] = endpoints;
  const leaseWith = async (...prefixes: string[]) => {
    const { id: lease } = await client.leases.grant({ ttl: 600 });
    for (const prefix of prefixes) {
      const put = (at: number) => ({ put: { key: `${prefix}${at}`, value: '', lease } });
      const success = Array.from({ length: 100 }, (_, at) => put(at));
      assert.equal((await call(address, 'kv.txn', { success }, root)).status, 200);
    }
    return lease;
  };
  const txns = async () => {
    const metrics = await (await fetch(`http://${address}/metrics`)).text();
    return Number(/^etcd_mvcc_txn_total (\d+)/m.exec(metrics)?.[1]);
  };
  const put = async (lease: string) =>
    (await call(address, 'kv.put', { key: 'config/new', value: '', lease }, ada)).code;
  const own = await leaseWith('config/a', 'config/b', 'config/c');
  const before = await txns();
  assert.deepEqual(await Promise.all(Array(20).fill(own).map(put)), Array(20).fill(undefined));
  assert.equal((await txns()) - before, 1);
  const id = await leaseWith('config/a', 'config/b', 'secret/');
  assert.equal((await call(address, 'lease.keepAlive', { id }, ada)).code, 'permission_denied');
});
