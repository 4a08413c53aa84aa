import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type ServerHttp2Stream } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { type TestContext, test } from 'node:test';
import { ScriptedSocket } from '../../../test/support/scripted-socket.ts';
import { SteppedClock } from '../../../test/support/stepped-clock.ts';
import { KV, Watch } from '../gen/rpc_pb.ts';
import { grpcCodes } from '../messages/grpc-status.ts';
import { EtcdClient } from './etcd-client.ts';

test('a client runs by the clock and over the streams of its caller', async (t) => {
  const clock = new SteppedClock();
  const dialled: string[] = [];
  const dial = (url: string): ScriptedSocket => {
    dialled.push(url);
    return new ScriptedSocket();
  };
  const client = new EtcdClient({ endpoints: ['a', 'b'], callTimeoutMs: 1_000, clock, dial });
  t.after(() => client.close());
  for (const _ of client.endpoints) {
    const call = client.call(KV.method.range, {});
    const ended = assert.rejects(call, { code: grpcCodes.deadlineExceeded });
    await clock.settle();
    await clock.advance(1_000);
    await ended;
  }
  assert.deepEqual(dialled, ['http://a:2379', 'http://b:2379']);
});

test('a call without a response does not end the others if there is no other endpoint', async (t) => {
  const clock = new SteppedClock();
  const sockets: ScriptedSocket[] = [];
  const dial = (): ScriptedSocket => {
    sockets.push(new ScriptedSocket());
    return sockets.at(-1) as ScriptedSocket;
  };
  const client = new EtcdClient({ endpoints: ['a'], callTimeoutMs: 3_000, clock, dial });
  t.after(() => client.close());
  const slow = client.call(KV.method.put, {}, { timeoutMs: 60_000 });
  const ended = assert.rejects(slow, /is not responding/);
  await clock.settle();
  const late = assert.rejects(client.call(KV.method.range, {}), {
    code: grpcCodes.deadlineExceeded,
  });
  await clock.settle();
  await clock.advance(3_000);
  await late;
  assert.equal(sockets[0]?.destroyed, false);
  // The connection itself is given up after its silence.
  await clock.advance(500);
  await ended;
  assert.equal(sockets.length, 1);
});

test('a watch leaves a silent member within four seconds, and waits longer if all members are silent', async (t) => {
  const clock = new SteppedClock();
  const dial = (): ScriptedSocket => new ScriptedSocket();
  const client = new EtcdClient({ endpoints: ['a', 'b'], callTimeoutMs: 5_000, clock, dial });
  t.after(() => client.close());
  const waits: number[] = [];
  for (let round = 0; round < 3; round++) {
    const begun = clock.monotonicMs();
    const watch = client.open(Watch.method.watch);
    const ended = assert.rejects(watch, /is not responding/).then(() => {
      waits.push(clock.monotonicMs() - begun);
    });
    await clock.settle();
    while (waits.length === round) await clock.advance(500);
    await ended;
  }
  assert.deepEqual(waits, [2 * 3_500, 2 * 6_500, 2 * 12_500]);
});

/** Starts a server that answers unary calls with an empty message, and leaves watches open. */
async function limitedServer(t: TestContext, maxConcurrentStreams: number) {
  const server = createServer({ settings: { maxConcurrentStreams } });
  const found = { connections: 0, watches: 0 };
  server.on('session', (session) => {
    found.connections++;
    t.after(() => session.destroy());
  });
  server.on('stream', (stream: ServerHttp2Stream, headers) => {
    const isWatch = String(headers[':path']).endsWith('/Watch');
    stream.on('error', () => {});
    stream.respond({ 'content-type': 'application/grpc' }, { waitForTrailers: true });
    stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' }));
    if (isWatch) found.watches++;
    if (isWatch) stream.write(Buffer.alloc(5));
    else stream.end(Buffer.alloc(5));
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  t.after(() => server.close());
  const endpoint = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const client = new EtcdClient({ endpoints: [endpoint], callTimeoutMs: 5_000 });
  t.after(() => client.close());
  const watch = async () => {
    const stream = await client.open(Watch.method.watch);
    assert.equal((await stream.answers().next()).done, false);
    return stream;
  };
  return { client, found, watch };
}

test("watches beyond a connection's limit use additional connections, and leave streams free for calls", async (t) => {
  const { client, found, watch } = await limitedServer(t, 4);
  await Promise.all(Array.from({ length: 7 }, watch));
  assert.deepEqual(found, { connections: 3, watches: 7 });
  await client.call(KV.method.range, {});
  assert.equal(found.connections, 3);
});

test('a watch fails with the reason if the server allows no more streams', async (t) => {
  const { client, found, watch } = await limitedServer(t, 2);
  const [first] = await Promise.all(Array.from({ length: 32 }, watch));
  const refusal = { code: grpcCodes.resourceExhausted, message: /watches: 32/ };
  await assert.rejects(watch(), refusal);
  await client.call(KV.method.range, {});
  first?.cancel();
  await watch();
  assert.equal(found.connections, 32);
  const other = await limitedServer(t, 1);
  await assert.rejects(other.watch(), { code: grpcCodes.resourceExhausted });
});
