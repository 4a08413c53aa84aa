/** One table of calls and permissions, for a member and for a gateway over the installed etcd. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { Auth, Client, op } from '@lockstep/client';
import { Mutex } from '@lockstep/locks';
import { receiptPrefix } from '../../../server/src/gateway/exactly-once/hide-receipts.ts';
import { noEtcd } from '../../support/etcd/etcd-process.ts';
import { startGateways } from '../../support/gateways/gateways.ts';
import { startCluster } from '../../support/processes/real-cluster.ts';

/** A method, its params, and what the user "app" lacks for it. */
type Row = readonly [method: string, params: object, missing?: string];

const right = (text: string): string => `permission to ${text}`;
const root = 'the root role';
const put = (key: string, more = {}): object => ({ key, value: 'x', ...more });
/** Each of these leases has one key of its folder. */
const leases = { app: '11', secret: '12', read: '13', write: '14' };

const operations: readonly Row[] = [
  ['range', { key: 'app/k' }],
  ['range', { prefix: 'read/' }],
  ['range', { key: 'secret/k' }, right('read "secret/k"')],
  ['range', { prefix: 'write/' }, right('read all keys with the prefix "write/"')],
  ['range', { prefix: '' }, right('read all keys')],
  ['put', put('app/n', { prevKv: true })],
  ['put', put('write/n')],
  ['put', put('secret/k'), right('write "secret/k"')],
  ['put', put('read/k'), right('write "read/k"')],
  ['put', put('write/k', { prevKv: true }), right('read "write/k"')],
  ['put', { key: 'write/k', ignoreValue: true }, right('read "write/k"')],
  ['put', put('app/n', { lease: leases.app })],
  ['put', put('app/n', { lease: leases.write })],
  ['put', put('app/n', { lease: leases.read }), right('write all keys attached to lease 13')],
  ['put', put('app/n', { lease: leases.secret }), right('write all keys attached to lease 12')],
  ['deleteRange', { key: 'write/n' }],
  ['deleteRange', { prefix: 'read/' }, right('write all keys with the prefix "read/"')],
  ['deleteRange', { key: 'write/k', prevKv: true }, right('read "write/k"')],
];

const nested = (txn: object): object => ({ success: [{ txn }] });
const condition = { compare: [{ key: 'secret/k', target: 'version', operator: '>', operand: 0 }] };

const rows: readonly Row[] = [
  ...operations.flatMap(([type, params, missing]): Row[] => {
    const [taken, other] = [{ success: [{ [type]: params }] }, { failure: [{ [type]: params }] }];
    const levels = [taken, other, nested(taken), nested(nested(other))];
    return [[`kv.${type}`, params, missing], ...levels.map((txn): Row => ['kv.txn', txn, missing])];
  }),
  ['kv.txn', condition, right('read "secret/k"')],
  ['kv.txn', nested(condition), right('read "secret/k"')],
  ['kv.scan', { prefix: 'secret/' }, right('read all keys with the prefix "secret/"')],
  ['kv.compact', { revision: 2 }, root],
  ['lease.grant', { ttl: 600 }],
  ['lease.list', {}],
  ['lease.keepAlive', { id: leases.app }],
  ['lease.keepAlive', { id: leases.write }],
  ['lease.keepAlive', { id: leases.secret }, right('write all keys attached to lease 12')],
  ['lease.timeToLive', { id: leases.secret }],
  ['lease.timeToLive', { id: leases.read, keys: true }],
  [
    'lease.timeToLive',
    { id: leases.secret, keys: true },
    right('read all keys attached to lease 12'),
  ],
  ['lease.revoke', { id: leases.read }, right('write all keys attached to lease 13')],
  ['cluster.members', {}],
  ['cluster.members', { linearizable: true }],
  ['cluster.memberRemove', { memberId: '1' }, root],
  ['cluster.memberPromote', { memberId: '1' }, root],
  ['maintenance.moveLeader', { targetId: '1' }, root],
  ['maintenance.limits', {}],
  ['maintenance.alarms', {}],
  ['maintenance.arm', { memberId: '1', alarm: 'nospace' }, root],
  ['maintenance.disarm', {}, root],
  ['maintenance.hash', {}, root],
  ['maintenance.hashKv', {}, root],
  ['maintenance.defragment', {}, root],
  ['auth.userGet', { name: 'app' }],
  ['auth.userGet', { name: 'root' }, root],
  ['auth.roleGet', { role: 'app' }],
  ['auth.userList', {}, root],
  ['auth.userGrantRole', { name: 'app', role: 'root' }, root],
  ['auth.disable', {}, root],
];

async function send(address: string, method: string, params: object, user?: string) {
  const headers = user === undefined ? {} : { authorization: `Basic ${btoa(`${user}:pw`)}` };
  const request = { method: 'POST', headers, body: JSON.stringify(params) };
  return (await fetch(`http://${address}/v1/${method}`, request)).json();
}

async function setUp(address: string): Promise<void> {
  await using client = new Client({ endpoints: address });
  for (const [folder, id] of Object.entries(leases)) {
    await send(address, 'lease.grant', { id, ttl: 600 });
    await client.put(`${folder}/k`, 'first', { lease: id });
  }
  const auth = new Auth(client);
  await auth.addRole('app');
  await auth.grantPermission('app', 'readwrite', { prefix: 'app/' });
  await auth.grantPermission('app', 'read', { prefix: 'read/' });
  await auth.grantPermission('app', 'write', { prefix: 'write/' });
  await auth.grantPermission('app', 'readwrite', { prefix: Buffer.from(receiptPrefix, 'latin1') });
  for (const name of ['root', 'app']) {
    await auth.addUser(name, 'pw');
    await auth.grantRole(name, name);
  }
  await auth.enable();
}

async function checkTable(t: TestContext, address = ''): Promise<void> {
  await setUp(address);
  const wrong: string[] = [];
  let calls = 0;
  const expect = async (method: string, params: object, user?: string, message?: string) => {
    const { error } = await send(address, method, params, user);
    calls++;
    if (error?.message !== message)
      wrong.push(`${user} ${method} ${JSON.stringify(params)}: ${error?.message ?? 'permitted'}`);
  };
  const noUser = 'etcdserver: user name is empty';
  // A gateway does not know yet that authentication is enabled.
  await expect('kv.txn', nested(condition), undefined, noUser);
  const { clientId } = await send(address, 'client.register', {}, 'app');
  for (const [at, [method, params, missing]] of rows.entries()) {
    const message = missing && `etcdserver: permission denied; the user lacks ${missing}`;
    await expect(method, params, undefined, noUser);
    await expect(method, params, 'app', message);
    const once = { clientId, sequence: at + 1, ackedBelow: at + 1 };
    if (/put|deleteRange|txn|compact|\.grant|\.revoke/.test(method))
      await expect(method, { ...params, once }, 'app', message);
  }
  await expect('kv.compact', { revision: 2 }, 'root');
  t.diagnostic(`${rows.length} rows, ${calls} calls`);
  assert.deepEqual(wrong, []);

  await using app = new Client({
    endpoints: address,
    auth: { name: 'app', password: 'pw' },
  });
  await using lock = await new Mutex(app, 'app/lock').acquire();
  await assert.rejects(lock.txn().do(op.put('secret/k', 'x')).commit(), /write "secret\/k"/);
  await assert.rejects(app.watch({ key: 'secret/k' }).ready(), /read "secret\/k"/);
  for (const folder of Object.keys(leases)) {
    const { kvs } = await send(address, 'kv.range', { key: `${folder}/k` }, 'root');
    assert.equal(kvs[0].version, 1);
  }
}

test('a member follows the permissions table', async (t) => {
  await checkTable(t, (await startCluster(t, 1)).endpoints[0]);
});

test('a gateway over etcd follows the permissions table', { skip: noEtcd }, async (t) => {
  await checkTable(t, (await startGateways(t, { gateways: 1 })).endpoints[0]);
});
