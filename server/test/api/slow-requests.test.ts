import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { GrpcClient } from '../../../test/support/etcd/grpc-client.ts';
import { connect, http, openApis } from '../../../test/support/members/apis.ts';
import { FakeCredentials } from '../../../test/support/members/fake-credentials.ts';
import { TestStore } from '../../../test/support/members/test-store.ts';
import { KV } from '../../src/etcd/gen/rpc_pb.ts';
import { anyone } from '../../src/service/caller.ts';
import { MemberService } from '../../src/service/member-service.ts';
import { SlowRequests } from '../../src/service/slow-requests.ts';
import { SteppedClock } from '../support/stepped-clock.ts';

function openLog() {
  const clock = new SteppedClock();
  const [sentences, lines]: [string[], Record<string, unknown>[]] = [[], []];
  const slowRequests = new SlowRequests(clock, (sentence, fields) => {
    sentences.push(sentence);
    lines.push(fields);
  });
  const add = (user: string, key: string, durationMs: number): void => {
    const identity = { user, revision: 1, expiresAtMs: undefined };
    const caller = { ...anyone, identity, address: '10.0.0.9' };
    slowRequests.add({ method: 'kv.range', caller, request: { key }, outcome: 'ok', durationMs });
  };
  return { slowRequests, clock, sentences, lines, add };
}

/** Serves all APIs, with a clock on which every request takes `tookMs`. */
async function openMember(t: TestContext, tookMs: number) {
  const { slowRequests, sentences, lines } = openLog();
  let now = 0;
  const service = new MemberService({
    store: new TestStore(),
    version: '0',
    credentials: new FakeCredentials(),
    slowRequests,
    monotonicMs: () => (now += tookMs),
  });
  const open = await openApis(t, { service });
  const post = (path: string, body: object) =>
    http(open, path, { method: 'POST', body: JSON.stringify(body) });
  return { open, post, sentences, lines };
}

type Member = Awaited<ReturnType<typeof openMember>>;

const range = { key: btoa('caf\xc3\xa9/'), rangeEnd: btoa('caf\xc3\xa90') };
const apis: Record<string, (member: Member, t: TestContext) => Promise<unknown>> = {
  WebSocket: async ({ open }, t) => (await connect(t, open)).call('kv.range', { prefix: 'café/' }),
  '/v1': ({ post }) => post('/v1/kv.range', { prefix: 'café/' }),
  '/v3': ({ post }) => post('/v3/kv/range', range),
  gRPC: ({ open }, t) => {
    const grpc = new GrpcClient(open.apis.address);
    t.after(() => grpc.close());
    return grpc.call(KV.method.range, {
      key: Buffer.from('café/'),
      rangeEnd: Buffer.from('café0'),
    });
  },
};

for (const [name, read] of Object.entries(apis)) {
  test(`a request over ${name} is logged if it takes a second`, async (t) => {
    const [slow, quick] = [await openMember(t, 1_000), await openMember(t, 999)];
    for (const member of [slow, quick]) await read(member, t);
    const keys = { key: 'café/', rangeEnd: 'café0' };
    const rest = { address: '127.0.0.1', outcome: 'ok', durationMs: 1_000, count: 1 };
    assert.deepEqual(slow.lines, [{ method: 'kv.range', ...keys, ...rest }]);
    assert.deepEqual(quick.lines, []);
  });
}

test('a line names the keys and the outcome, but no value or password', async (t) => {
  const secret = 'secret';
  const put = { put: { key: 'a', value: secret } };
  const etcdPut = { requestPut: { key: btoa('a'), value: btoa(secret) } };
  const nested = { requestTxn: { success: [{ requestRange: range }] } };
  for (const [path, body, expected] of [
    ['/v1/kv.put', put.put, ['a', undefined, 'ok']],
    ['/v1/kv.put', { ...put.put, lease: '7' }, ['a', undefined, 'lease_not_found']],
    ['/v1/kv.range', { key: { base64: '?' } }, [undefined, undefined, 'invalid_params']],
    ['/v1/kv.txn', { success: [put] }, ['a', undefined, 'ok']],
    ['/v1/kv.txn', { success: [put, { range: { prefix: 'b/' } }] }, ['b/', 'b0', 'ok']],
    ['/v3/kv/txn', { success: [etcdPut, nested] }, ['café/', 'café0', 'ok']],
    ['/v1/maintenance.usage', { under: 'b/' }, ['b/', 'b0', 'ok']],
    ['/v1/auth.userAdd', { name: 'ada', password: secret }, [undefined, undefined, 'ok']],
  ] as const) {
    const { post, lines, sentences } = await openMember(t, 1_000);
    await post(path, body);
    const shown = lines.map(({ key, rangeEnd, outcome }) => [key, rangeEnd, outcome]);
    assert.deepEqual(shown, [expected], JSON.stringify(body));
    assert.doesNotMatch(JSON.stringify([lines, sentences]), /secret/);
  }
});

test('requests that wait by design are not logged', async (t) => {
  const { open, post, lines } = await openMember(t, 1_000);
  await post('/v1/auth.login', { name: 'ada', password: 'p' });
  await post('/v1/kv.compact', { revision: 9, physical: true });
  await post('/v3/kv/compaction', { revision: 9, physical: true });
  await post('/v1/maintenance.moveLeader', { targetId: '9' });
  await post('/v1/maintenance.erase', { key: '' });
  await (await connect(t, open)).call('watch.create', { key: 'a' });
  assert.equal((await http(open, '/v1/snapshot')).status, 200);
  assert.deepEqual(lines, []);
  await post('/v1/kv.compact', { revision: 9 });
  assert.equal(lines.length, 1);
});

test('a name can neither end its line nor pass for another field, and a long key is cut', () => {
  const { add, sentences, lines } = openLog();
  add('a" user="root"\n', '\u001b[2K\xff', 1_500);
  assert.deepEqual(sentences, [
    String.raw`slow request: method="kv.range" key="\\x1b[2K\\xff" user="a\" user=\"root\"\n" address="10.0.0.9" outcome="ok" durationMs=1500`,
  ]);
  add('ada', 'k'.repeat(60_000), 1_500);
  assert.equal(lines[1]?.key, `${'k'.repeat(300)}...`);
});

test('a flood is added up, and does not hide its slowest request', async () => {
  const { slowRequests, add, clock, lines } = openLog();
  const taken = () => lines.splice(0).map(({ user, key, count }) => [user, key, count]);
  for (let at = 0; at < 500; at++) add('ada', `key-${at}`, at === 77 ? 4_000 : 1_000);
  assert.deepEqual(taken(), [['ada', 'key-0', 1]]);
  for (let at = 0; at < 1_000; at++) add(`user-${at}`, 'a', at === 555 ? 4_000 : 1_000);
  assert.equal(taken().length, 19);
  await clock.advance(60_000);
  assert.deepEqual(taken(), [
    ['ada', 'key-77', 499],
    ['user-555', 'a', 981],
  ]);
  for (const key of ['first', 'second']) add('ada', key, 1_000);
  slowRequests.close();
  assert.deepEqual(taken(), [
    ['ada', 'first', 1],
    ['ada', 'second', 1],
  ]);
});
