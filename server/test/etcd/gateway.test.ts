import assert from 'node:assert/strict';
import { once } from 'node:events';
import { request as httpRequest, type IncomingMessage } from 'node:http';
import { connect as connectHttp2 } from 'node:http2';
import { connect as connectSocket } from 'node:net';
import { createInterface } from 'node:readline';
import { type TestContext, test } from 'node:test';
import {
  type Answer,
  http,
  type OpenApis,
  open,
  openApis,
} from '../../../test/support/members/apis.ts';
import { routes } from '../../src/api/etcd/json/routes.ts';
import { closeOf } from '../support/socket-close.ts';

const b64 = (text: string): string => btoa(text);

function post(apis: OpenApis, path: string, body: unknown, headers = {}): Promise<Answer> {
  const text = typeof body === 'string' ? body : JSON.stringify(body);
  return http(apis, path, { method: 'POST', body: text, headers });
}

class Lines {
  readonly response: IncomingMessage;
  readonly #lines: AsyncIterator<string>;

  constructor(response: IncomingMessage) {
    this.response = response;
    this.#lines = createInterface({ input: response })[Symbol.asyncIterator]();
  }

  // biome-ignore lint/suspicious/noExplicitAny: tests read arbitrary JSON.
  async next(): Promise<any> {
    const { done, value } = await this.#lines.next();
    return done ? undefined : JSON.parse(value);
  }
}

/** Starts a request with an incomplete body. `answer` resolves when the response starts. */
function startRequest(t: TestContext, apis: OpenApis, path: string) {
  const request = httpRequest({
    host: '127.0.0.1',
    port: apis.apis.port,
    path,
    method: 'POST',
    agent: false,
  });
  request.on('error', () => undefined);
  t.after(() => request.destroy());
  const answer = once(request, 'response').then(([response]) => new Lines(response));
  return { request, answer };
}

async function watch(t: TestContext, apis: OpenApis, create: object): Promise<Lines> {
  const body = JSON.stringify({ create_request: create });
  const lines = new Lines(await open(apis, '/v3/watch', { method: 'POST', body }));
  t.after(() => lines.response.destroy());
  return lines;
}

test("put and range respond at both path prefixes in etcd's JSON format", async (t) => {
  const apis = await openApis(t);
  const put = await post(apis, '/v3/kv/put', { key: b64('a'), value: b64('1') });
  const header = { cluster_id: '42', member_id: '7', revision: '2', raft_term: '2' };
  assert.deepEqual([put.status, put.json], [200, { header }]);
  for (const path of ['/v3/kv/range', '/v3beta/kv/range', '/v3/kv/range?x=1']) {
    const { text, headers } = await post(apis, path, { key: b64('a') });
    const kv = {
      key: 'YQ==',
      create_revision: '2',
      mod_revision: '2',
      version: '1',
      value: 'MQ==',
    };
    assert.equal(text, JSON.stringify({ header, kvs: [kv], count: '1' }), path);
    assert.equal(headers['content-type'], 'application/json');
  }
});

test('each gateway path calls its method', async (t) => {
  const apis = await openApis(t);
  // A snapshot would be one JSON object for each part.
  apis.store.snapshots.parts = [];
  const endless = new Set(['watch', 'election/observe', 'election/campaign', 'lock/lock']);
  for (const path of routes.keys()) {
    if (endless.has(path)) continue;
    const { status, text, json } = await post(apis, `/v3/${path}`, {});
    if (status === 200) continue;
    assert.deepEqual(Object.keys(json ?? {}), ['error', 'message', 'code'], `${path}: ${text}`);
    assert.equal(json.error, json.message);
    assert.doesNotMatch(json.error, /^Not Found/, path);
  }
  assert.deepEqual(apis.internalErrors, []);
});

test('an error has the same HTTP status as in etcd', async (t) => {
  const apis = await openApis(t);
  const refusal = async (path: string, body: unknown, headers = {}) => {
    const { status, json } = await post(apis, path, body, headers);
    return [status, json.code, json.error];
  };
  const empty = [400, 3, 'etcdserver: key is not provided'];
  assert.deepEqual(await refusal('/v3/kv/range', {}), empty);
  assert.deepEqual(await refusal('/v3/kv/range', ''), empty);
  const missing = [404, 5, 'etcdserver: requested lease not found'];
  assert.deepEqual(await refusal('/v3/lease/revoke', { ID: 9 }), missing);
  const future = [400, 11, 'etcdserver: mvcc: required revision is a future revision'];
  assert.deepEqual(await refusal('/v3/kv/compaction', { revision: '99' }), future);
  const target = [412, 9, 'etcdserver: bad leader transferee'];
  assert.deepEqual(await refusal('/v3/maintenance/transfer-leadership', { targetID: 5 }), target);
  apis.store.raise({ memberId: '7', alarm: 'nospace' });
  const full = [429, 8, 'etcdserver: mvcc: database space exceeded'];
  assert.deepEqual(await refusal('/v3/kv/put', { key: 'YQ==' }), full);
  apis.store.hasLeader = false;
  assert.deepEqual(await refusal('/v3/kv/range', { key: 'YQ==' }), [
    503,
    14,
    'etcdserver: no leader',
  ]);
  apis.store.failure = new RangeError('an internal secret');
  const inside = await refusal('/v3/kv/range', { key: 'YQ==' });
  assert.deepEqual(inside, [500, 13, 'internal error']);
});

test('a header sets the deadline of a call, and a malformed deadline is refused', async (t) => {
  const apis = await openApis(t);
  apis.store.hold();
  const late = await post(apis, '/v3/kv/range', { key: 'YQ==' }, { 'grpc-timeout': '1m' });
  assert.deepEqual([late.status, late.json.code], [504, 4]);
  apis.store.release();
  const odd = await post(apis, '/v3/kv/range', { key: 'YQ==' }, { 'grpc-timeout': 'soon' });
  assert.equal(odd.status, 400);
  assert.match(odd.json.error, /malformed grpc-timeout "soon"/);
});

test('an invalid request gets status 400, 404 or 405 with a reason', async (t) => {
  const apis = await openApis(t);
  const rows: readonly [path: string, body: string, status: number, reason: RegExp][] = [
    ['/v3/kv/range', '{"key":', 400, /unexpected EOF/],
    ['/v3/kv/range', '{"key":}', 400, /the request body is not valid JSON/],
    ['/v3/kv/range', 'key=YQ', 400, /a request must be a JSON object.*got "key=YQ"/],
    ['/v3/kv/range', '[]', 400, /must be a JSON object/],
    ['/v3/kv/range', '{"key":"a!"}', 400, /invalid base64/],
    ['/v3/kv/range', '{"sort_order":"SIDEWAYS"}', 400, /SIDEWAYS/],
    ['/v3/watch', '{"create_request":{"key":"a!"}}', 400, /invalid base64/],
    ['/v3/watch', '{"create_request"', 400, /unexpected EOF/],
    ['/v3/lease/keepalive', 'x', 400, /must be a JSON object/],
    ['/v3/kv/rang', '{}', 404, /Not Found.*kv\/range/],
    ['/v3/', '{}', 404, /Not Found/],
    ['/v3/kv/range/', '{}', 404, /Not Found/],
  ];
  for (const [path, body, status, reason] of rows) {
    const answer = await post(apis, path, body);
    assert.equal(answer.status, status, `${path} ${body}`);
    assert.match(answer.json.error, reason);
  }
  for (const method of ['GET', 'PUT', 'DELETE']) {
    const { status, headers, json } = await http(apis, '/v3/kv/range', { method });
    assert.deepEqual([status, headers.allow], [405, 'POST']);
    assert.match(json.error, /use POST instead of .* for \/v3\/kv\/range/);
  }
  assert.deepEqual(apis.internalErrors, []);
});

test('bytes after the JSON in the request body are ignored, and so is the content type', async (t) => {
  const apis = await openApis(t);
  const headers = { 'content-type': 'text/plain' };
  assert.equal((await post(apis, '/v3/kv/range', '{"key":"YQ=="} and more', headers)).status, 200);
});

test('a body over the size limit is refused, and the connection can still be used', async (t) => {
  const apis = await openApis(t);
  const large = { key: 'YQ==', value: 'A'.repeat(5 * 1024 * 1024) };
  const { status, json } = await post(apis, '/v3/kv/put', large);
  assert.deepEqual([status, json.code], [429, 8]);
  assert.match(json.error, /JSON request exceeds the limit of 4194304 bytes/);
  // The gateway accepts the JSON, but the store refuses the request.
  const value = { key: 'YQ==', value: 'A'.repeat(2_200_000) };
  const tooLarge = await post(apis, '/v3/kv/put', value);
  assert.deepEqual(
    [tooLarge.status, tooLarge.json.error],
    [400, 'etcdserver: request is too large'],
  );
  assert.equal((await post(apis, '/v3/kv/range', { key: 'YQ==' })).status, 200);
});

test('an incomplete body has no effect', async (t) => {
  const apis = await openApis(t);
  const socket = connectSocket(apis.apis.port, '127.0.0.1');
  const head = 'POST /v3/kv/put HTTP/1.1\r\nhost: localhost\r\ncontent-length: 100\r\n\r\n';
  socket.write(`${head}{"key":"YQ==`);
  await once(socket, 'connect');
  socket.end();
  await once(socket.resume(), 'close');
  assert.equal(apis.store.revision, 1);
  assert.deepEqual(apis.internalErrors, []);
});

test('a watch streams one line per response after its request body is complete', async (t) => {
  const apis = await openApis(t);
  const lines = await watch(t, apis, { key: b64('a'), prev_kv: true });
  assert.equal(lines.response.headers['transfer-encoding'], 'chunked');
  assert.deepEqual(Object.keys((await lines.next()).result), ['header', 'created']);
  await post(apis, '/v3/kv/put', { key: b64('a'), value: b64('1') });
  await post(apis, '/v3/kv/deleterange', { key: b64('a') });
  const { result: put } = await lines.next();
  assert.deepEqual(put.events, [
    {
      kv: { key: 'YQ==', create_revision: '2', mod_revision: '2', version: '1', value: 'MQ==' },
    },
  ]);
  const { result: deleted } = await lines.next();
  assert.deepEqual(
    [deleted.header.revision, deleted.events[0].type, deleted.events[0].kv.mod_revision],
    ['3', 'DELETE', '3'],
  );
  assert.equal(deleted.events[0].prev_kv.value, 'MQ==');
});

test('the requests of a stream may be concatenated, and get responses before the request body is complete', async (t) => {
  const apis = await openApis(t);
  const { request, answer } = startRequest(t, apis, '/v3/watch');
  request.write('{"create_request":{"key":"YQ=="}}{"create_request":{"key":');
  const lines = await answer;
  assert.equal((await lines.next()).result.created, true);
  request.write('"Yg=="}}\n{"cancel_request":{"watch_id":"0"}} ');
  assert.equal((await lines.next()).result.watch_id, '1');
  assert.deepEqual(Object.keys((await lines.next()).result), ['header', 'canceled']);
  assert.equal(apis.store.watchers, 1);
  request.write('{"progress_request":{}}');
  assert.equal((await lines.next()).result.watch_id, '-1');
  request.write('{bad}');
  const { error } = await lines.next();
  const { code, grpc_code, http_code, http_status } = error;
  assert.deepEqual([code, grpc_code, http_code, http_status], [3, 3, 400, 'Bad Request']);
  assert.equal(await lines.next(), undefined);
  assert.equal(apis.store.watchers, 0);
});

test('keepalive responds to each request and completes after the last request', async (t) => {
  const apis = await openApis(t);
  await post(apis, '/v3/lease/grant', { ID: 5, TTL: 60 });
  const ask = async (body: string) =>
    new Lines(await open(apis, '/v3/lease/keepalive', { method: 'POST', body }));
  const lines = await ask('{"ID":5}{"ID":"6"}');
  const [first, second] = [(await lines.next()).result, (await lines.next()).result];
  assert.deepEqual([first.ID, first.TTL, second.ID, second.TTL], ['5', '60', '6', undefined]);
  assert.equal(await lines.next(), undefined);
  assert.equal(await (await ask('')).next(), undefined);
});

test('when a client disconnects, its watch is canceled and its lock request leaves the queue', async (t) => {
  const apis = await openApis(t);
  const lines = await watch(t, apis, { key: b64('a') });
  await lines.next();
  assert.equal(apis.store.watchers, 1);
  lines.response.destroy();
  await post(apis, '/v3/lock/lock', { name: b64('l') });
  const second = startRequest(t, apis, '/v3/lock/lock');
  second.request.end(JSON.stringify({ name: b64('l') }));
  const count = async (): Promise<string> => {
    const all = { key: b64('l/'), range_end: b64('l0'), count_only: true };
    return (await post(apis, '/v3/kv/range', all)).json.count;
  };
  while ((await count()) !== '2') await new Promise((resolve) => setImmediate(resolve));
  second.answer.catch(() => undefined);
  second.request.destroy();
  while ((await count()) !== '1') await new Promise((resolve) => setImmediate(resolve));
  while (apis.store.watchers > 0) await new Promise((resolve) => setImmediate(resolve));
});

test('a watch pauses when its client does not read, and the client is disconnected after the stall timeout', async (t) => {
  const apis = await openApis(t, { limits: { heartbeatMs: 40, stallMs: 200 } });
  const socket = connectSocket(apis.apis.port, '127.0.0.1');
  t.after(() => socket.destroy());
  const body = '{"create_request":{"key":"YQ=="}}';
  const head = `POST /v3/watch HTTP/1.1\r\nhost: localhost\r\ncontent-length: ${body.length}\r\n\r\n`;
  socket.write(head + body);
  await once(socket, 'data');
  socket.pause();
  const value = b64('v'.repeat(600_000));
  for (let turn = 0; turn < 20; turn++) await post(apis, '/v3/kv/put', { key: b64('a'), value });
  while (apis.store.watchers > 0) await new Promise((resolve) => setImmediate(resolve));
  let bytes = 0;
  socket.on('data', (chunk) => {
    bytes += chunk.length;
  });
  socket.on('error', () => undefined);
  socket.resume();
  await closeOf(socket);
  assert.ok(bytes < 20 * value.length, `${bytes}`);
});

test('the gateway can be used over HTTP/2 without gRPC', async (t) => {
  const apis = await openApis(t);
  const session = connectHttp2(apis.url);
  t.after(() => session.destroy());
  const stream = session.request({ ':method': 'POST', ':path': '/v3/kv/range' });
  stream.setEncoding('utf8').end('{"key":"YQ=="}');
  const [head] = await once(stream, 'response');
  let text = '';
  for await (const chunk of stream) text += chunk;
  assert.equal(head[':status'], 200);
  assert.equal(JSON.parse(text).header.revision, '1');
  const watching = session.request({ ':method': 'POST', ':path': '/v3/watch' });
  watching.setEncoding('utf8').write('{"create_request":{"key":"YQ=="}}');
  const [first] = await once(watching, 'data');
  assert.equal(JSON.parse(first).result.created, true);
});

test('[W-53] the gateway refuses requests from other origins', async (t) => {
  const apis = await openApis(t, { allowOrigins: ['https://app.example'] });
  const evil = { origin: 'http://evil.example' };
  const refused = await post(apis, '/v3/kv/put', { key: 'YQ==' }, evil);
  assert.deepEqual([refused.status, refused.json.code], [403, 7]);
  assert.equal(apis.store.revision, 1);
  const good = { origin: 'https://app.example' };
  const { headers } = await post(apis, '/v3/kv/put', { key: 'YQ==' }, good);
  assert.equal(headers['access-control-allow-origin'], good.origin);
  const asked = await http(apis, '/v3/kv/put', { method: 'OPTIONS', headers: good });
  assert.equal(asked.status, 204);
  assert.match(`${asked.headers['access-control-allow-headers']}`, /authorization/);
});

test('metrics count gateway calls by method and code, and their bytes', async (t) => {
  const apis = await openApis(t);
  await post(apis, '/v3/kv/put', { key: 'YQ==' });
  await post(apis, '/v3/kv/put', {});
  const { text } = await http(apis, '/metrics');
  const put = 'grpc_type="unary",grpc_service="etcdserverpb.KV",grpc_method="Put"';
  assert.ok(text.includes(`grpc_server_started_total{${put}} 2\n`));
  assert.ok(text.includes(`grpc_server_handled_total{${put},grpc_code="OK"} 1\n`));
  assert.ok(text.includes(`grpc_server_handled_total{${put},grpc_code="InvalidArgument"} 1\n`));
  assert.ok(text.includes(`grpc_server_handling_seconds_count{${put}} 2\n`));
  assert.match(text, /^etcd_network_client_grpc_received_bytes_total 16$/m);
  assert.match(text, /^etcd_network_client_grpc_sent_bytes_total [1-9]/m);
});

test('stop sends an error line on each stream and finishes running calls', async (t) => {
  const apis = await openApis(t, { limits: { stopMs: 10_000 } });
  const lines = await watch(t, apis, { key: b64('a') });
  await lines.next();
  const half = startRequest(t, apis, '/v3/watch');
  half.request.write('{"create_request":{"key":"YQ=="}}');
  await (await half.answer).next();
  apis.store.hold();
  const due = post(apis, '/v3/kv/range', { key: 'YQ==' }, { connection: 'keep-alive' });
  while (apis.store.heldCalls < 1) await new Promise((resolve) => setImmediate(resolve));
  const stopped = apis.apis.stop();
  const { error } = await lines.next();
  assert.deepEqual([error.grpc_code, error.message], [14, 'etcdserver: server stopped']);
  assert.equal(await lines.next(), undefined);
  apis.store.release();
  assert.equal((await due).status, 200);
  await stopped;
});

test('a gateway says where to send a downgrade', async (t) => {
  const messageOf = async (options: Parameters<typeof openApis>[1]) => {
    const apis = await openApis(t, options);
    const call = { method: 'POST', body: '{"action":"VALIDATE","version":"3.5.0"}' };
    return (await http(apis, '/v3/maintenance/downgrade', call)).json.message;
  };
  assert.equal(await messageOf({}), 'Lockstep does not support downgrades');
  const gateway = { isGateway: true, advertise: '127.0.0.1:2379' };
  assert.match(await messageOf(gateway), /send the request directly to an etcd member/);
});
