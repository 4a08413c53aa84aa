import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type ClientHttp2Session, type ClientHttp2Stream, connect, constants } from 'node:http2';
import { connect as connectSocket } from 'node:net';
import { type TestContext, test } from 'node:test';
import { GrpcClient } from '../../../test/support/etcd/grpc-client.ts';
import { http, openApis } from '../../../test/support/members/apis.ts';
import { TcpProxy } from '../../../test/support/network/tcp-proxy.ts';
import { turn } from '../../../test/support/time/turn.ts';
import { ByteBudget } from '../../src/api/byte-budget.ts';
import type { ApiLimits } from '../../src/api/connections/api-limits.ts';
import { CallCounts } from '../../src/api/etcd/grpc/call-counts.ts';
import { CallOrder } from '../../src/api/etcd/grpc/call-order.ts';
import type { GrpcCall } from '../../src/api/etcd/grpc/grpc-call.ts';
import { type Handlers, methodsOf } from '../../src/api/etcd/grpc/method-handlers.ts';
import { OpenCalls } from '../../src/api/etcd/grpc/open-calls.ts';
import { ReceiveQuota } from '../../src/api/etcd/grpc/receive-quota.ts';
import { SendQuota } from '../../src/api/etcd/grpc/send-quota.ts';
import { StreamedCall } from '../../src/api/etcd/grpc/streamed-call.ts';
import { UnaryCall } from '../../src/api/etcd/grpc/unary-call.ts';
import { encodeReply } from '../../src/api/etcd/messages/replies.ts';
import { LargeResponses } from '../../src/api/large-responses.ts';
import { SendBudget } from '../../src/api/send-budget.ts';
import { tombstone } from '../../src/core/mvcc/key-value.ts';
import { Health } from '../../src/etcd/gen/health_pb.ts';
import { KV, Lease } from '../../src/etcd/gen/rpc_pb.ts';
import { GrpcError, grpcCodes } from '../../src/etcd/messages/grpc-status.ts';
import { connectFrames, data, frame, frameTypes, headers, reset } from '../support/http2-frames.ts';
import { openHttp2 } from '../support/http2-server.ts';

const mebibyte = 1024 * 1024;

async function apisWithLargeValue(t: TestContext, limits: Partial<ApiLimits> = {}) {
  const open = await openApis(t, { limits });
  const client = new GrpcClient(open.apis.address);
  const value = Buffer.alloc(mebibyte, 'x');
  assert.equal((await client.call(KV.method.put, { key: Buffer.from('a'), value })).code, 0);
  client.close();
  return { ...open, unsent: () => open.apis.counts().unsentBytes };
}

/** @param windowBytes initial flow control window of the client's streams. */
async function connected(
  t: TestContext,
  address: string,
  windowBytes: number,
): Promise<ClientHttp2Session> {
  const session = connect(`http://${address}`, {
    // In megabytes. The limit includes data that the client is sending.
    maxSessionMemory: 256,
    settings: { initialWindowSize: windowBytes },
  });
  session.on('error', () => {});
  t.after(() => session.destroy());
  await once(session, 'remoteSettings');
  return session;
}

const rangeOfA = Buffer.from([0, 0, 0, 0, 3, 0x0a, 1, 0x61]);

function call(session: ClientHttp2Session, path: string): ClientHttp2Stream {
  const stream = session.request({
    ':method': 'POST',
    ':path': path,
    'content-type': 'application/grpc',
  });
  stream.on('error', () => {});
  return stream;
}

function closed(stream: ClientHttp2Stream): Promise<void> {
  if (stream.destroyed) return Promise.resolve();
  return new Promise((resolve) => stream.once('close', resolve));
}

function askForA(session: ClientHttp2Session): ClientHttp2Stream {
  const stream = call(session, '/etcdserverpb.KV/Range');
  stream.end(rangeOfA);
  return stream;
}

test('unsent responses use limited memory, and are dropped when their calls are canceled', async (t) => {
  const { apis, unsent } = await apisWithLargeValue(t);
  const session = await connected(t, apis.address, 0);
  const before = process.memoryUsage().arrayBuffers;
  const streams = Array.from({ length: 200 }, () => askForA(session));
  while (unsent() === 0) await turn();
  // When a later call has a response, the server has handled the range requests.
  await new GrpcClient(apis.address).call(KV.method.put, { key: Buffer.from('b') });
  assert.ok(unsent() < 2 * mebibyte, `${unsent()} bytes are counted`);
  assert.ok(process.memoryUsage().arrayBuffers - before < 50 * mebibyte);

  const [first, ...others] = streams;
  for (const stream of others) stream.close(constants.NGHTTP2_CANCEL);
  await Promise.all(others.map(closed));
  first?.close(constants.NGHTTP2_CANCEL);
  while (unsent() > 0) await turn();
});

test('when the response budgets are exhausted, only a large read is refused', async (t) => {
  const header = { clusterId: '1', memberId: '2', revision: 3, term: 4 };
  const pairOf = ({ key }) => ({ ...tombstone('a', 1), value: 'x'.repeat(Number(String(key))) });
  const methods = methodsOf(KV, {
    ...Object.fromEntries(KV.methods.map(({ localName }) => [localName, () => ({})])),
    put: (request) => encodeReply('put', { prevKv: pairOf(request) }, header),
    range: (request) =>
      encodeReply('range', { kvs: [pairOf(request)], more: false, count: 1 }, header),
  } as unknown as Handlers<typeof KV>);
  const full = new SendBudget(mebibyte);
  full.hold(mebibyte);
  const large = new LargeResponses(mebibyte, { ownsReplies: false, replacedBytes: () => 0 });
  t.after(large.keep({ ownBytes: mebibyte, dataBytes: 0, encodedBytes: 0 }, {}).close);
  const { port } = await openHttp2(t, (stream) => {
    const method = methods.find(({ name }) => stream.headers[':path']?.endsWith(`/${name}`));
    assert.ok(method?.kind === 'unary');
    const call = new UnaryCall(stream, {
      calls: new OpenCalls<GrpcCall>(),
      order: new CallOrder(),
      commonName: undefined,
      unsent: full,
      sendQuota: new SendQuota(mebibyte),
      smallQuota: new SendQuota(mebibyte),
      receiveQuota: new ReceiveQuota({ bytesMax: mebibyte, all: new ByteBudget(mebibyte) }),
      setup: {
        requestBytesMax: mebibyte,
        counts: new CallCounts(methods),
        large,
        admit: () => {},
        callerOf: () => assert.fail('unexpected call'),
        failure: (error) => new GrpcError(grpcCodes.resourceExhausted, String(error)),
      },
    });
    call.run(method);
  });
  const client = new GrpcClient(`127.0.0.1:${port}`);
  t.after(() => client.close());
  const [key, small] = [Buffer.from(`${mebibyte}`), { key: Buffer.from('60000') }];
  assert.equal(
    (await client.call(KV.method.put, { key })).answers[0].prevKv.value.length,
    mebibyte,
  );
  assert.equal((await client.call(KV.method.range, small)).code, grpcCodes.ok);
  assert.equal((await client.call(KV.method.range, { key })).code, grpcCodes.resourceExhausted);
});

test('a connection that breaks with unsent responses does not affect other connections', async (t) => {
  const { apis, unsent } = await apisWithLargeValue(t);
  const socket = connectSocket(apis.port, '127.0.0.1');
  const session = connect(`http://${apis.address}`, {
    createConnection: () => socket,
    settings: { initialWindowSize: 0 },
  });
  session.on('error', () => {});
  await once(session, 'remoteSettings');
  for (let n = 0; n < 4; n++) askForA(session);
  while (unsent() === 0) await turn();
  socket.destroy();
  while (unsent() > 0) await turn();
  assert.equal((await fetch(`http://${apis.address}/version`)).status, 200);
});

test('a frozen client with unsent responses does not delay the stop of a member', async (t) => {
  const { apis, unsent } = await apisWithLargeValue(t);
  const proxy = await TcpProxy.start(apis.address);
  t.after(() => proxy.close());
  const session = await connected(t, proxy.address, 64 * mebibyte);
  session.setLocalWindowSize(64 * mebibyte);
  const stream = askForA(session);
  await once(stream, 'data');
  proxy.silence();
  // More data than the socket buffers can hold.
  const direct = await connected(t, apis.address, 0);
  for (let n = 0; n < 8; n++) askForA(direct);
  while (unsent() === 0) await turn();
  await apis.stop();
  assert.equal(unsent(), 0);
});

test('the number of unsent bytes decreases while the client reads a response', async (t) => {
  const { apis, unsent } = await apisWithLargeValue(t);
  const writer = new GrpcClient(apis.address);
  t.after(() => writer.close());
  await writer.call(KV.method.put, { key: Buffer.from('b'), value: Buffer.alloc(mebibyte) });
  const session = await connected(t, apis.address, 1.25 * mebibyte);
  session.setLocalWindowSize(4 * mebibyte);
  const stream = call(session, '/etcdserverpb.KV/Range');
  stream.end(Buffer.from([0, 0, 0, 0, 6, 0x0a, 1, 0x61, 0x12, 1, 0x63]));
  await once(stream, 'response');
  while (Math.round(unsent() / 1024) !== 1024) await turn();
  stream.resume();
  while (unsent() > 0) await turn();
});

/** Sends a put of 2 MB without the last tenth, and resolves with the status of the call. */
async function unfinishedPut(session: ClientHttp2Session): Promise<string> {
  const part = Buffer.alloc(1_800_000);
  part.writeUInt32BE(2_000_000, 1);
  const stream = call(session, '/etcdserverpb.KV/Put');
  stream.write(part);
  let status = 'none';
  stream.on('response', (headers) => {
    status = `${headers['grpc-status']}: ${headers['grpc-message']}`;
  });
  stream.resume();
  await closed(stream);
  return status;
}

test('the total size of incomplete requests is limited for each connection', async (t) => {
  const { apis } = await openApis(t);
  const session = await connected(t, apis.address, 65_535);
  const room = Math.floor((64 * mebibyte) / 1_800_000);
  const puts = Array.from({ length: room + 1 }, () => unfinishedPut(session));
  assert.equal(await Promise.race(puts), '8: etcdserver: too many requests');
  const other = new GrpcClient(apis.address);
  t.after(() => other.close());
  assert.equal((await other.call(KV.method.put, { key: Buffer.from('a') })).code, 0);
  session.destroy();
  await Promise.all(puts);
});

test('a canceled call frees the memory of its incomplete request while an earlier request is processed', async (t) => {
  const unfinished = new ByteBudget(mebibyte);
  let go = () => {};
  const keepAlive = methodsOf(Lease, {
    ...Object.fromEntries(Lease.methods.map(({ localName }) => [localName, () => ({})])),
    leaseKeepAlive: () => ({
      take: () =>
        new Promise<void>((resolve) => {
          go = resolve;
        }),
      ended: () => {},
      closed: () => {},
    }),
  } as unknown as Handlers<typeof Lease>).find(({ kind }) => kind === 'duplex');
  assert.ok(keepAlive);
  const { port } = await openHttp2(t, (stream) => {
    const call = new StreamedCall(stream, {
      calls: new OpenCalls<GrpcCall>(),
      order: new CallOrder(),
      commonName: undefined,
      sendQuota: new SendQuota({ bytesMax: mebibyte, all: new SendBudget(mebibyte) }),
      receiveQuota: new ReceiveQuota({ bytesMax: mebibyte, all: unfinished }),
      setup: {
        requestBytesMax: mebibyte,
        counts: new CallCounts([keepAlive]),
        admit: () => {},
        callerOf: () => assert.fail('unexpected call'),
        failure: (error) => assert.fail(String(error)),
      },
    });
    call.run(keepAlive);
  });
  const renewal = Buffer.from([0, 0, 0, 0, 2, 8, 5]);
  // Starts a message of 100,000 bytes, and sends only the first bytes.
  const begun = Buffer.from([0, 0, 1, 0x86, 0xa0, 1, 2, 3]);
  const head = headers(1, { ':path': '/' });
  const socket = await connectFrames(t, port, head, data(1, renewal), data(1, begun));
  socket.write(reset(1, constants.NGHTTP2_CANCEL));
  // The response to the ping shows that the reset was handled.
  socket.write(frame(frameTypes.ping, 0, 0, Buffer.alloc(8)));
  await once(socket, 'data');
  go();
  await turn();
  assert.equal(unfinished.bytes, 0);
});

test('a stream with waiting requests does not block other calls on its connection', async (t) => {
  const { apis, store } = await openApis(t);
  const client = new GrpcClient(apis.address);
  t.after(() => client.close());
  await client.call(Lease.method.leaseGrant, { ID: '5', TTL: 60n });
  store.hold();
  const renewals = client.open(Lease.method.leaseKeepAlive, () => {});
  // More requests than fit in the flow control window of the stream.
  for (let n = 0; n < 12_000; n++) renewals.send({ ID: '5' });
  while (store.heldCalls === 0) await turn();
  assert.equal((await client.call(Health.method.check, {})).code, 0);
  store.release();
  renewals.cancel();
});

test('an incomplete request fails after its timeout', async (t) => {
  const { apis } = await openApis(t, { limits: { requestMs: 200, firstRequestMs: 200 } });
  const session = await connected(t, apis.address, 65_535);
  assert.equal(await unfinishedPut(session), '4: timed out waiting for the rest of the request');
});

test('HTTP/2 requests without gRPC are limited in number and time', async (t) => {
  const open = await openApis(t, { limits: { stallMs: 200 } });
  await http(open, '/v1/kv/a', { method: 'PUT', body: 'x'.repeat(100_000) });
  const session = await connected(t, open.apis.address, 0);
  const codes = await Promise.all(
    Array.from({ length: 120 }, async () => {
      const stream = session.request({ ':path': '/v1/kv/a' });
      stream.on('error', () => {});
      await closed(stream);
      return stream.rstCode;
    }),
  );
  const count = (code: number) => codes.filter((one) => one === code).length;
  assert.equal(count(constants.NGHTTP2_REFUSED_STREAM), 20);
  assert.equal(count(constants.NGHTTP2_CANCEL), 100);
});

test('a client that never reads its responses is disconnected even if it sends frames', async (t) => {
  // Long enough to build all responses, with the pauses between them.
  const { apis } = await apisWithLargeValue(t, { stallMs: 2_000, heartbeatMs: 100 });
  const widest = [frame(frameTypes.windowUpdate, 0, 0, Buffer.from([0x7f, 0, 0, 0]))];
  const ask = (id: number) => headers(id, { ':method': 'GET', ':path': '/v1/kv/a' });
  for (let id = 1; id < 40; id += 2) {
    widest.push(ask(id), frame(frameTypes.windowUpdate, 0, id, Buffer.from([0x7f, 0, 0, 0])));
  }
  const socket = await connectFrames(t, apis.port, ...widest);
  socket.pause();
  const priority = frame(frameTypes.priority, 0, 1, Buffer.alloc(5));
  while (!socket.destroyed) {
    socket.write(priority);
    await turn();
  }
});

test('a transaction may be nested as deep over gRPC and the JSON gateway as over the other APIs', async (t) => {
  const open = await openApis(t);
  const client = new GrpcClient(open.apis.address);
  t.after(() => client.close());
  const nested = (depth: number, key: unknown): object => ({
    success: [
      {
        request:
          depth === 0
            ? { case: 'requestPut', value: { key } }
            : { case: 'requestTxn', value: nested(depth - 1, key) },
      },
    ],
  });
  assert.equal((await client.call(KV.method.txn, nested(120, Buffer.from('a')))).code, 0);
  const json = (depth: number): object => ({
    success: [depth === 0 ? { request_put: { key: 'YQ==' } } : { request_txn: json(depth - 1) }],
  });
  const body = JSON.stringify(json(120));
  assert.equal((await http(open, '/v3/kv/txn', { method: 'POST', body })).status, 200);
});
