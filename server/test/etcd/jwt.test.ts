/** The first request with a JWT waits for its signature to be checked. */
import assert from 'node:assert/strict';
import { text as readText } from 'node:stream/consumers';
import { type TestContext, test } from 'node:test';
import { GrpcClient } from '../../../test/support/etcd/grpc-client.ts';
import { connect, http, openApis, open as send } from '../../../test/support/members/apis.ts';
import { Auth, KV, Lease } from '../../src/etcd/gen/rpc_pb.ts';
import { grpcCodes } from '../../src/etcd/messages/grpc-status.ts';
import { JwtTokens } from '../../src/io/jwt-tokens.ts';

const key = Buffer.from('a');
const root = { name: 'root', password: 'secret' };

async function open(t: TestContext) {
  const apis = await openApis(t);
  const options = { signMethod: 'HS256', publicKey: undefined, privateKey: 's', ttlMs: 3_600_000 };
  const tokens = new JwtTokens(options);
  Object.assign(apis.credentials, { tokens });
  const client = new GrpcClient(apis.apis.address);
  t.after(() => client.close());
  await client.call(Auth.method.userAdd, root);
  await client.call(Auth.method.roleAdd, { name: 'root' });
  await client.call(Auth.method.userGrantRole, { user: 'root', role: 'root' });
  assert.equal((await client.call(Auth.method.authEnable, {})).code, 0);
  let expiresAtMs = Date.now() + options.ttlMs;
  const newToken = (): Promise<string> => {
    expiresAtMs += 1_000;
    return tokens.issue({ user: 'root', revision: apis.store.auth().revision, expiresAtMs });
  };
  /** Delays the next verification until `finish` is called. */
  const delayNext = () => {
    const [begun, finished] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    const verify = async (token: string) => {
      Reflect.deleteProperty(tokens, 'verify');
      begun.resolve();
      await finished.promise;
      return tokens.verify(token);
    };
    Object.assign(tokens, { verify });
    return { begun: begun.promise, finish: finished.resolve };
  };
  /** Lets the member read what was sent. It rejects these calls from their headers alone. */
  const roundTrips = async (): Promise<void> => {
    for (const _ of [1, 2]) await client.call(KV.method.range, { key }, { 'grpc-timeout': 'x' });
  };
  return { apis, client, newToken, delayNext, roundTrips };
}

test('every API accepts a JWT that it has not seen, and rejects a wrong signature', async (t) => {
  const { apis, client, newToken } = await open(t);
  const post = async (path: string, body: string, token: string): Promise<boolean> => {
    const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' };
    return (await http(apis, path, { method: 'POST', body, headers })).status === 200;
  };
  const isAccepted = {
    grpc: async (token: string) =>
      (await client.call(KV.method.put, { key }, { token })).code === 0,
    v3: (token: string) => post('/v3/kv/put', '{"key":"YQ=="}', token),
    v1: (token: string) => post('/v1/kv.put', '{"key":"a","value":""}', token),
    login: (token: string) => post('/v1/auth.login', JSON.stringify({ token }), valid),
    webSocket: (token: string) =>
      connect(t, apis, { headers: { authorization: `Bearer ${token}` } })
        .then((socket) => socket.call('kv.put', { key: 'a', value: '' }))
        .then(
          () => true,
          () => false,
        ),
  };
  const valid = (await client.call(Auth.method.authenticate, root)).answers[0].token;
  for (const [name, accepts] of Object.entries(isAccepted)) {
    const token = await newToken();
    const wrong = token.replace(/[^.]+$/, valid.split('.')[2]);
    const outcomes = [await accepts(wrong), await accepts(token), await accepts(token)];
    assert.deepEqual(outcomes, [false, true, true], name);
  }
});

test('a gRPC call does not overtake an earlier one whose token is being verified', async (t) => {
  const { client, newToken, delayNext, roundTrips } = await open(t);
  const put = (value: string, token: string) =>
    client.call(KV.method.put, { key, value: Buffer.from(value) }, { token });
  const known = await newToken();
  await put('0', known);
  const { begun, finish } = delayNext();
  const first = put('1', await newToken());
  await begun;
  const second = put('2', known);
  await roundTrips();
  finish();
  assert.deepEqual([(await first).code, (await second).code], [0, 0]);
  const { answers } = await client.call(KV.method.range, { key }, { token: known });
  assert.equal(Buffer.from(answers[0].kvs[0].value).toString(), '2');
});

test('a call whose deadline passes while its token is verified has no effect', async (t) => {
  const { client, newToken, delayNext } = await open(t);
  const token = await newToken();
  const { begun, finish } = delayNext();
  const first = client.call(KV.method.range, { key }, { token });
  await begun;
  const late = await client.call(KV.method.put, { key }, { token, 'grpc-timeout': '50m' });
  assert.equal(late.code, grpcCodes.deadlineExceeded);
  finish();
  await first;
  assert.deepEqual((await client.call(KV.method.range, { key }, { token })).answers[0].kvs, []);
});

test('a stream keeps the requests that arrive while its token is verified', async (t) => {
  const { apis, client, newToken, delayNext, roundTrips } = await open(t);
  const token = await newToken();
  for (const ID of ['1', '2'])
    await client.call(Lease.method.leaseGrant, { ID, TTL: 600n }, { token });
  const { begun, finish } = delayNext();
  const renewed: unknown[][] = [];
  const stream = client.open(
    Lease.method.leaseKeepAlive,
    ({ ID, TTL }) => renewed.push([ID, TTL]),
    { token: await newToken() },
  );
  stream.send({ ID: '1' });
  stream.send({ ID: '2' });
  stream.end();
  await begun;
  await roundTrips();
  finish();
  assert.equal((await stream.done).code, 0);
  assert.deepEqual(renewed, [
    ['1', 600n],
    ['2', 600n],
  ]);

  const headers = { authorization: await newToken() };
  const body = '{"ID":1}{"ID":2}';
  const text = await readText(
    await send(apis, '/v3/lease/keepalive', { method: 'POST', body, headers }),
  );
  assert.match(text, /"ID":"1","TTL":"600".*"ID":"2","TTL":"600"/s);
});
