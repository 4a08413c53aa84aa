import assert from 'node:assert/strict';
import { constants } from 'node:http2';
import { test } from 'node:test';
import { GrpcClient } from '../../../test/support/etcd/grpc-client.ts';
import { http, openApis } from '../../../test/support/members/apis.ts';
import { turn } from '../../../test/support/time/turn.ts';
import { KV } from '../../src/etcd/gen/rpc_pb.ts';
import { connectFrames, data, frame, frameTypes, headers, reset } from '../support/http2-frames.ts';
import { closeOf } from '../support/socket-close.ts';

const grpc = { 'content-type': 'application/grpc', te: 'trailers' };
const codes = [
  constants.NGHTTP2_NO_ERROR,
  constants.NGHTTP2_PROTOCOL_ERROR,
  constants.NGHTTP2_REFUSED_STREAM,
  constants.NGHTTP2_CANCEL,
];
/** A watch request for "a", which is also a valid message for the other methods. */
const watchOfA = Buffer.from([0, 0, 0, 0, 5, 0x0a, 3, 0x0a, 1, 0x61]);

test('a call that is canceled in the same packet as its request causes no error', async (t) => {
  const open = await openApis(t);
  for (const path of ['KV/Put', 'Watch/Watch', 'Maintenance/Snapshot', 'KV/Nothing']) {
    for (const code of codes) {
      const head = headers(1, { ':path': `/etcdserverpb.${path}`, ...grpc });
      await connectFrames(t, open.apis.port, head, reset(1, code));
      const whole = data(1, watchOfA, { isLast: true });
      await connectFrames(t, open.apis.port, head, whole, reset(1, code));
    }
  }
  assert.equal((await http(open, '/version')).status, 200);
  assert.deepEqual(open.internalErrors, []);
});

test('a watch is canceled when its stream is reset, even with an unread request', async (t) => {
  const { apis, store, internalErrors } = await openApis(t);
  const head = headers(1, { ':path': '/etcdserverpb.Watch/Watch', ...grpc });
  const socket = await connectFrames(t, apis.port, head, data(1, watchOfA));
  while (store.watchers === 0) await turn();
  socket.write(Buffer.concat([data(1, watchOfA), reset(1, constants.NGHTTP2_NO_ERROR)]));
  while (store.watchers > 0) await turn();
  assert.equal(socket.destroyed, false);
  assert.deepEqual(internalErrors, []);
});

test('an incomplete upload is not stored', async (t) => {
  const open = await openApis(t);
  const upload = { ':method': 'PUT', ':path': '/v1/kv/a', ':authority': open.apis.address };
  const half = data(1, Buffer.from('the first half'));
  for (const code of codes) {
    const socket = await connectFrames(t, open.apis.port, headers(1, upload), half);
    socket.write(reset(1, code));
    assert.equal((await http(open, '/v1/kv/a')).status, 404);
  }
  assert.equal((await http(open, '/v1/kv/a')).status, 404);
});

test('a client that sends GOAWAY and then an invalid frame causes no error', async (t) => {
  // The connection is closed after twice the idle timeout.
  const open = await openApis(t, { limits: { quietMs: 300 } });
  const goes = frame(frameTypes.goaway, 0, 0, Buffer.alloc(8));
  const head = headers(1, { ':path': '/etcdserverpb.KV/Range', ...grpc });
  const tooShort = frame(frameTypes.goaway, 0, 0, Buffer.alloc(5));
  const socket = await connectFrames(t, open.apis.port, goes, head, tooShort);
  await closeOf(socket);
  assert.equal((await http(open, '/version')).status, 200);
  assert.deepEqual(open.internalErrors, []);
});

test('a client that has sent GOAWAY still gets its responses', async (t) => {
  const open = await openApis(t);
  const goes = frame(frameTypes.goaway, 0, 0, Buffer.alloc(8));
  const ask = headers(1, { ':method': 'GET', ':path': '/version' });
  const socket = await connectFrames(t, open.apis.port);
  const answered = new Promise<void>((resolve) => {
    let answer = '';
    socket.on('data', (chunk) => {
      answer += chunk.toString('latin1');
      if (answer.includes('lockstep.v1')) resolve();
    });
  });
  socket.write(Buffer.concat([goes, ask, data(1, Buffer.alloc(0), { isLast: true })]));
  await answered;
});

test('an HTTP/2 request that times out causes no internal error', async (t) => {
  const open = await openApis(t, { limits: { stallMs: 50 } });
  const head = headers(1, { ':path': '/v3/kv/put', ':authority': open.apis.address });
  const socket = await connectFrames(t, open.apis.port);
  const isCut = new Promise<void>((resolve) => {
    socket.on('data', (chunk) => {
      if (chunk.includes(reset(1, constants.NGHTTP2_CANCEL))) resolve();
    });
  });
  socket.write(Buffer.concat([head, data(1, Buffer.from('{"key":'))]));
  await isCut;
  assert.equal((await http(open, '/version')).status, 200);
  assert.deepEqual(open.internalErrors, []);
});

test('a stopping member sends no connection header over HTTP/2', async (t) => {
  const open = await openApis(t);
  const warnings: string[] = [];
  const record = ({ message }: Error) => warnings.push(message);
  process.on('warning', record);
  t.after(() => process.off('warning', record));
  const head = headers(1, { ':path': '/v3/kv/put', ':authority': open.apis.address });
  await connectFrames(t, open.apis.port, head, data(1, Buffer.from('{"key":')));
  // When a later request has a response, the server has handled the incomplete request.
  assert.equal((await http(open, '/version')).status, 200);
  await open.apis.stop();
  await turn();
  assert.deepEqual(
    warnings.filter((warning) => warning.includes('connection header')),
    [],
  );
});

test('a client may cancel thousands of calls concurrently', async (t) => {
  const { apis, store } = await openApis(t);
  const client = new GrpcClient(apis.address);
  t.after(() => client.close());
  store.hold();
  const puts = Array.from({ length: 3_000 }, () => client.open(KV.method.put, () => {}));
  for (const put of puts) {
    put.send({ key: Buffer.from('a') });
    put.end();
  }
  while (store.heldCalls < puts.length) await turn();
  for (const put of puts) put.cancel();
  await Promise.all(puts.map(({ done }) => done));
  // Node 26's client closes the connection after about a thousand responses to canceled calls, so
  // the server must see every cancellation before it can respond.
  const canceled = /^grpc_server_handled_total\{.*"Put".*"Canceled"\} (\d+)$/m;
  const countCanceled = async () => canceled.exec((await http({ apis }, '/metrics')).text)?.[1];
  while (Number(await countCanceled()) !== puts.length) await turn();
  store.release();
  const answered = await client.call(KV.method.range, { key: Buffer.from('a') });
  assert.equal(answered.code, 0, answered.message);
});
