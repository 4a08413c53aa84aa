/** Gateways in front of real Lockstep members. */

import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { stat } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { Client, LiveCache } from '@lockstep/client';
import { TestAuthority } from '../../support/certificates.ts';
import { gatewaysTo, startLockstepGateways } from '../../support/gateways/gateways.ts';
import { freePorts } from '../../support/network/ports.ts';
import {
  http,
  lockstep,
  Program,
  temporaryDirectory,
  until,
} from '../../support/processes/processes.ts';

async function post(address: string, method: string, params: object): Promise<unknown> {
  const { status, body } = await http(address, `/v1/${method}`, {
    method: 'POST',
    body: JSON.stringify(params),
  });
  assert.equal(status, 200, body);
  return JSON.parse(body);
}

test('writes run once while a gateway and a member are killed, and the client survives', async (t) => {
  const { cluster, gateways, endpoints } = await startLockstepGateways(t);
  const client = new Client({ endpoints });
  t.after(() => client.close());
  await client.ready();
  const used = gateways.findIndex(({ address }) => client.endpoint?.includes(address));
  const faults = new Map([
    [100, () => gateways[used]?.kill()],
    [300, () => cluster.member(0).kill()],
    [500, async () => gateways[used]?.start()],
  ]);
  const writes = 600;
  const written: Promise<unknown>[] = [];
  for (let at = 0; at < writes; at++) {
    void faults.get(at)?.();
    written.push(client.put('counter', String(at)));
    if (at % 20 === 19) await written[at - 10];
  }
  await Promise.all(written);
  assert.equal((await client.get('counter'))?.version, writes);
  const receipts = await post(cluster.member(1).address, 'kv.range', { prefix: '' });
  assert.equal((receipts as { readonly count: number }).count, 1, 'only the counter is stored');
});

test('a gateway offers the abilities of its members', async (t) => {
  const { cluster, endpoints } = await startLockstepGateways(t, { gateways: 1 });
  const [gateway = ''] = endpoints;
  const run = async (...args: string[]): Promise<string> => {
    const { code, stdout, stderr } = await lockstep([...args, '--endpoints', gateway]);
    assert.equal(code, 0, `${args.join(' ')}: ${stderr}`);
    return stdout;
  };
  await run('put', 'a', '1');
  const [status] = JSON.parse(await run('status', '--output', 'json'));
  const direct = await cluster.members.find(({ name }) => name === status.status.name)?.status();
  assert.equal(status.status.clusterVersion, direct?.clusterVersion);
  assert.equal(status.status.keys, 1);
  assert.match(await run('status', '--cluster'), /cluster version/);
  const list = JSON.parse(await run('member', 'list', '--output', 'json'));
  const shown = list.map((one: { name: string; clientAddress: string }) => [
    one.name,
    one.clientAddress,
  ]);
  assert.deepEqual(shown.sort(), [...['a', 'b', 'c'].map((name) => [name, ''])]);
  assert.doesNotMatch(await run('member', 'list'), /not started/);
  const backup = join(temporaryDirectory(), 'backup.snap');
  await run('snapshot', 'save', backup);
  assert.ok((await stat(backup)).size > 0);
  assert.equal((await lockstep(['snapshot', 'status', backup])).code, 0);
  await post(gateway, 'kv.compact', { revision: 1_000, advance: true });
  const { header } = (await post(gateway, 'kv.put', { key: 'a', value: '2' })) as {
    readonly header: { readonly revision: number };
  };
  assert.ok(header.revision > 1_000);
  await run('compact', String(header.revision));
  const binary = { base64: '/w==' };
  await post(gateway, 'kv.put', { key: binary, value: '' });
  const { stdout } = await lockstep(['get', '', '--prefix', '--output', 'json'], {
    variables: { LOCKSTEP_ENDPOINTS: cluster.endpoints.join() },
  });
  assert.equal(JSON.parse(stdout).count, 2, 'members store no receipts, so all keys are free');
  const rates = (await post(gateway, 'maintenance.requestRates', {})) as { samples: unknown[] };
  assert.ok(Array.isArray(rates.samples));
});

test('a gateway passes on the users of its members, and moves the leader', async (t) => {
  const { cluster, endpoints } = await startLockstepGateways(t, { gateways: 1 });
  const [gateway = ''] = endpoints;
  const run = (args: readonly string[], user = 'root', password = 'secret') =>
    lockstep([...args, '--endpoints', gateway], {
      variables: { LOCKSTEP_USER: user, LOCKSTEP_PASSWORD: password },
    });
  const add = (name: string, password: string) =>
    lockstep(['user', 'add', name, '--endpoints', gateway], { input: `${password}\n` });
  for (const [name, password] of [
    ['root', 'secret'],
    ['ada', 'lovelace'],
  ] as const) {
    const { code, stderr } = await add(name, password);
    assert.equal(code, 0, stderr);
  }
  await post(gateway, 'auth.userGrantRole', { name: 'root', role: 'root' });
  await post(gateway, 'auth.enable', {});
  assert.equal((await run(['put', 'a', '1'])).code, 0);
  const refused = await run(['put', 'a', '2'], 'ada', 'lovelace');
  assert.match(refused.stderr, /permission denied/);
  const anonymous = await http(gateway, '/v1/kv/a');
  assert.equal(anonymous.status, 401, anonymous.body);
  const { leader } = await cluster.leader();
  const [target] = cluster.others(leader);
  const { header } = (await target?.status()) ?? assert.fail('there is one leader');
  const moved = await run(['move-leader', header.memberId]);
  assert.equal(moved.code, 0, moved.stderr);
  assert.equal((await cluster.leader()).leader, target);
});

test('a gateway begins anew when its members start again without their data', async (t) => {
  const options = { members: 1, gateways: 1 };
  const { cluster, gateways, endpoints } = await startLockstepGateways(t, options);
  const client = new Client({ endpoints });
  t.after(() => client.close({ drainMs: 0 }));
  await client.put('a', 'old');
  const cache = await LiveCache.open(client, { prefix: '' });
  assert.equal(cache.size, 1);
  const member = cluster.member(0);
  await member.kill();
  rmSync(member.plan.dataDir, { recursive: true });
  member.start();
  await until('the cache has the keys of the new history', () => cache.size === 0, gateways[0]);
  await client.put('b', 'new');
  await until('the cache follows', () => cache.get('b')?.value === 'new', gateways[0]);
  assert.equal(gateways[0]?.program.exit, undefined);
});

test('the certificate of the gateway gives its clients no permissions at the members', async (t) => {
  const authority = new TestAuthority(t);
  const [server, root] = [authority.issue('member'), authority.issue('root')];
  const [port, peerPort] = await freePorts(2);
  const address = `127.0.0.1:${port}`;
  const member = new Program([
    ...['serve', '--listen', address, '--peer-listen', `127.0.0.1:${peerPort}`],
    ...['--data-dir', temporaryDirectory(), '--trusted-ca-file', authority.caFile],
    ...['--cert-file', server.certFile, '--key-file', server.keyFile],
  ]);
  t.after(() => member.kill('SIGKILL'));
  await member.serving;
  const { endpoints } = await gatewaysTo(t, [`https://${address}`], 1, [
    ...['--upstream-trusted-ca-file', authority.caFile],
    ...['--upstream-cert-file', root.certFile, '--upstream-key-file', root.keyFile],
  ]);
  const [gateway = ''] = endpoints;
  await post(gateway, 'kv.put', { key: 'a', value: '1' });
  await post(gateway, 'auth.userAdd', { name: 'root', password: 'secret' });
  await post(gateway, 'auth.userGrantRole', { name: 'root', role: 'root' });
  await post(gateway, 'auth.enable', {});
  assert.equal((await http(gateway, '/v1/kv/a', { method: 'PUT', body: '2' })).status, 401);
  const { token } = (await post(gateway, 'auth.login', { name: 'root', password: 'secret' })) as {
    readonly token: string;
  };
  const client = new Client({ endpoints: gateway, auth: { token } });
  t.after(() => client.close());
  assert.equal((await client.get('a'))?.value, '1');
});
