/** Moves snapshots between etcd and Lockstep with the tools of both. */
import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { appendFileSync, cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, type TestContext, test } from 'node:test';
import { EtcdClient } from '../../../server/src/etcd/client/etcd-client.ts';
import { Permission_Type } from '../../../server/src/etcd/gen/auth_pb.ts';
import { Auth, KV, Lease } from '../../../server/src/etcd/gen/rpc_pb.ts';
import { EtcdProcess } from '../../support/etcd/etcd-process.ts';
import { temporaryDirectory } from '../../support/processes/processes.ts';
import { planMembers, startCluster } from '../../support/processes/real-cluster.ts';
import { offline, saved, serveRestored } from '../support/backups.ts';

const isMissing = [
  ['etcd', '--version'],
  ['etcdctl', 'version'],
].some(([name = '', word = '']) => spawnSync(name, [word]).error !== undefined);
const skip = isMissing && "etcd is missing; install Debian's packages etcd-server and etcd-client";
const all = { key: Buffer.from('\0'), rangeEnd: Buffer.from('\0') };
const root = { name: 'root', password: 'secret' };
const ann = { name: 'ann', password: 'hers' };

function clientOf(t: TestContext, endpoint: string, user?: typeof root): EtcdClient {
  const client = new EtcdClient({ endpoints: [endpoint], user, callTimeoutMs: 5_000 });
  t.after(() => client.close());
  return client;
}

function etcdctl(words: readonly string[], endpoint = '', user = root): string {
  const env = { ...process.env, ETCDCTL_API: '3', ETCDCTL_ENDPOINTS: endpoint };
  const login = endpoint === '' ? [] : ['--user', `${user.name}:${user.password}`];
  return execFileSync('etcdctl', [...login, ...words], { env, encoding: 'utf8', stdio: 'pipe' });
}

/**
 * Writes history on both sides of a compaction, leases, users and roles, and enables
 * authentication.
 */
async function fill(client: EtcdClient): Promise<void> {
  const put = (key: string, value: string | Buffer, lease = '0') =>
    client.call(KV.method.put, { key: Buffer.from(key), value: Buffer.from(value), lease });
  const remove = (key: string) => client.call(KV.method.deleteRange, { key: Buffer.from(key) });
  await client.call(Lease.method.leaseGrant, { ID: '77', TTL: 5_000n });
  await client.call(Lease.method.leaseGrant, { ID: '8070450532247928832', TTL: 600n });
  for (const round of [1, 2]) {
    for (let at = 0; at < 150; at++) await put(`key/${at}`, `${round} of ${at}`);
  }
  await put('leased', 'yes', '77');
  await put('binary', Buffer.from([0, 255, 128, 10]));
  for (const key of ['key/1', 'key/2']) await remove(key);
  const { header } = await put('key/2', 'again');
  await client.call(KV.method.compact, { revision: BigInt(header?.revision ?? 0) });
  await put('large', Buffer.alloc(30_000, 'x'));
  await put('key/2', 'later', '8070450532247928832');
  await remove('key/3');
  const bytes = (text: string) => ({ key: Buffer.from(text) });
  const success = [
    { request: { case: 'requestPut', value: { ...bytes('t1'), value: Buffer.from('1') } } },
    { request: { case: 'requestDeleteRange', value: bytes('key/4') } },
    { request: { case: 'requestPut', value: { ...bytes('t2'), value: Buffer.from('2') } } },
  ] as const;
  await client.call(KV.method.txn, { success: [...success] });
  for (const name of ['root', 'reader']) await client.call(Auth.method.roleAdd, { name });
  const perm = {
    permType: Permission_Type.READ,
    key: Buffer.from('key/'),
    rangeEnd: Buffer.from('key0'),
  };
  await client.call(Auth.method.roleGrantPermission, { name: 'reader', perm });
  for (const { name, password } of [root, ann]) {
    await client.call(Auth.method.userAdd, { name, password });
    const role = name === 'root' ? 'root' : 'reader';
    await client.call(Auth.method.userGrantRole, { user: name, role });
  }
  await client.call(Auth.method.authEnable, {});
}

/** Returns all keys at two revisions, leases, users and roles. */
async function contentOf(client: EtcdClient) {
  const { kvs, header } = await client.call(KV.method.range, all);
  const revision = Number(header?.revision);
  const earlier = await client.call(KV.method.range, { ...all, revision: BigInt(revision - 2) });
  const { leases } = await client.call(Lease.method.leaseLeases, {});
  const ids = leases.map(({ ID }) => ID).sort();
  const times = ids.map((ID) => client.call(Lease.method.leaseTimeToLive, { ID, keys: true }));
  const { users } = await client.call(Auth.method.userList, {});
  const roles = users.map((name) => client.call(Auth.method.userGet, { name }));
  const { perm } = await client.call(Auth.method.roleGet, { role: 'reader' });
  return {
    revision,
    keys: [...kvs, ...earlier.kvs].map(
      ({ key, value, createRevision, modRevision, version, lease }) =>
        `${hex(key)} ${hex(value)} ${createRevision} ${modRevision} ${version} ${lease}`,
    ),
    leases: (await Promise.all(times)).map(({ ID, grantedTTL, keys }) => [
      ID,
      grantedTTL,
      keys.map(hex),
    ]),
    users: (await Promise.all(roles)).map(({ roles }, at) => [users[at], roles]),
    permissions: perm.map(({ permType, key, rangeEnd }) => [permType, hex(key), hex(rangeEnd)]),
  };
}

function hex(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('hex');
}

/** Restores the file into a new member of Lockstep and returns its address. */
async function restoreLockstep(t: TestContext, file: string, dataDir: string): Promise<string> {
  const [plan] = await planMembers(1);
  assert.ok(plan !== undefined);
  const words = ['snapshot', 'restore', file, '--data-dir', dataDir, '--bump-revision', '0'];
  const { code, stderr } = await offline([...words, '--name', plan.name]);
  assert.deepEqual([code, stderr], [0, '']);
  const member = serveRestored(plan, dataDir);
  t.after(() => member.kill());
  member.start();
  await member.ready();
  return plan.clientAddress;
}

async function refusesDamage(directory: string, file: string): Promise<void> {
  const bytes = readFileSync(file);
  const flipped = Buffer.from(bytes);
  flipped[9_000] = (flipped[9_000] ?? 0) ^ 4;
  const damaged = join(directory, 'damaged.db');
  for (const [content, reason] of [
    [
      bytes.subarray(0, 30_000),
      /damaged\.db is not a valid .* is truncated \(its header specifies \d+ bytes\)/,
    ],
    [bytes.subarray(0, -5), /damaged\.db .* 27 trailing bytes where a checksum was expected/],
    [flipped, /damaged\.db .* SHA-256 checksum does not match its contents/],
  ] as const) {
    writeFileSync(damaged, content);
    const { code, stderr } = await offline([
      'snapshot',
      'restore',
      damaged,
      '--data-dir',
      `${damaged}.restored`,
    ]);
    assert.equal(code, 1);
    assert.match(stderr, reason);
  }
}

describe('a snapshot', { skip }, () => {
  test('of an etcd restores into Lockstep with keys, history, leases, users and permissions', async (t) => {
    const directory = temporaryDirectory();
    const etcd = await EtcdProcess.start(join(directory, 'etcd'));
    t.after(() => etcd.kill());
    await fill(clientOf(t, etcd.address));
    const before = await contentOf(clientOf(t, etcd.address, root));
    const file = join(directory, 'save.db');
    etcdctl(['snapshot', 'save', file], etcd.address);
    await etcd.kill();
    await refusesDamage(directory, file);
    const copy = join(directory, 'copy.db');
    cpSync(join(directory, 'etcd/a/member/snap/db'), copy);
    for (const one of [file, copy]) {
      const address = await restoreLockstep(t, one, `${one}.restored`);
      assert.deepEqual(await contentOf(clientOf(t, address, root)), before);
      assert.match(etcdctl(['get', 'key/5'], address, ann), /2 of 5/);
      assert.throws(() => etcdctl(['get', 'leased'], address, ann), /permission denied/);
    }
  });

  test('of Lockstep restores into an etcd and into Lockstep with the same content', async (t) => {
    const cluster = await startCluster(t, 1);
    const [endpoint = ''] = cluster.endpoints;
    await fill(clientOf(t, endpoint));
    const before = await contentOf(clientOf(t, endpoint, root));
    const directory = temporaryDirectory();
    const file = join(directory, 'save.db');
    etcdctl(['snapshot', 'save', file], endpoint);
    await cluster.kill();
    const status = JSON.parse(etcdctl(['snapshot', 'status', file, '--write-out', 'json']));
    assert.equal(status.revision, before.revision);
    assert.equal(status.totalSize, readFileSync(file).length - 32);

    etcdctl(['snapshot', 'restore', file, '--data-dir', join(directory, 'etcd/a')]);
    const etcd = await EtcdProcess.start(join(directory, 'etcd'));
    t.after(() => etcd.kill());
    const client = clientOf(t, etcd.address, root);
    assert.deepEqual(await contentOf(client), before);
    assert.match(etcdctl(['get', 'key/5'], etcd.address, ann), /2 of 5/);
    // Deletes from all pages of the file.
    const { kvs } = await client.call(KV.method.range, { ...all, keysOnly: true });
    for (const { key } of kvs) await client.call(KV.method.deleteRange, { key });
    const revision = BigInt(before.revision + kvs.length);
    await client.call(KV.method.compact, { revision, physical: true });

    const address = await restoreLockstep(t, file, join(directory, 'lockstep'));
    assert.deepEqual(await contentOf(clientOf(t, address, root)), before);
  });

  test('that etcdctl saved from an earlier version of Lockstep stays readable', async (t) => {
    const { cluster, file, before } = await saved(t);
    await cluster.kill();
    appendFileSync(file, createHash('sha256').update(readFileSync(file)).digest());
    const { stdout } = await offline(['snapshot', 'status', file, '--output', 'json']);
    assert.equal(JSON.parse(stdout).keys, before.kvs.length);
  });
});
