/** Calls of the etcd client to the HTTP/2 server of Node. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import {
  constants,
  createServer,
  type Http2Session,
  type ServerHttp2Stream,
  type SessionOptions,
} from 'node:http2';
import type { AddressInfo } from 'node:net';
import { type TestContext, test } from 'node:test';
import { NotSentError } from '../../src/etcd/client/call-status.ts';
import { EtcdClient } from '../../src/etcd/client/etcd-client.ts';
import { withLengthPrefix } from '../../src/etcd/client/message-codec.ts';
import { KV, Watch } from '../../src/etcd/gen/rpc_pb.ts';
import { prefixBytes } from '../../src/etcd/messages/grpc-framing.ts';
import { type GrpcError, grpcCodes } from '../../src/etcd/messages/grpc-status.ts';

const { put } = KV.method;
const headers = { ':status': 200, 'content-type': 'application/grpc' };

/** @param respond called with each request and its message. */
async function connect(
  t: TestContext,
  settings: SessionOptions['settings'],
  respond: (stream: ServerHttp2Stream, message: Buffer) => void,
): Promise<{ client: EtcdClient; sessions: Http2Session[] }> {
  const sessions: Http2Session[] = [];
  // In megabytes: Node counts unread responses.
  const server = createServer({ settings: settings ?? {}, maxSessionMemory: 100 });
  server.on('session', (session) => sessions.push(session));
  server.on('stream', (stream) => {
    const parts: Buffer[] = [];
    stream.on('error', () => {});
    stream.on('data', (part: Buffer) => parts.push(part));
    stream.on('end', () => respond(stream, Buffer.concat(parts).subarray(prefixBytes)));
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  const endpoint = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const client = new EtcdClient({ endpoints: [endpoint], callTimeoutMs: 20_000 });
  t.after(() => {
    client.close();
    for (const session of sessions) session.destroy();
    server.close();
  });
  return { client, sessions };
}

function answer(stream: ServerHttp2Stream, message: Uint8Array, trailers = {}): void {
  stream.respond(headers, { waitForTrailers: true });
  stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0', ...trailers }));
  stream.end(withLengthPrefix(message));
}

/** Returns bytes whose order matters. */
function bytes(length: number, seed: number): Buffer {
  const all = Buffer.alloc(length);
  for (let at = 0; at + 4 <= length; at += 4) all.writeUInt32LE((at * 31 + seed) >>> 0, at);
  return all;
}

test('large and small messages arrive unchanged in both directions', async (t) => {
  const settings = { initialWindowSize: 20_000, maxConcurrentStreams: 3 };
  const { client, sessions } = await connect(t, settings, (stream, message) => {
    // Repeats the request as often as its first byte states.
    const parts = Array.from({ length: message[0] ?? 0 }, () => message);
    answer(stream, Buffer.concat(parts));
  });
  const sizes = [1, 9_995, 16_384, 65_535, 1024 * 1024, 1536 * 1024];
  const calls = sizes.map(async (size, at) => {
    const request = bytes(size, at);
    request[0] = at + 1;
    const response = await client.callEncoded(put, request);
    assert.ok(Buffer.concat(Array(at + 1).fill(request)).equals(response), `${size} bytes`);
  });
  await Promise.all(calls);
  assert.equal(sessions.length, 1);
});

test('a response above the limit fails only its call', async (t) => {
  const { client, sessions } = await connect(t, undefined, (stream, message) => {
    if (message.length === 0) return answer(stream, message);
    // The prefix announces 4 GiB.
    stream.on('error', () => {});
    stream.respond({ ':status': 200, 'content-type': 'application/grpc' });
    stream.write(Buffer.from([0, 255, 255, 255, 255]));
  });
  const [large, small] = await Promise.allSettled([
    client.callEncoded(put, Buffer.from('a')),
    client.callEncoded(put, new Uint8Array()),
  ]);
  assert.equal(small.status, 'fulfilled');
  assert.ok(large.status === 'rejected');
  assert.equal(large.reason.code, grpcCodes.resourceExhausted);
  await client.callEncoded(put, new Uint8Array());
  assert.equal(sessions.length, 1);
});

test('the error of a response without a body is decoded', async (t) => {
  const { client } = await connect(t, undefined, (stream) => {
    const status = { 'grpc-status': '9', 'grpc-message': 'etcdserver: 100%25 f%C3%BCr a' };
    stream.respond({ ...headers, ...status }, { endStream: true });
  });
  await assert.rejects(client.callEncoded(put, new Uint8Array()), (error: GrpcError) => {
    assert.deepEqual([error.code, error.message], [9, 'etcdserver: 100% für a']);
    return true;
  });
});

test('a request that the server ignored before it closed the connection is sent again', async (t) => {
  let count = 0;
  const { client, sessions } = await connect(t, undefined, (stream, message) => {
    count++;
    // The server processes the first request, but not the second.
    if (count === 2) stream.session?.goaway(constants.NGHTTP2_NO_ERROR, 1);
    else if (count === 3) answer(stream, message);
    else if (count === 1) setImmediate(() => answer(stream, message));
  });
  const requests = ['a', 'b'].map((text) => client.callEncoded(put, Buffer.from(text)));
  const answers = (await Promise.all(requests)).map((one) => Buffer.from(one).toString());
  assert.deepEqual(answers, ['a', 'b']);
  assert.deepEqual([count, sessions.length], [3, 2]);
});

test('a request that the server may have processed is not sent again', async (t) => {
  let count = 0;
  const { client } = await connect(t, undefined, (stream) => {
    count++;
    stream.session?.destroy();
  });
  await assert.rejects(client.callEncoded(put, new Uint8Array()), (error: GrpcError) => {
    assert.equal(error.code, grpcCodes.unavailable);
    return !(error instanceof NotSentError);
  });
  assert.equal(count, 1);
});

test('a call without a response ends after its time limit', async (t) => {
  const { client } = await connect(t, undefined, () => {});
  const call = client.callEncoded(put, new Uint8Array(), { timeoutMs: 5 });
  await assert.rejects(call, {
    code: grpcCodes.deadlineExceeded,
    message: 'no response within 5 ms',
  });
});

test('a token with invalid characters is refused without a request', async (t) => {
  const { client, sessions } = await connect(t, undefined, answer);
  const call = client.callEncoded(put, new Uint8Array(), { token: 'a\r\nb' });
  await assert.rejects(call, { code: grpcCodes.unauthenticated });
  await client.callEncoded(put, new Uint8Array(), { token: 'a' });
  assert.equal(sessions.length, 1);
});

test('a stream that is not read does not delay other calls', async (t) => {
  const event = bytes(100_000, 1);
  const { client } = await connect(t, undefined, (stream, message) => {
    if (message.length === 0) return answer(stream, event);
    stream.respond(headers);
    for (let count = 0; count < 300; count++)
      stream.write(withLengthPrefix(new Uint8Array(100_000)));
    stream.end();
  });
  const watch = await client.open(Watch.method.watch);
  watch.send({ requestUnion: { case: 'progressRequest', value: {} } });
  watch.end();
  for (let count = 0; count < 100; count++) {
    assert.ok(event.equals(await client.callEncoded(put, new Uint8Array())));
  }
  watch.cancel();
});
