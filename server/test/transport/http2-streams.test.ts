import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type ClientHttp2Session, connect, constants } from 'node:http2';
import { connect as connectSocket } from 'node:net';
import { type TestContext, test } from 'node:test';
import * as fc from 'fast-check';
import { turn } from '../../../test/support/time/turn.ts';
import { encodeHeaders } from '../../src/etcd/http2/header-encoder.ts';
import type { Http2Stream } from '../../src/etcd/http2/http2-stream.ts';
import { Http2Request } from '../../src/etcd/http2/request.ts';
import { Http2Response } from '../../src/etcd/http2/response.ts';
import { StallTimer } from '../../src/etcd/http2/stall-timer.ts';
import { fuzz } from '../support/fuzz/fuzz.ts';
import {
  data,
  FrameClient,
  frame,
  framesIn,
  frameTypes,
  headers,
  opening,
} from '../support/http2-frames.ts';
import { openHttp2 } from '../support/http2-server.ts';
import { closeOf } from '../support/socket-close.ts';

const ok = encodeHeaders({ ':status': 200 });

function session(
  t: TestContext,
  port: number,
  settings: { readonly initialWindowSize?: number; readonly maxFrameSize?: number } = {},
): ClientHttp2Session {
  const client = connect(`http://127.0.0.1:${port}`, { settings });
  client.on('error', () => {});
  t.after(() => client.destroy());
  return client;
}

function echo(stream: Http2Stream): void {
  stream.respond(ok);
  stream.read({
    data: (bytes) => stream.write(Buffer.from(bytes), () => stream.consumed(bytes.length)),
    ended: () => stream.end(encodeHeaders({ trailer: 'sent' })),
    closed: () => {},
  });
}

const names = fc.stringMatching(/^[a-z0-9!#$%&'*+.^_`|~-]{1,20}$/).filter((name) => {
  const special = ['te', 'connection', 'host', 'upgrade', 'cookie', 'expect', 'from', 'age'];
  return !special.includes(name);
});
/** Characters that cover all code lengths of HPACK's Huffman code. */
const values = fc
  .array(
    fc.integer({ min: 0x21, max: 0xff }).filter((code) => code !== 0x7f),
    { maxLength: 60 },
  )
  .map((codes) => String.fromCharCode(...codes));

test("headers of Node's HTTP/2 client are decoded without loss", async (t) => {
  let came: Readonly<Record<string, string>> = {};
  const { port } = await openHttp2(t, (stream) => {
    came = stream.headers;
    stream.read({ data: () => {}, ended: () => stream.end(ok), closed: () => {} });
  });
  const client = session(t, port);
  // Repeated names fill the header table, so that entries are evicted.
  const some = await fc.sample(names, { numRuns: 30, seed: 1 });
  const lists = fc.dictionary(fc.oneof(fc.constantFrom(...some), names), values, { maxKeys: 20 });
  await fuzz(300, lists, async (list) => {
    const stream = client.request({ ...list, ':path': '/a' });
    stream.resume();
    await closeOf(stream);
    const {
      ':method': method,
      ':path': path,
      ':scheme': scheme,
      ':authority': _,
      ...others
    } = came;
    assert.deepEqual([method, path, scheme], ['GET', '/a', 'http']);
    assert.deepEqual(others, { ...list });
  });
});

test('bodies arrive complete in both directions with any window and frame size', async (t) => {
  const { port, connections } = await openHttp2(t, echo);
  const sizes = fc.oneof(fc.nat(100), fc.nat(200_000));
  const runs = fc.record({
    initialWindowSize: fc.oneof(fc.nat(20), fc.nat(200_000)),
    maxFrameSize: fc.integer({ min: 16_384, max: 100_000 }),
    bodies: fc.array(sizes, { minLength: 1, maxLength: 8 }),
  });
  await fuzz(60, runs, async ({ bodies, ...settings }) => {
    const client = session(t, port, settings);
    // The client increases a window of 0 while the streams wait.
    await once(client, 'remoteSettings');
    const streams = bodies.map(async (wanted, at) => {
      // Each window takes a round trip: limit the number of windows.
      const size = Math.min(wanted, 100 * (settings.initialWindowSize + 1));
      const body = Buffer.alloc(size, `${at} of ${size},`);
      const stream = client.request({ ':method': 'POST' });
      const trailers = once(stream, 'trailers');
      stream.end(body);
      const parts: Buffer[] = [];
      for await (const part of stream) parts.push(part);
      assert.ok(Buffer.concat(parts).equals(body), `${size} bytes`);
      assert.equal((await trailers)[0].trailer, 'sent');
    });
    if (settings.initialWindowSize === 0) client.settings({ initialWindowSize: 1_000 });
    await Promise.all(streams);
    client.close();
    await closeOf(client);
  });
  while (connections.size > 0) await turn();
});

test('flow control stops the client while its body is not read', async (t) => {
  let held = 0;
  let taken: Http2Stream | undefined;
  const { port } = await openHttp2(t, (stream) => {
    taken = stream;
    stream.read({
      data: (bytes) => {
        held += bytes.length;
      },
      ended: () => stream.end(ok),
      closed: () => {},
    });
  });
  const client = session(t, port);
  const stream = client.request({ ':method': 'POST' });
  stream.end(Buffer.alloc(150_000));
  while (held < 65_535) await turn();
  // The response to the ping shows that all earlier frames were handled.
  await new Promise((resolve) => client.ping(resolve));
  assert.equal(held, 65_535);
  while (!stream.closed) {
    taken?.consumed(held);
    await turn();
  }
  assert.equal(held, 150_000);
});

test('callbacks of writes run when their stream is canceled', async (t) => {
  const states: string[] = [];
  const { port } = await openHttp2(t, (stream) => {
    stream.respond(ok);
    stream.write(Buffer.alloc(10), () => states.push('the first write is done'));
    stream.write(Buffer.alloc(100_000), () => states.push('the second write is done'));
    const closed = () => {
      states.push('closed');
      stream.write(Buffer.alloc(1), () => states.push('the third write is done'));
    };
    stream.read({ data: () => {}, ended: () => {}, closed });
  });
  const client = session(t, port);
  const stream = client.request({ ':method': 'POST' });
  await once(stream, 'response');
  stream.close(constants.NGHTTP2_CANCEL);
  while (states.length < 4) await turn();
  assert.deepEqual(states, [
    'the first write is done',
    'the second write is done',
    'closed',
    'the third write is done',
  ]);
});

test('streams over the limit are refused with a code that allows a retry', async (t) => {
  const open: Http2Stream[] = [];
  const { port } = await openHttp2(
    t,
    (stream) => {
      stream.read({ data: () => {}, ended: () => open.push(stream), closed: () => {} });
    },
    3,
  );
  const requests = [1, 3, 5, 7].map((id) => [
    headers(id, { ':path': '/' }),
    data(id, Buffer.alloc(0), { isLast: true }),
  ]);
  const frameClient = new FrameClient(t, port, opening, ...requests.flat());
  const refusal = frame(frameTypes.reset, 0, 7, Buffer.from([0, 0, 0, 7]));
  while (!frameClient.received.includes(refusal)) await turn();
  open[0]?.end(ok);
  frameClient.socket.write(
    Buffer.concat([headers(9, { ':path': '/' }), data(9, Buffer.alloc(0), { isLast: true })]),
  );
  while (open.length < 4) await turn();
  assert.deepEqual(
    open.map(({ id }) => id),
    [1, 3, 5, 9],
  );
});

test('a closing connection refuses new requests and completes the open requests', async (t) => {
  const open: Http2Stream[] = [];
  const { port, connections } = await openHttp2(t, (stream) => {
    open.push(stream);
    stream.read({ data: () => {}, ended: () => {}, closed: () => {} });
  });
  const client = session(t, port);
  const first = client.request({ ':path': '/first' });
  while (open.length === 0) await turn();
  const [connection] = connections.keys();
  connection?.close();
  const [code, last] = await once(client, 'goaway');
  assert.deepEqual([code, last], [constants.NGHTTP2_NO_ERROR, 1]);
  open[0]?.end(ok);
  assert.equal((await once(first, 'response'))[0][':status'], 200);
  await closeOf(client);
  while (connections.size > 0) await turn();
});

test('a closing connection waits until the client has read the last response', async (t) => {
  const { port, connections } = await openHttp2(t, (stream) => {
    stream.read({ data: () => {}, ended: () => stream.end(ok), closed: () => {} });
    for (const connection of connections.keys()) connection.close();
  });
  const request = [headers(1, { ':path': '/' }), data(1, Buffer.alloc(0), { isLast: true })];
  const frameClient = new FrameClient(t, port, opening, ...request);
  while (!frameClient.received.includes(frame(frameTypes.ping, 0, 0, Buffer.alloc(8))))
    await turn();
  const now = performance.now();
  for (const connection of connections.keys()) {
    for (let sweeps = 0; sweeps < 5; sweeps++) connection.sweep(now, 60_000);
  }
  assert.equal(frameClient.socket.readableEnded, false);
  frameClient.socket.write(frame(frameTypes.ping, 1, 0, Buffer.alloc(8)));
  await once(frameClient.socket, 'end');
});

test('the server stops reading requests from a client that does not read its responses', async (t) => {
  let requests = 0;
  const { port, connections } = await openHttp2(t, (stream) => {
    requests++;
    stream.read({ data: () => {}, ended: () => {}, closed: () => {} });
    // The response is larger than the request.
    stream.end(encodeHeaders({ ':status': 200, much: 'x'.repeat(1_000) }));
  });
  const socket = connectSocket(port, '127.0.0.1');
  t.after(() => socket.destroy());
  socket.write(opening);
  const count = 60_000;
  const asked = Array.from({ length: count }, (_, at) => headers(2 * at + 1, { ':path': '/' }));
  socket.write(Buffer.concat(asked));
  while (connections.size === 0) await turn();
  const [inside] = connections.values();
  while (!inside?.isPaused()) await turn();
  assert.ok(requests < count, `${requests} of ${count} were taken`);
  socket.resume();
  while (requests < count) await turn();
});

test('a client that gets an early response gets a reset once it has read the response', async (t) => {
  const { port } = await openHttp2(t, (stream) => {
    stream.read({ data: () => stream.end(ok), ended: () => {}, closed: () => {} });
  });
  const begun = [headers(1, { ':path': '/' }), data(1, Buffer.alloc(10))];
  const frameClient = new FrameClient(t, port, opening, ...begun);
  const ping = frame(frameTypes.ping, 0, 0, Buffer.alloc(8));
  while (!frameClient.received.includes(ping)) await turn();
  const reset = frame(frameTypes.reset, 0, 1, Buffer.alloc(4));
  assert.equal(frameClient.received.includes(reset), false);
  frameClient.socket.write(frame(frameTypes.ping, 1, 0, Buffer.alloc(8)));
  while (!frameClient.received.includes(reset)) await turn();
});

test('a client that does not acknowledge pings still gets the reset', async (t) => {
  const { port } = await openHttp2(t, (stream) => {
    stream.read({ data: () => {}, ended: () => {}, closed: () => {} });
    stream.end(ok);
  });
  const ids = Array.from({ length: 200 }, (_, at) => 2 * at + 1);
  const requests = ids.map((id) => headers(id, { ':path': '/' }));
  const frameClient = new FrameClient(t, port, opening, ...requests);
  while (!frameClient.received.includes(frame(frameTypes.reset, 0, 399, Buffer.alloc(4))))
    await turn();
  const resets = framesIn(frameClient.received).filter(({ type }) => type === frameTypes.reset);
  assert.deepEqual(
    resets.map(({ stream }) => stream),
    ids.slice(100),
  );
});

test('a large response restarts the stall timeout while the client reads', async (t) => {
  let moves = 0;
  class CountedStall extends StallTimer {
    override restart(): void {
      moves++;
    }
  }
  const { port, connections } = await openHttp2(t, (stream) => {
    const [socket] = connections.values();
    assert.ok(socket);
    const stall = new CountedStall(0, () => {});
    const request = new Http2Request(stream, socket, stall);
    new Http2Response(stream, request, stall).end(Buffer.alloc(1_000_000));
    stream.read({ data: () => {}, ended: () => {}, closed: () => {} });
  });
  // The client reads one flow control window, and the rest after resume().
  const client = session(t, port, { initialWindowSize: 300_000 });
  await once(client, 'connect');
  client.setLocalWindowSize(2_000_000);
  const stream = client.request({ ':path': '/' });
  await once(stream, 'response');
  while (moves < 4) await turn();
  assert.equal(moves, 4);
  stream.resume();
  await once(stream, 'end');
  assert.equal(moves, 16);
});
