import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type ClientHttp2Session, connect, constants } from 'node:http2';
import { connect as connectSocket, type Socket } from 'node:net';
import { type TestContext, test } from 'node:test';
import { GrpcClient } from '../../../test/support/etcd/grpc-client.ts';
import { connect as connectWire, openApis } from '../../../test/support/members/apis.ts';
import { TcpProxy } from '../../../test/support/network/tcp-proxy.ts';
import { openPort } from '../../src/api/connections/client-port.ts';
import { Health } from '../../src/etcd/gen/health_pb.ts';
import { KV, Watch } from '../../src/etcd/gen/rpc_pb.ts';
import { closeOf } from '../support/socket-close.ts';

function plainSession(t: TestContext, address: string): ClientHttp2Session {
  const session = connect(`http://${address}`);
  session.on('error', () => {});
  t.after(() => session.destroy());
  return session;
}

function grpcClient(t: TestContext, address: string): GrpcClient {
  const client = new GrpcClient(address);
  t.after(() => client.close());
  return client;
}

interface RawCall {
  readonly path?: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Buffer;
}

async function rawCall(session: ClientHttp2Session, { path, headers, body }: RawCall) {
  const stream = session.request({
    ':method': 'POST',
    ':path': path ?? '/etcdserverpb.KV/Put',
    'content-type': 'application/grpc',
    te: 'trailers',
    ...headers,
  });
  let status: Record<string, unknown> = {};
  for (const event of ['response', 'trailers'] as const) {
    stream.on(event, (received: Record<string, unknown>) => {
      status = { ...status, ...received };
    });
  }
  stream.on('error', () => {});
  stream.resume();
  stream.end(body ?? Buffer.alloc(0));
  await closeOf(stream);
  return { code: Number(status['grpc-status']), message: String(status['grpc-message'] ?? '') };
}

function message(bytes: Buffer, { flag = 0, length = bytes.length } = {}): Buffer {
  const prefix = Buffer.alloc(5);
  prefix[0] = flag;
  prefix.writeUInt32BE(length, 1);
  return Buffer.concat([prefix, bytes]);
}

const putOfA = Buffer.from([0x0a, 1, 0x61]);

test('an unknown service or method gets status UNIMPLEMENTED', async (t) => {
  const { apis } = await openApis(t);
  const session = plainSession(t, apis.address);
  const path = (name: string) => rawCall(session, { path: name });
  assert.deepEqual(await path('/etcdserverpb.KV/Nothing'), {
    code: 12,
    message: 'unknown method Nothing for service etcdserverpb.KV',
  });
  assert.deepEqual(await path('/some.Service/Call'), {
    code: 12,
    message: 'unknown service some.Service',
  });
});

test('a message may arrive in several parts, and an invalid message gets the right status', async (t) => {
  const { apis, store } = await openApis(t);
  const session = plainSession(t, apis.address);
  const stream = session.request({
    ':method': 'POST',
    ':path': '/etcdserverpb.KV/Put',
    'content-type': 'application/grpc+proto',
  });
  for (const byte of message(putOfA)) stream.write(Buffer.from([byte]));
  stream.end();
  stream.resume();
  const [trailers] = await once(stream, 'trailers');
  assert.equal(trailers['grpc-status'], '0');
  assert.equal(store.revision, 2);

  const cases: readonly [string, Buffer, number, RegExp][] = [
    ['no message', Buffer.alloc(0), 13, /received none/],
    ['an incomplete prefix', Buffer.from([0, 0, 0]), 13, /received none/],
    ['an incomplete message', message(putOfA, { length: 9 }), 13, /received none/],
    ['two messages', Buffer.concat([message(putOfA), message(putOfA)]), 13, /received several/],
    ['compressed', message(putOfA, { flag: 1 }), 12, /compressed messages are not supported/],
    ['no protobuf', message(Buffer.from([0x0a, 0x7f, 0x61])), 13, /error unmarshalling request/],
    ['field 0', message(Buffer.from([0x00, 0x01])), 13, /error unmarshalling request/],
    [
      'too large',
      message(Buffer.alloc(10), { length: 2 ** 31 }),
      8,
      /^grpc: received message larger than max \(2147483648 vs. 2097152\)$/,
    ],
  ];
  for (const [name, body, code, sentence] of cases) {
    const end = await rawCall(session, { body });
    assert.equal(end.code, code, name);
    assert.match(decodeURIComponent(end.message), sentence, name);
  }
  assert.equal(store.revision, 2, 'no invalid message had an effect');
});

test('a call fails at its deadline, and a malformed deadline is refused', async (t) => {
  const { apis, store } = await openApis(t);
  const client = grpcClient(t, apis.address);
  store.hold();
  const late = await client.call(
    KV.method.put,
    { key: Buffer.from('a') },
    { 'grpc-timeout': '5m' },
  );
  assert.deepEqual([late.code, late.message], [4, 'context deadline exceeded']);
  for (const timeout of ['5', 'm', '123456789m', '5x', '-1S']) {
    const { code, message } = await client.call(KV.method.put, {}, { 'grpc-timeout': timeout });
    assert.equal(code, 13, timeout);
    assert.match(message, /^malformed grpc-timeout/);
  }
  store.release();
  const whole = await client.call(
    KV.method.put,
    { key: Buffer.from('a') },
    { 'grpc-timeout': '99999999H' },
  );
  assert.equal(whole.code, 0);
});

test("an error has etcd's code and message", async (t) => {
  const { apis, store } = await openApis(t);
  const client = grpcClient(t, apis.address);
  const empty = await client.call(KV.method.put, {});
  assert.deepEqual([empty.code, empty.message], [3, 'etcdserver: key is not provided']);
  store.failure = new Error('a fault with a secret');
  const fault = await client.call(KV.method.put, { key: Buffer.from('a') });
  assert.deepEqual([fault.code, fault.message], [13, 'internal error']);
});

test('a call that requires a leader fails immediately when there is no leader', async (t) => {
  const { apis, store } = await openApis(t);
  const client = grpcClient(t, apis.address);
  store.hasLeader = false;
  const range = { key: Buffer.from('a'), serializable: true };
  const received = await client.call(KV.method.range, range, { hasleader: 'true' });
  assert.deepEqual([received.code, received.message], [14, 'etcdserver: no leader']);
});

test('HTTP/2 requests without gRPC are served like HTTP/1.1', async (t) => {
  const { apis } = await openApis(t);
  const session = plainSession(t, apis.address);
  const put = session.request({ ':method': 'PUT', ':path': '/v1/kv/a' });
  put.end('1');
  assert.equal((await once(put, 'response'))[0][':status'], 200);
  put.resume();
  const get = session.request({ ':path': '/v1/kv/a' });
  let text = '';
  get.setEncoding('utf8').on('data', (chunk: string) => {
    text += chunk;
  });
  await once(get, 'end');
  assert.equal(text, '1');
  const foreign = session.request({ ':path': '/v1/kv/a', origin: 'http://evil.example' });
  assert.equal((await once(foreign, 'response'))[0][':status'], 403);
  foreign.resume();
});

test('the first bytes of a connection select HTTP/1.1 or HTTP/2, even if they arrive one by one', async (t) => {
  const { apis } = await openApis(t);
  const open = async (): Promise<Socket> => {
    const socket = connectSocket(apis.port, '127.0.0.1');
    t.after(() => socket.destroy());
    await once(socket, 'connect');
    socket.setNoDelay(true);
    return socket;
  };
  const two = await open();
  for (const byte of Buffer.from(
    'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0',
    'latin1',
  )) {
    await new Promise<void>((resolve) => two.write(Buffer.from([byte]), () => resolve()));
  }
  const [settings] = (await once(two, 'data')) as [Buffer];
  assert.equal(settings[3], 4, 'a SETTINGS frame');

  const almost = await open();
  almost.write('PRI * HTTP/1.1\r\n\r\n');
  const [answer] = (await once(almost, 'data')) as [Buffer];
  assert.match(answer.toString(), /^HTTP\/1.1 400 /);

  const cut = await open();
  cut.end('PRI * HT');
  await once(cut.resume(), 'close');
});

test('a connection that is idle or has sent only part of the preface is closed without a response', async (t) => {
  const { apis } = await openApis(t, { limits: { firstRequestMs: 30 } });
  for (const first of ['', 'PRI * HTTP/2.0\r\n']) {
    const socket = connectSocket(apis.port, '127.0.0.1');
    t.after(() => socket.destroy());
    let said = '';
    socket.on('data', (chunk: Buffer) => {
      said += chunk.toString();
    });
    // A socket that is closed before its first bytes arrive may also be reset.
    socket.on('error', () => {});
    const closed = new Promise((resolve) => socket.once('close', resolve));
    socket.write(first);
    await closed;
    assert.equal(said, '');
  }
});

test('gRPC calls that arrive before the APIs open are answered once the APIs are open', async (t) => {
  const port = await openPort('127.0.0.1:0');
  const client = grpcClient(t, port.address);
  const put = client.call(KV.method.put, { key: Buffer.from('a') });
  await once(port.server, 'connection');
  await openApis(t, { listen: port });
  assert.equal((await put).code, 0);
});

test('all listen addresses serve the same APIs until the member stops', async (t) => {
  const port = await openPort('127.0.0.1:0');
  const other = await port.listeners.openOther('127.0.0.1:0');
  const open = await openApis(t, { listen: port });
  const { apis } = open;
  const put = await grpcClient(t, other).call(KV.method.put, { key: Buffer.from('a') });
  assert.equal(put.code, 0);
  assert.equal((await fetch(`http://${other}/v1/kv/a`)).status, 200);
  const socket = await connectWire(t, { ...open, apis: { ...apis, address: other } });
  await apis.stop();
  assert.equal((await socket.closed).code, 1001);
  await assert.rejects(fetch(`http://${other}/v1/kv/a`));
});

test('a connection with too many pings is closed, as in etcd', async (t) => {
  const { apis } = await openApis(t);
  const session = plainSession(t, apis.address);
  await once(session, 'connect');
  const away = once(session, 'goaway');
  for (let ping = 0; ping < 5; ping++) session.ping(() => {});
  const [code, , data] = await away;
  assert.equal(code, constants.NGHTTP2_ENHANCE_YOUR_CALM);
  assert.equal(Buffer.from(data).toString(), 'too_many_pings');
});

test('a client may ping after each response, for example to measure bandwidth', async (t) => {
  const { apis } = await openApis(t);
  const session = plainSession(t, apis.address);
  for (let round = 0; round < 6; round++) {
    const key = message(putOfA);
    assert.equal((await rawCall(session, { body: key })).code, 0);
    await new Promise((resolve) => session.ping(resolve));
  }
  assert.equal(session.destroyed, false);
});

test('a connection that does not answer pings is closed', async (t) => {
  const { apis } = await openApis(t, { limits: { quietMs: 20, heartbeatMs: 20 } });
  const socket = connectSocket(apis.port, '127.0.0.1');
  t.after(() => socket.destroy());
  // Send the preface and empty SETTINGS, and then nothing, not even responses to pings.
  socket.write('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0', 'latin1');
  await once(socket.resume(), 'close');
});

test('an idle connection that answers pings stays open', async (t) => {
  // Long enough for a busy machine to respond to a ping in time.
  const quietMs = 1_000;
  const { apis } = await openApis(t, { limits: { quietMs, heartbeatMs: 100 } });
  const alive = plainSession(t, apis.address);
  const end = performance.now() + 1.2 * quietMs;
  while (performance.now() < end) {
    const heard = await Promise.race([once(alive, 'ping'), once(alive, 'close')]);
    assert.ok(heard.length > 0, 'the connection was closed');
  }
  assert.equal(alive.destroyed, false);
});

test('the watches of a client are canceled as soon as it closes its connection', async (t) => {
  // Prevents pings during the test.
  const { apis } = await openApis(t, { limits: { quietMs: 3_600_000 } });
  let toMember: Socket | undefined;
  const proxy = await TcpProxy.start(apis.address, (near, far) => {
    near.pipe(far).pipe(near);
    toMember = far;
  });
  t.after(() => proxy.close());
  const created = new Promise<void>((resolve) => {
    const watch = grpcClient(t, proxy.address).open(Watch.method.watch, () => resolve());
    const value = { key: Buffer.from('a') };
    watch.send({ requestUnion: { case: 'createRequest', value } });
  });
  await created;
  assert.ok(toMember !== undefined);
  // The operating system does the same when a process is killed: the connection closes without a
  // GOAWAY frame.
  const closed = closeOf(toMember);
  toMember.end();
  await closed;
});

test('unsent responses use limited memory, and are sent when the client reads', async (t) => {
  const { apis, store } = await openApis(t);
  const client = grpcClient(t, apis.address);
  const large = Buffer.alloc(1024 * 1024, 'x');
  assert.equal((await client.call(KV.method.put, { key: Buffer.from('a'), value: large })).code, 0);
  const session = connect(`http://${apis.address}`, { settings: { initialWindowSize: 0 } });
  session.on('error', () => {});
  t.after(() => session.destroy());
  await once(session, 'remoteSettings');
  const before = store.calls;
  const streams = Array.from({ length: 8 }, () => {
    const stream = session.request({
      ':method': 'POST',
      ':path': '/etcdserverpb.KV/Range',
      'content-type': 'application/grpc',
    });
    stream.on('error', () => {});
    stream.end(message(putOfA));
    return stream;
  });
  await Promise.all(streams.map((stream) => once(stream, 'response').catch(() => {})).slice(0, 1));
  assert.equal(store.calls, before + 8);
  assert.ok(apis.counts().unsentBytes < 3 * 1024 * 1024, `${apis.counts().unsentBytes}`);
  const range = { key: Buffer.from('a'), countOnly: true };
  assert.equal((await client.call(KV.method.range, range)).code, 0);
  session.settings({ initialWindowSize: 1024 * 1024 });
  session.setLocalWindowSize(16 * 1024 * 1024);
  const sizes = await Promise.all(
    streams.map(async (stream) => {
      let bytes = 0;
      stream.on('data', (chunk: Buffer) => {
        bytes += chunk.length;
      });
      await closeOf(stream);
      return bytes;
    }),
  );
  assert.ok(sizes.every((bytes) => bytes > large.length));
  assert.equal(apis.counts().unsentBytes, 0);
});

test('a client that does not read its responses is disconnected', async (t) => {
  const { apis } = await openApis(t, { limits: { stallMs: 30, heartbeatMs: 20 } });
  const session = connect(`http://${apis.address}`, { settings: { initialWindowSize: 0 } });
  session.on('error', () => {});
  t.after(() => session.destroy());
  const stream = session.request({
    ':method': 'POST',
    ':path': '/etcdserverpb.KV/Range',
    'content-type': 'application/grpc',
  });
  stream.on('error', () => {});
  stream.end(message(putOfA));
  await closeOf(session);
  assert.equal(apis.counts().unsentBytes, 0);
});

test('a member that stops completes each call with a status', async (t) => {
  const { apis, store } = await openApis(t);
  const client = grpcClient(t, apis.address);
  const watch = client.open(Watch.method.watch, () => {});
  assert.equal((await client.call(KV.method.put, { key: Buffer.from('a') })).code, 0);
  store.hold();
  const put = client.call(KV.method.put, { key: Buffer.from('b') });
  // A connection handles calls in order, so that the put has reached the store.
  await client.call(Health.method.check, {});
  assert.equal(store.heldCalls, 1);
  await apis.stop();
  for (const call of [await put, await watch.done]) {
    assert.deepEqual([call.code, call.message], [14, 'etcdserver: server stopped']);
  }
});
