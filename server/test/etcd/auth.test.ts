import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import type { DescMethod, MessageInitShape } from '@bufbuild/protobuf';
import { GrpcClient, type Metadata } from '../../../test/support/etcd/grpc-client.ts';
import { openApis } from '../../../test/support/members/apis.ts';
import { Auth, Cluster, KV, Lease, Maintenance, Watch } from '../../src/etcd/gen/rpc_pb.ts';

const key = Buffer.from('a');
const { method: auth } = Auth;

/** Opens APIs with auth enabled and the users root and ada; ada may read and write only `a`. */
async function open(t: TestContext) {
  const { apis, credentials, store } = await openApis(t);
  const client = new GrpcClient(apis.address);
  t.after(() => client.close());
  const call = async <Method extends DescMethod>(
    method: Method,
    request: MessageInitShape<Method['input']>,
    token?: string,
  ) => client.call(method, request, token === undefined ? {} : { token });
  await call(auth.userAdd, { name: 'root', password: 'secret' });
  await call(auth.roleAdd, { name: 'root' });
  await call(auth.userGrantRole, { user: 'root', role: 'root' });
  await call(auth.userAdd, { name: 'ada', password: 'hers' });
  await call(auth.roleAdd, { name: 'ops' });
  await call(auth.roleGrantPermission, { name: 'ops', perm: { permType: 2, key } });
  await call(auth.userGrantRole, { user: 'ada', role: 'ops' });
  assert.equal((await call(auth.authEnable, {})).code, 0);
  const login = async (name: string, password: string): Promise<string> => {
    const { answers } = await call(auth.authenticate, { name, password }, 'a token of long ago');
    return answers[0]?.token ?? '';
  };
  /** Returns an expired token for ada. */
  const late = (): string => {
    const { revision, secret } = store.auth();
    return credentials.tokens.issue({ user: 'ada', revision, expiresAtMs: 1 }, secret);
  };
  return {
    client,
    call,
    credentials,
    late,
    ada: await login('ada', 'hers'),
    root: await login('root', 'secret'),
  };
}

test('an etcd client logs in once and has the permissions of its roles', async (t) => {
  const { call, ada, credentials } = await open(t);
  const before = credentials.checks;
  assert.equal((await call(KV.method.put, { key }, ada)).code, 0);
  assert.equal((await call(KV.method.range, { key }, ada)).code, 0);
  assert.equal(credentials.checks, before, 'a token needs no bcrypt comparison');
  const denied = await call(KV.method.range, { key: Buffer.from('b') }, ada);
  assert.deepEqual([denied.code, denied.message], [7, 'etcdserver: permission denied']);
  const nested = {
    success: [
      {
        request: {
          case: 'requestTxn' as const,
          value: {
            failure: [
              { request: { case: 'requestPut' as const, value: { key: Buffer.from('b') } } },
            ],
          },
        },
      },
    ],
  };
  assert.equal(
    (await call(KV.method.txn, nested, ada)).code,
    7,
    'nested operations are authorized too',
  );
  const forged = await call(KV.method.range, { key }, 'forged');
  assert.deepEqual([forged.code, forged.message], [16, 'etcdserver: invalid auth token']);
  const wrong = await call(auth.authenticate, { name: 'ada', password: 'his' });
  assert.deepEqual(
    [wrong.code, wrong.message],
    [3, 'etcdserver: authentication failed, invalid user ID or password'],
  );
});

test('the first token is used when a client sends two', async (t) => {
  const { client, ada, root } = await open(t);
  const list = (...token: string[]) => client.call(auth.userList, {}, { token });
  assert.equal((await list(root, root)).code, 0);
  assert.equal((await list(root, ada)).code, 0);
  assert.equal((await list(ada, root)).code, 7);
});

test('a lease can be renewed with an expired token', async (t) => {
  const { call, late, ada, root } = await open(t);
  const ID = '5';
  assert.equal((await call(Lease.method.leaseGrant, { ID, TTL: 60n }, ada)).code, 0);
  assert.equal((await call(KV.method.put, { key, lease: ID }, ada)).code, 0);
  const old = late();
  const renew = (token: string) => call(Lease.method.leaseKeepAlive, { ID }, token);
  assert.equal((await renew(old)).answers[0]?.TTL, 60n);
  // After this error, etcd's Go client authenticates again.
  const bad = [16, 'etcdserver: invalid auth token'];
  for (const { code, message } of [
    await call(KV.method.range, { key }, old),
    await call(Lease.method.leaseRevoke, { ID }, old),
    await call(Lease.method.leaseTimeToLive, { ID }, old),
    await renew('forged'),
  ]) {
    assert.deepEqual([code, message], bad);
  }
  await call(auth.userChangePassword, { name: 'ada', password: 'new' }, root);
  assert.equal((await renew(old)).code, 16, 'a new password invalidates the token');
});

test('a client without a token may only read the status', async (t) => {
  const { call } = await open(t);
  const refused = [
    await call(KV.method.put, { key }),
    await call(KV.method.range, { key, serializable: true }),
    await call(KV.method.compact, { revision: 1n }),
    await call(Lease.method.leaseGrant, { TTL: 5n }),
    await call(Lease.method.leaseLeases, {}),
    await call(Cluster.method.memberList, {}),
    await call(Cluster.method.memberRemove, { ID: '7' }),
    await call(Maintenance.method.alarm, {}),
    await call(Maintenance.method.defragment, {}),
    await call(Maintenance.method.hashKV, {}),
    await call(Maintenance.method.snapshot, {}),
    await call(auth.userList, {}),
  ];
  for (const { code, message } of refused) {
    assert.deepEqual([code, message], [3, 'etcdserver: user name is empty']);
  }
  const { answers } = await call(auth.authStatus, {});
  assert.equal(answers[0]?.enabled, true);
  assert.equal((await call(Maintenance.method.status, {})).code, 0);
});

test('administrative methods need the role root', async (t) => {
  const { call, ada, root } = await open(t);
  for (const [method, request] of [
    [auth.userList, {}],
    [auth.authDisable, {}],
    [KV.method.compact, { revision: 1n }],
    [Maintenance.method.snapshot, {}],
    [Maintenance.method.hashKV, {}],
    [Maintenance.method.moveLeader, { targetID: '7' }],
    [Cluster.method.memberAdd, { peerURLs: ['http://10.0.0.9:2380'] }],
  ] as const) {
    assert.equal((await call(method as DescMethod, request, ada)).code, 7, method.name);
  }
  const { answers } = await call(auth.userList, {}, root);
  assert.deepEqual(answers[0]?.users, ['ada', 'root']);
  const role = await call(auth.roleGet, { role: 'ops' }, ada);
  assert.deepEqual(
    role.answers[0]?.perm.map(({ permType, key }) => [permType, `${key}`]),
    [[2, `${key}`]],
  );
});

test('a watch is canceled with a reason when its permission is revoked', async (t) => {
  const { client, call, ada, root } = await open(t);
  const received: string[] = [];
  let look = (): void => {};
  const watch = client.open(
    Watch.method.watch,
    (answer) => {
      received.push(answer.canceled ? answer.cancelReason : answer.created ? 'created' : 'events');
      look();
    },
    { token: ada },
  );
  const saw = async (count: number): Promise<void> => {
    while (received.length < count) {
      await new Promise<void>((resolve) => {
        look = resolve;
      });
    }
  };
  const create = (range: Buffer) =>
    watch.send({ requestUnion: { case: 'createRequest', value: { key: range } } });
  create(Buffer.from('b'));
  create(key);
  await saw(2);
  await call(auth.roleRevokePermission, { role: 'ops', key }, root);
  await saw(3);
  const denied = 'rpc error: code = PermissionDenied desc = etcdserver: permission denied';
  assert.deepEqual(received, [denied, 'created', denied]);
  watch.cancel();
  await watch.done;
});

test("a refused watch uses no id, does not close its stream and gets etcd's error text", async (t) => {
  const { client, late, ada } = await open(t);
  /**
   * Creates watches of `b`, `a`, `b` and `a`, requests progress, and returns the five responses.
   */
  const answersTo = async (metadata: Metadata): Promise<unknown[]> => {
    const received: unknown[] = [];
    await new Promise<void>((resolve) => {
      const watch = client.open(
        Watch.method.watch,
        ({ watchId, cancelReason }) => {
          received.push(cancelReason === '' ? watchId : [watchId, cancelReason]);
          if (received.length === 5) resolve();
        },
        metadata,
      );
      t.after(() => watch.cancel());
      // If the stream ends early, return fewer responses.
      void watch.done.then(() => resolve());
      for (const range of ['b', 'a', 'b', 'a']) {
        const value = { key: Buffer.from(range) };
        watch.send({ requestUnion: { case: 'createRequest', value } });
      }
      watch.send({ requestUnion: { case: 'progressRequest', value: {} } });
    });
    return received;
  };
  const denied = [-1n, 'rpc error: code = PermissionDenied desc = etcdserver: permission denied'];
  const bad = [-1n, 'rpc error: code = Unauthenticated desc = etcdserver: invalid auth token'];
  const none = [-1n, 'rpc error: code = InvalidArgument desc = etcdserver: user name is empty'];
  assert.deepEqual(await answersTo({ token: ada }), [denied, 0n, denied, 1n, -1n]);
  assert.deepEqual(await answersTo({ token: late() }), [bad, bad, bad, bad, -1n]);
  assert.deepEqual(await answersTo({ token: 'forged' }), [bad, bad, bad, bad, -1n]);
  assert.deepEqual(await answersTo({}), [none, none, none, none, -1n]);
});
