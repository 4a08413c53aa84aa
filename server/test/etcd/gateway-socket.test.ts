import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type TestContext, test } from 'node:test';
import { WebSocket } from 'ws';
import { http, type OpenApis, openApis } from '../../../test/support/members/apis.ts';

const createWatch = '{"create_request":{"key":"YQ=="}}';

interface Setting {
  readonly protocols?: string[];
  readonly headers?: Record<string, string>;
  readonly autoPong?: boolean;
}

/** A WebSocket client that returns the received frames in order, and the close code. */
class GatewaySocket {
  readonly socket: WebSocket;
  readonly closed: Promise<{ code: number; reason: string }>;
  readonly #frames: string[] = [];
  #waiting: (() => void)[] = [];

  constructor(socket: WebSocket) {
    this.socket = socket;
    socket.on('message', (data, isBinary) => {
      assert.equal(isBinary, false);
      this.#frames.push(data.toString());
      for (const look of this.#waiting.splice(0)) look();
    });
    socket.on('error', () => undefined);
    this.closed = new Promise((resolve) => {
      socket.on('close', (code, reason) => resolve({ code, reason: reason.toString() }));
    });
  }

  // biome-ignore lint/suspicious/noExplicitAny: tests read arbitrary JSON.
  async next(): Promise<any> {
    while (this.#frames.length === 0) {
      await new Promise<void>((resolve) => this.#waiting.push(resolve));
    }
    return JSON.parse(this.#frames.shift() ?? '');
  }
}

async function openSocket(
  t: TestContext,
  { apis }: OpenApis,
  path: string,
  { protocols = [], headers = {}, autoPong = true }: Setting = {},
): Promise<GatewaySocket> {
  const options = { perMessageDeflate: false, headers, autoPong };
  const socket = new WebSocket(`ws://${apis.address}${path}`, protocols, options);
  t.after(() => socket.terminate());
  const client = new GatewaySocket(socket);
  const refused = new Promise<never>((_, reject) => {
    socket.on('unexpected-response', (_request, response) => {
      reject(new Error(`HTTP ${response.statusCode}`));
    });
  });
  await Promise.race([once(socket, 'open'), refused]);
  return client;
}

const put = (apis: OpenApis, value: string) =>
  http(apis, '/v3/kv/put', { method: 'POST', body: `{"key":"YQ==","value":"${value}"}` });

test('a WebSocket watch accepts one request per frame and sends one response per frame, at both path prefixes', async (t) => {
  const apis = await openApis(t);
  for (const path of ['/v3/watch', '/v3beta/watch?method=POST']) {
    const client = await openSocket(t, apis, path);
    client.socket.send(createWatch);
    assert.deepEqual(Object.keys((await client.next()).result), ['header', 'created']);
    await put(apis, 'MQ==');
    assert.equal((await client.next()).result.events[0].kv.value, 'MQ==');
    client.socket.send('{"progress_request":{}}');
    assert.equal((await client.next()).result.watch_id, '-1');
    client.socket.close();
    await client.closed;
  }
  while (apis.store.watchers > 0) await new Promise((resolve) => setImmediate(resolve));
});

test('a request may be split over frames, share a frame with other requests, or be in binary frames', async (t) => {
  const apis = await openApis(t);
  const client = await openSocket(t, apis, '/v3/watch');
  client.socket.send('{"create_request":');
  client.socket.send('{"key":"YQ=="}}{"create_request":{"key":"Yg=="}}');
  client.socket.send(Buffer.from('{"cancel_request":{"watch_id":1}}'));
  assert.equal((await client.next()).result.created, true);
  assert.equal((await client.next()).result.watch_id, '1');
  assert.equal((await client.next()).result.canceled, true);
});

test('a unary call over a WebSocket gets a response, and the WebSocket closes', async (t) => {
  const apis = await openApis(t);
  const client = await openSocket(t, apis, '/v3/kv/range');
  client.socket.send('{"key":"YQ=="}');
  assert.equal((await client.next()).header.revision, '1');
  assert.equal((await client.closed).code, 1000);
  const refused = await openSocket(t, apis, '/v3/kv/range');
  refused.socket.send('{}');
  const text = 'etcdserver: key is not provided';
  assert.deepEqual(await refused.next(), { error: text, message: text, code: 3 });
  assert.deepEqual(await refused.closed, { code: 1011, reason: text });
});

test('an invalid request gets an error frame, and the WebSocket closes', async (t) => {
  const apis = await openApis(t);
  const first = await openSocket(t, apis, '/v3/watch');
  first.socket.send('{"create_request":{"key":"a!"}}');
  assert.match((await first.next()).error, /invalid base64/);
  assert.equal((await first.closed).code, 1011);
  const later = await openSocket(t, apis, '/v3/watch');
  later.socket.send(createWatch);
  await later.next();
  later.socket.send('nonsense');
  assert.equal((await later.next()).error.http_code, 400);
  assert.equal((await later.closed).code, 1011);
  while (apis.store.watchers > 0) await new Promise((resolve) => setImmediate(resolve));
  const large = await openSocket(t, apis, '/v3/watch');
  large.socket.send('x'.repeat(4 * 1024 * 1024 + 1));
  assert.equal((await large.closed).code, 1009);
  assert.deepEqual(apis.internalErrors, []);
});

test('a WebSocket for an unknown path or from another origin is refused', async (t) => {
  const apis = await openApis(t);
  await assert.rejects(openSocket(t, apis, '/v3/wat'), /HTTP 404/);
  const headers = { origin: 'http://evil.example' };
  await assert.rejects(openSocket(t, apis, '/v3/watch', { headers }), /HTTP 403/);
});

test('a token may be sent as a subprotocol, and only Bearer is returned', async (t) => {
  const apis = await openApis(t);
  const client = await openSocket(t, apis, '/v3/watch', { protocols: ['Bearer', 'abc.1'] });
  assert.equal(client.socket.protocol, 'Bearer');
});

test('a watch pauses when its client does not read, and the client is disconnected after the stall timeout', async (t) => {
  const apis = await openApis(t, { limits: { heartbeatMs: 40, stallMs: 200 } });
  const client = await openSocket(t, apis, '/v3/watch');
  client.socket.send(createWatch);
  await client.next();
  client.socket.pause();
  for (let turn = 0; turn < 20; turn++) await put(apis, btoa('v'.repeat(600_000)));
  while (apis.store.watchers > 0) await new Promise((resolve) => setImmediate(resolve));
  client.socket.terminate();
  await client.closed;
});

test('a silent client gets pings, and is disconnected if it sends no pong', async (t) => {
  // Long enough for a busy machine to respond to a ping in time.
  const apis = await openApis(t, { limits: { heartbeatMs: 40, quietMs: 1_000 } });
  const alive = await openSocket(t, apis, '/v3/watch');
  const dead = await openSocket(t, apis, '/v3/watch', { autoPong: false });
  alive.socket.send(createWatch);
  dead.socket.send(createWatch);
  assert.equal((await dead.closed).code, 1006);
  await Promise.race([once(alive.socket, 'ping'), alive.closed]);
  assert.equal(alive.socket.readyState, alive.socket.OPEN);
  assert.equal(apis.store.watchers, 1);
});

test('stop sends an error to each WebSocket and closes it', async (t) => {
  const apis = await openApis(t, { limits: { stopMs: 10_000 } });
  const client = await openSocket(t, apis, '/v3/watch');
  client.socket.send(createWatch);
  await client.next();
  await apis.apis.stop();
  const { error } = await client.next();
  assert.deepEqual([error.grpc_code, error.message], [14, 'etcdserver: server stopped']);
  assert.equal((await client.closed).code, 1011);
});
