/** Details of etcd's behavior that a comparison with etcd found, tested here without etcd. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { errorTable } from '@lockstep/client/internal/protocol';
import { GrpcClient, type GrpcStream } from '../../../test/support/etcd/grpc-client.ts';
import { openApis } from '../../../test/support/members/apis.ts';
import {
  KV,
  Lease,
  RangeRequest_SortOrder,
  RangeRequest_SortTarget,
  Watch,
  type WatchResponse,
} from '../../src/etcd/gen/rpc_pb.ts';
import { Election } from '../../src/etcd/gen/v3election_pb.ts';
import { Lock } from '../../src/etcd/gen/v3lock_pb.ts';
import { grpcCodes } from '../../src/etcd/messages/grpc-status.ts';

const unknown = 2;
const lease = '-3';
const bytes = (text: string): Uint8Array => Buffer.from(text);

async function connected(t: TestContext): Promise<GrpcClient> {
  const { apis } = await openApis(t);
  const client = new GrpcClient(apis.address);
  t.after(() => client.close());
  return client;
}

/** Opens a watch stream. `next` resolves with its next response. */
function watching(client: GrpcClient) {
  const received: WatchResponse[] = [];
  let look = (): void => {};
  const stream: GrpcStream<typeof Watch.method.watch> = client.open(
    Watch.method.watch,
    (answer) => {
      received.push(answer);
      look();
    },
  );
  const next = async (): Promise<WatchResponse> => {
    for (;;) {
      const first = received.shift();
      if (first !== undefined) return first;
      await new Promise<void>((resolve) => {
        look = resolve;
      });
    }
  };
  return { stream, next };
}

test('a lease id may be negative, in calls and in events', async (t) => {
  const client = await connected(t);
  const { stream, next } = watching(client);
  stream.send({ requestUnion: { case: 'createRequest', value: { key: bytes('a') } } });
  assert.equal((await next()).created, true);
  const granted = await client.call(Lease.method.leaseGrant, { ID: lease, TTL: 100n });
  assert.equal(granted.answers[0]?.ID, lease);
  assert.equal((await client.call(KV.method.put, { key: bytes('a'), lease })).code, 0);
  const { answers } = await client.call(KV.method.range, { key: bytes('a') });
  assert.equal(answers[0]?.kvs[0]?.lease, lease);
  assert.equal((await next()).events[0]?.kv?.lease, lease);
  assert.equal((await client.call(Lease.method.leaseRevoke, { ID: lease })).code, 0);
  stream.cancel();
  await stream.done;
});

test('Lock and Election return the error text with code Unknown, as etcd does', async (t) => {
  const client = await connected(t);
  const name = bytes('a');
  const { text } = errorTable.lease_not_found;
  for (const ended of [
    await client.call(Lock.method.lock, { name, lease: '404' }),
    await client.call(Election.method.campaign, { name, lease: '404' }),
  ]) {
    assert.deepEqual(
      { code: ended.code, message: ended.message },
      { code: unknown, message: text },
    );
  }
  const { code, message } = await client.call(Lock.method.unlock, {});
  assert.deepEqual({ code, message }, { code: unknown, message: errorTable.empty_key.text });
});

test('a repeated campaign with another value returns the revision of the first campaign', async (t) => {
  const client = await connected(t);
  await client.call(Lease.method.leaseGrant, { ID: '7', TTL: 100n });
  const campaign = (value: string) =>
    client.call(Election.method.campaign, { name: bytes('a'), lease: '7', value: bytes(value) });
  const first = (await campaign('one')).answers[0];
  const again = (await campaign('two')).answers[0];
  assert.equal(again?.header?.revision, first?.header?.revision);
  const { answers } = await client.call(Election.method.leader, { name: bytes('a') });
  assert.equal(Buffer.from(answers[0]?.kv?.value ?? []).toString(), 'two');
});

test('a watch from a negative revision is refused and uses no id', async (t) => {
  const client = await connected(t);
  const { stream, next } = watching(client);
  const create = (startRevision: bigint): void =>
    stream.send({
      requestUnion: { case: 'createRequest', value: { key: bytes('a'), startRevision } },
    });
  create(-1n);
  const { watchId, created, canceled, cancelReason, compactRevision } = await next();
  assert.deepEqual(
    { watchId, created, canceled, cancelReason, compactRevision },
    {
      watchId: -1n,
      created: true,
      canceled: true,
      cancelReason: errorTable.compacted.text,
      compactRevision: 0n,
    },
  );
  create(0n);
  assert.equal((await next()).watchId, 0n);
  stream.cancel();
  await stream.done;
});

test('the id of a watch that was canceled by a compaction can be reused after the client cancels the watch too', async (t) => {
  const client = await connected(t);
  const key = bytes('a');
  for (const value of ['1', '2', '3']) {
    await client.call(KV.method.put, { key, value: bytes(value) });
  }
  await client.call(KV.method.compact, { revision: 3n });
  const { stream, next } = watching(client);
  const create = (startRevision: bigint): void =>
    stream.send({
      requestUnion: { case: 'createRequest', value: { key, watchId: 5n, startRevision } },
    });
  create(1n);
  assert.equal((await next()).created, true);
  assert.equal((await next()).compactRevision, 3n);
  create(0n);
  assert.match((await next()).cancelReason, /duplicate watch ID/);
  stream.send({ requestUnion: { case: 'cancelRequest', value: { watchId: 5n } } });
  assert.equal((await next()).canceled, true);
  create(0n);
  const { watchId, canceled } = await next();
  assert.deepEqual({ watchId, canceled }, { watchId: 5n, canceled: false });
  stream.cancel();
  await stream.done;
});

test('a progress request has no response while a watch of the stream starts in the future', async (t) => {
  const client = await connected(t);
  const key = bytes('a');
  const { stream, next } = watching(client);
  const create = (startRevision: bigint): void =>
    stream.send({ requestUnion: { case: 'createRequest', value: { key, startRevision } } });
  const cancel = (watchId: bigint): void =>
    stream.send({ requestUnion: { case: 'cancelRequest', value: { watchId } } });
  const requestProgress = (): void =>
    stream.send({ requestUnion: { case: 'progressRequest', value: {} } });
  create(0n);
  create(3n);
  assert.deepEqual([(await next()).watchId, (await next()).watchId], [0n, 1n]);
  requestProgress();
  cancel(0n);
  assert.equal((await next()).canceled, true, 'the first response is not a progress notification');
  await client.call(KV.method.put, { key: bytes('b') });
  requestProgress();
  const { watchId, header } = await next();
  // A client that resumes after this revision continues at the start of the watch.
  assert.deepEqual([watchId, header?.revision], [-1n, 2n]);
  stream.cancel();
  await stream.done;
});

test('an empty transaction operation is refused only after the operations before it are validated', async (t) => {
  const client = await connected(t);
  const key = bytes('a');
  const both = { key, value: key, ignoreValue: true };
  const put = { request: { case: 'requestPut' as const, value: both } };
  const refused = async (success: object[]) =>
    (await client.call(KV.method.txn, { success })).message;
  assert.equal(await refused([{}, put]), errorTable.key_not_found.text);
  assert.equal(await refused([put, {}]), errorTable.value_provided.text);
  assert.equal(await refused(Array(129).fill({})), errorTable.too_many_operations.text);
});

test('a negative revision means the latest revision in a range request, and a compacted one in a transaction', async (t) => {
  const client = await connected(t);
  const key = bytes('a');
  for (const value of ['1', '2', '3'])
    await client.call(KV.method.put, { key, value: bytes(value) });
  await client.call(KV.method.compact, { revision: 3n });
  const range = { key, revision: -1n };
  const alone = await client.call(KV.method.range, range);
  assert.equal(Buffer.from(alone.answers[0]?.kvs[0]?.value ?? []).toString(), '3');
  const inside = await client.call(KV.method.txn, {
    success: [{ request: { case: 'requestRange', value: range } }],
  });
  const { grpc, text } = errorTable.compacted;
  assert.deepEqual({ code: inside.code, message: inside.message }, { code: grpc, message: text });
});

test('RangeStream sends pairs in ascending order of their keys, and refuses other orders', async (t) => {
  const client = await connected(t);
  for (const key of ['b', 'a']) await client.call(KV.method.put, { key: bytes(key) });
  const range = { key: bytes('a'), rangeEnd: bytes('c') };
  for (const sortOrder of [RangeRequest_SortOrder.NONE, RangeRequest_SortOrder.ASCEND]) {
    const { answers } = await client.call(KV.method.rangeStream, { ...range, sortOrder });
    const keys = answers.flatMap(({ rangeResponse }) => rangeResponse?.kvs ?? []);
    assert.equal(keys.map(({ key }) => Buffer.from(key)).join(), 'a,b');
  }
  for (const order of [
    { sortOrder: RangeRequest_SortOrder.DESCEND },
    { sortTarget: RangeRequest_SortTarget.MOD },
  ]) {
    const refused = await client.call(KV.method.rangeStream, { ...range, ...order });
    assert.equal(refused.code, grpcCodes.unimplemented);
  }
});

test('the deletion of thousands of keys arrives whole, in fragments only on request', async (t) => {
  const client = await connected(t);
  for (let from = 0; from < 1_500; from += 125) {
    const success = Array.from({ length: 125 }, (_, at) => ({
      request: { case: 'requestPut' as const, value: { key: bytes(`d${from + at}`) } },
    }));
    assert.equal((await client.call(KV.method.txn, { success })).code, 0);
  }
  const range = { key: bytes('d'), rangeEnd: bytes('e') };
  const watches = [true, false].map((fragment) => {
    const watch = watching(client);
    watch.stream.send({
      requestUnion: { case: 'createRequest', value: { ...range, fragment } },
    });
    return watch;
  });
  for (const { next } of watches) assert.equal((await next()).created, true);
  assert.equal((await client.call(KV.method.deleteRange, range)).code, 0);
  const [inFragments, whole] = watches as [(typeof watches)[number], (typeof watches)[number]];
  const parts = [await inFragments.next(), await inFragments.next(), await whole.next()];
  assert.deepEqual(
    parts.map(({ events, fragment }) => [events.length, fragment]),
    [
      [1_000, true],
      [500, false],
      [1_500, false],
    ],
  );
  for (const { stream } of watches) {
    stream.cancel();
    await stream.done;
  }
});

test('the events of a revision are fragmented at the size limit of a gRPC message, as in etcd', async (t) => {
  const client = await connected(t);
  const value = Buffer.alloc(450_000, 'v');
  const put = (key: string) => ({
    request: { case: 'requestPut' as const, value: { key: bytes(key), value } },
  });
  const success = ['p1', 'p2', 'p3'].map(put);
  assert.equal((await client.call(KV.method.txn, { success })).code, 0);
  const { stream, next } = watching(client);
  const range = { key: bytes('p'), rangeEnd: bytes('q'), prevKv: true, fragment: true };
  stream.send({ requestUnion: { case: 'createRequest', value: range } });
  assert.equal((await next()).created, true);
  assert.equal((await client.call(KV.method.txn, { success })).code, 0);
  // Two events with their previous key-value pairs are larger than a request may be, but fit into
  // one gRPC message.
  const parts = [await next(), await next()];
  assert.deepEqual(
    parts.map(({ events, fragment }) => [events.length, fragment]),
    [
      [2, true],
      [1, false],
    ],
  );
  stream.cancel();
  await stream.done;
});
