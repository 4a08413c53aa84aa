/** Runs the commands of the migration guide against an etcd under load. */

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, type TestContext, test } from 'node:test';
import type { EtcdTls } from '../../../server/src/etcd/client/dialing.ts';
import { EtcdClient } from '../../../server/src/etcd/client/etcd-client.ts';
import { Auth, KV, Lease } from '../../../server/src/etcd/gen/rpc_pb.ts';
import { TestAuthority } from '../../support/certificates.ts';
import { EtcdProcess, noEtcd as skip } from '../../support/etcd/etcd-process.ts';
import { freePorts } from '../../support/network/ports.ts';
import { harmless } from '../../support/processes/machine-guard.ts';
import { lockstep, Program, temporaryDirectory, until } from '../../support/processes/processes.ts';
import { startCluster } from '../../support/processes/real-cluster.ts';
import { EtcdWorkload } from '../support/etcd-workload.ts';

const page = readFileSync(new URL('../../../docs/extras/migrate.md', import.meta.url), 'utf8');
const commands = [...page.matchAll(/^ *(lockstep migrate .*)$/gm)].map(([, line = '']) => line);
const [cutOver = '', wayBack = ''] = commands;

function clientOf(t: TestContext, endpoints: readonly string[], tls?: EtcdTls): EtcdClient {
  const client = new EtcdClient({ endpoints, tls, callTimeoutMs: 5_000 });
  t.after(() => client.close());
  return client;
}

async function contentOf(client: EtcdClient): Promise<string[]> {
  const range = { key: Buffer.from('app/'), rangeEnd: Buffer.from('app0') };
  const { kvs } = await client.call(KV.method.range, range);
  return kvs.map(({ key, value, lease }) => `${hex(key)}=${hex(value)} ${lease}`);
}

function hex(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('hex');
}

describe('a migration', { skip }, () => {
  test('from a live etcd and back loses no key when both sides and the command are killed', async (t) => {
    const etcd = await EtcdProcess.start(join(temporaryDirectory(), 'etcd'));
    t.after(() => etcd.kill());
    const cluster = await startCluster(t, 3);
    const [theirs, ours] = [clientOf(t, [etcd.address]), clientOf(t, cluster.endpoints)];
    const type = (line: string): Program => {
      const args = harmless(line.replace('10.0.0.5:2379', etcd.address)).split(' ').slice(1);
      const variables = { LOCKSTEP_ENDPOINTS: cluster.endpoints.join(',') };
      const program = new Program(args, { variables });
      t.after(() => program.kill('SIGKILL'));
      return program;
    };
    const work = new EtcdWorkload(theirs);
    t.after(() => work.stop());
    await work.done(2_000);

    const killed = type(cutOver);
    await killed.said(/caught up/);
    await work.done(500);
    killed.kill('SIGKILL');
    await killed.ended();
    await work.done(500);

    const copy = type(cutOver);
    await copy.said(/caught up/);
    const { leader } = await cluster.leader();
    await leader.kill();
    await work.done(500);
    leader.start();
    await etcd.kill();
    await etcd.run();
    await work.done(500);
    await work.compact();
    await work.done(500);
    await work.stop();

    copy.kill('SIGINT');
    assert.deepEqual(await copy.ended(60_000), { code: 0, signal: null }, copy.describe());
    const before = await contentOf(theirs);
    assert.ok(before.length > 50, `${before.length} keys`);
    assert.deepEqual(await contentOf(ours), before);
    assert.match(copy.stdout, new RegExp(`Done: both sides have the same ${before.length} keys`));

    const here = new EtcdWorkload(ours);
    t.after(() => here.stop());
    await here.done(500);
    const back = type(wayBack);
    // The revision of etcd is first raised by thousands of writes.
    await back.said(/caught up/, 60_000);
    await here.done(500);
    await here.stop();
    back.kill('SIGINT');
    assert.deepEqual(await back.ended(60_000), { code: 0, signal: null }, back.describe());
    const after = await contentOf(ours);
    assert.notDeepEqual(after, before);
    assert.deepEqual(await contentOf(theirs), after);
    const revisions = [theirs, ours].map(async (client) => {
      const { header } = await client.call(KV.method.range, { key: Buffer.from('app/') });
      return Number(header?.revision);
    });
    const [atEtcd = 0, atLockstep = 0] = await Promise.all(revisions);
    assert.ok(atEtcd > atLockstep, `${atEtcd} is above ${atLockstep}`);
  });

  test('keeps the remaining time of a lease that is not renewed, and the TTL of a renewed lease', async (t) => {
    const etcd = await EtcdProcess.start(join(temporaryDirectory(), 'etcd'));
    t.after(() => etcd.kill());
    const cluster = await startCluster(t, 1);
    const [theirs, ours] = [clientOf(t, [etcd.address]), clientOf(t, cluster.endpoints)];
    const timeOf = async (client: EtcdClient, ID: string) => {
      const { TTL, grantedTTL } = await client.call(Lease.method.leaseTimeToLive, { ID });
      return { left: Number(TTL), granted: Number(grantedTTL) };
    };
    for (const [ID, TTL] of [
      ['11', 20n],
      ['12', 3_600n],
    ] as const) {
      await theirs.call(Lease.method.leaseGrant, { ID, TTL });
      const put = { key: Buffer.from(`app/${ID}`), lease: ID };
      await theirs.call(KV.method.put, put);
    }
    await until('half of the TTL is over', async () => (await timeOf(theirs, '11')).left < 9);
    const args = ['migrate', '--from', etcd.address, '--prefix', 'app/', '--until-caught-up'];
    const variables = { LOCKSTEP_ENDPOINTS: cluster.endpoints.join(',') };
    const { code, stdout, stderr } = await lockstep(args, { variables });
    assert.deepEqual([code, stderr], [0, '']);
    assert.match(stdout, /, with 2 leases copied/);
    assert.ok((await timeOf(ours, '11')).left < 10);
    assert.equal((await timeOf(ours, '12')).granted, 3_600);
    assert.deepEqual(await contentOf(ours), await contentOf(theirs));
    await until('the lease has expired', async () => (await contentOf(ours)).length === 1);
  });

  test('works with client certificates and users on both sides', async (t) => {
    const authority = new TestAuthority(t);
    const [server, client] = [authority.issue('server'), authority.issue('client')];
    const files = ['--cert-file', server.certFile, '--key-file', server.keyFile];
    const flags = [...files, '--trusted-ca-file', authority.caFile, '--client-cert-auth'];
    const [port, own] = await freePorts(2);
    const health = `127.0.0.1:${port}`;
    const etcd = await EtcdProcess.start(join(temporaryDirectory(), 'etcd'), { flags, health });
    t.after(() => etcd.kill());
    const listen = `127.0.0.1:${own}`;
    const directory = join(temporaryDirectory(), 'lockstep');
    const member = new Program([
      ...['serve', '--listen', listen, '--data-dir', directory, '--wal-segment-bytes', '1048576'],
      ...flags,
    ]);
    t.after(() => member.kill('SIGKILL'));
    await member.serving;

    const tls = { ca: authority.ca, cert: client.cert, key: client.key };
    for (const [address, password] of [
      [etcd.address, 'theirs'],
      [listen, 'ours'],
    ] as const) {
      const endpoint = clientOf(t, [address], tls);
      await until('users can be added', () =>
        endpoint.call(Auth.method.userAdd, { name: 'root', password }).then(() => true),
      );
      await endpoint.call(KV.method.put, { key: Buffer.from(`${password}/a`) });
      await endpoint.call(Auth.method.userGrantRole, { user: 'root', role: 'root' });
      const reader = { name: 'reader', password };
      await endpoint.call(Auth.method.userAdd, reader);
      await endpoint.call(Auth.method.roleAdd, { name: 'reader' });
      const perm = { key: Buffer.from(`${password}/`), rangeEnd: Buffer.from(`${password}0`) };
      await endpoint.call(Auth.method.roleGrantPermission, { name: 'reader', perm });
      await endpoint.call(Auth.method.userGrantRole, { user: 'reader', role: 'reader' });
      // Newer versions of etcd refuse the list of leases to a user who may not read this key.
      await endpoint.call(Lease.method.leaseGrant, { ID: '11', TTL: 600n });
      await endpoint.call(KV.method.put, { key: Buffer.from('other'), lease: '11' });
      await endpoint.call(Auth.method.authEnable, {});
    }
    const shown = (before: string): string[] => [
      `--${before}cacert`,
      authority.caFile,
      `--${before}cert`,
      client.certFile,
      `--${before}key`,
      client.keyFile,
    ];
    const type = (user: string) =>
      lockstep([
        ...['migrate', '--from', etcd.address, '--prefix', 'theirs/', '--until-caught-up'],
        ...[...shown('etcd-'), '--etcd-user', user],
        ...['--endpoints', listen, ...shown(''), '--user', 'root:ours'],
      ]);
    const refused = await type('root:wrong');
    assert.equal(refused.code, 1);
    assert.match(
      refused.stderr,
      /the source rejected the request: etcdserver: authentication failed/,
    );
    const done = await type('reader:theirs');
    assert.equal(done.code, 0);
    assert.equal(done.stderr, '');
    assert.match(done.stdout, /Done: both sides have the same 1 key as of/);
  });
});
