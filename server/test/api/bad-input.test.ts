import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect as connectTcp, type Socket } from 'node:net';
import test, { type TestContext } from 'node:test';
import { limits } from '@lockstep/client/internal/protocol';
import { connect, http, type OpenApis, openApis } from '../../../test/support/members/apis.ts';
import { TestStore } from '../../../test/support/members/test-store.ts';
import { startApis } from '../../src/api/connections/start-apis.ts';
import { MemberService } from '../../src/service/member-service.ts';
import { closeOf } from '../support/socket-close.ts';

async function tcp(t: TestContext, { apis }: OpenApis): Promise<Socket> {
  const socket = connectTcp(apis.port, '127.0.0.1');
  t.after(() => socket.destroy());
  socket.on('error', () => undefined);
  await once(socket, 'connect');
  return socket;
}

async function textUntilClosed(socket: Socket): Promise<string> {
  let text = '';
  socket.on('data', (chunk) => {
    text += chunk;
  });
  await closeOf(socket);
  return text;
}

test('[W-3] malformed JSON gets an error with its position, and the connection stays open', async (t) => {
  const client = await connect(t, await openApis(t));
  client.send('{"jsonrpc":"2.0","id":1,');
  const { error } = await client.answer(null);
  assert.equal(error?.code, -32700);
  assert.match(error?.message ?? '', /position 24/);
  await client.roundTrip();
});

test('[W-3] JSON that takes long to parse is refused by every API before it is parsed', async (t) => {
  const apis = await openApis(t);
  const deep = '['.repeat(2_000_000) + ']'.repeat(2_000_000);
  const wide = `[${'0,'.repeat(1_000_000)}0]`;
  for (const [text, reason] of [
    [deep, /nested more than 1000 levels/],
    [wide, /more than 250000 values/],
  ] as const) {
    const { status, json } = await http(apis, '/v1/kv.range', { method: 'POST', body: text });
    assert.deepEqual([status, json.error.data.code], [400, 'parse_error']);
    assert.match(json.error.message, reason);
    const body = `{"key":${text}}`;
    const gateway = await http(apis, '/v3/kv/range', { method: 'POST', body });
    assert.equal(gateway.status, 400);
    assert.match(gateway.json.error, reason);
    const client = await connect(t, apis);
    client.send(text);
    assert.match((await client.answer(null)).error?.message ?? '', reason);
  }
});

test('[W-6] an error names the unknown method, unknown parameter or wrong type', async (t) => {
  const client = await connect(t, await openApis(t));
  const cases: [string, unknown, string, RegExp][] = [
    ['kv.putt', {}, 'unknown_method', /did you mean kv\.put\?/],
    ['watch.create', { prefx: 'a' }, 'invalid_params', /did you mean prefix\?/],
    ['kv.put', { key: 1, value: '' }, 'invalid_params', /params\.key must be a string.*got 1/],
    ['kv.put', { key: 'a' }, 'invalid_params', /params\.value is missing/],
    ['kv.put', 'a', 'invalid_params', /must be an object/],
    ['watch.cancel', { watchId: 'one' }, 'invalid_params', /whole number/],
  ];
  for (const [method, params, code, pattern] of cases) {
    const { data, message } = await client.refusal(method, params);
    assert.equal(data.code, code);
    assert.match(message, pattern);
  }
});

test('[W-4] a batch of 65 requests is refused as a whole', async (t) => {
  const open = await openApis(t);
  const client = await connect(t, open);
  const put = { jsonrpc: '2.0', id: 1, method: 'kv.put', params: { key: 'a', value: '1' } };
  client.send(Array(65).fill(put));
  const { error } = await client.answer(null);
  assert.equal(error?.data.code, 'invalid_request');
  assert.match(error?.message ?? '', /65 requests.*the limit is 64/);
  await client.roundTrip();
  assert.equal(open.store.revision, 1);
});

test('[W-23] keys, values and puts are accepted up to their size limits; an empty key is refused', async (t) => {
  const client = await connect(t, await openApis(t));
  const { keyBytesMax, requestBytesMax } = limits;
  const refused = async (method: string, params: object) => {
    const { data, message } = await client.refusal(method, params);
    return `${data.code}: ${message}`;
  };
  const longKey = 'k'.repeat(keyBytesMax + 1);
  assert.match(
    await refused('kv.put', { key: '', value: '' }),
    /^empty_key: etcdserver: key is not/,
  );
  assert.match(
    await refused('kv.put', { key: longKey, value: '' }),
    /^request_too_large: params\.key is 65537 bytes long; the maximum key size is 65536/,
  );
  assert.match(await refused('kv.range', { prefix: longKey }), /request_too_large: params\.prefix/);
  assert.match(await refused('watch.create', { key: 'a', rangeEnd: longKey }), /params\.rangeEnd/);
  const value = 'v'.repeat(requestBytesMax);
  assert.match(await refused('kv.put', { key: 'k', value }), /total 1572865 bytes, .* 1572864/);
  await client.call('kv.put', { key: 'k'.repeat(keyBytesMax), value: '' });
  await client.call('kv.put', { key: 'k', value: value.slice(1) });
  await client.call('kv.put', { key: 'k', value: 'ü'.repeat(requestBytesMax / 2 - 1) });
});

test('[W-9] a text frame of 100 MB closes the connection with 1009', async (t) => {
  const open = await openApis(t);
  const client = await connect(t, open);
  client.socket.send('x'.repeat(100_000_000));
  assert.equal((await client.closed).code, 1009);
  await (await connect(t, open)).roundTrip();
});

test('[W-1] a binary frame closes the connection with 1003 and a reason', async (t) => {
  const client = await connect(t, await openApis(t));
  client.socket.send(Buffer.from('{}'));
  assert.deepEqual(await client.closed, {
    code: 1003,
    reason: 'binary frames are not supported; send JSON in text frames',
  });
});

test('[W-1] a client may offer no subprotocol; offering only unknown ones is refused', async (t) => {
  const open = await openApis(t);
  await (await connect(t, open, { protocols: [] })).roundTrip();
  const both = await connect(t, open, { protocols: ['lockstep.v2', 'lockstep.v1'] });
  assert.equal(both.socket.protocol, 'lockstep.v1');
  await assert.rejects(
    connect(t, open, { protocols: ['lockstep.v2'] }),
    /HTTP 400: .*supports only the subprotocol lockstep\.v1.*lockstep\.v2/,
  );
});

test('[W-2] a parameter of a later version is refused by name', async (t) => {
  const client = await connect(t, await openApis(t));
  const { data, message } = await client.refusal('kv.put', { key: 'a', value: '', ttl: 5 });
  assert.equal(data.code, 'invalid_params');
  assert.match(message, /params\.ttl is not a parameter of kv\.put/);
});

test('[W-8] a client that never reads is disconnected, and the memory for its unsent responses is limited', async (t) => {
  const open = await openApis(t, { limits: { heartbeatMs: 40, stallMs: 400 } });
  const client = await connect(t, open);
  const value = 'x'.repeat(1_000_000);
  await client.call('kv.put', { key: 'a', value });
  client.socket.pause();
  for (let n = 0; n < 200; n++) client.request('kv.range', { key: 'a' });
  let most = 0;
  while (open.apis.counts().webSockets > 0) {
    most = Math.max(most, open.apis.counts().unsentBytes);
    await new Promise((resolve) => setImmediate(resolve));
  }
  assert.ok(most > 0 && most < 4_000_000, `${most} bytes waited`);
  assert.equal(open.apis.counts().unsentBytes, 0);
});

test('[W-8] a client that reads late gets every response', async (t) => {
  const open = await openApis(t);
  const client = await connect(t, open);
  await client.call('kv.put', { key: 'a', value: 'x'.repeat(1_000_000) });
  client.socket.pause();
  const ids = Array.from({ length: 40 }, () => client.request('kv.range', { key: 'a' }));
  while (open.apis.counts().unsentBytes === 0) {
    await new Promise((resolve) => setImmediate(resolve));
  }
  client.socket.resume();
  for (const id of ids) assert.equal((await client.answer(id)).result.count, 1);
});

test('[W-11] a client that does not answer pings is disconnected', async (t) => {
  const open = await openApis(t, { limits: { heartbeatMs: 20, silenceMs: 100 } });
  const socket = await tcp(t, open);
  socket.write(
    [
      'GET /v1/ws HTTP/1.1',
      'host: localhost',
      'connection: upgrade',
      'upgrade: websocket',
      'sec-websocket-version: 13',
      'sec-websocket-key: AAAAAAAAAAAAAAAAAAAAAA==',
      '\r\n',
    ].join('\r\n'),
  );
  const answering = await connect(t, open);
  const text = await textUntilClosed(socket);
  assert.match(text, /^HTTP\/1\.1 101/);
  assert.match(text, /idle timeout: the client did not respond to pings/);
  await answering.roundTrip();
});

test('[W-12] a connection without a complete request is closed after a timeout, with an error if part of a request arrived', async (t) => {
  const open = await openApis(t, { limits: { firstRequestMs: 50, heartbeatMs: 40 } });
  const silent = textUntilClosed(await tcp(t, open));
  const half = await tcp(t, open);
  half.write('GET /version HT');
  assert.match(await textUntilClosed(half), /timed out waiting for the rest of the request/);
  assert.equal(await silent, '');
});

test('a request that is not HTTP gets status 400 with a reason', async (t) => {
  const socket = await tcp(t, await openApis(t));
  socket.write('\x16\x03\x01 hello\r\n\r\n');
  assert.match(
    await textUntilClosed(socket),
    /HTTP\/1\.1 400 .*the request is not valid HTTP\/1\.1/s,
  );
});

test('connections over the limit are closed immediately', async (t) => {
  const open = await openApis(t, { limits: { connectionsMax: 1 } });
  await connect(t, open);
  assert.equal(await textUntilClosed(await tcp(t, open)), '');
});

test('[W-55] malformed JSON over HTTP is a parse_error with its position', async (t) => {
  const { status, json } = await http(await openApis(t), '/v1/kv.put', {
    method: 'POST',
    body: '{"key":"a"',
  });
  assert.equal(status, 400);
  assert.equal(json.error.data.code, 'parse_error');
  assert.match(json.error.message, /position 10/);
});

test('[W-55] a body over its size limit is refused with 413', async (t) => {
  const open = await openApis(t);
  const cases: [string, string, number][] = [
    ['PUT', '/v1/kv/a', limits.requestBytesMax + 1],
    ['PUT', '/v1/kv/a', limits.requestBytesMax],
    ['POST', '/v1/kv.put', limits.frameBytesMax + 1],
  ];
  for (const [method, path, bytes] of cases) {
    const { status, json } = await http(open, path, { method, body: 'x'.repeat(bytes) });
    assert.deepEqual([status, json.error.data.code], [413, 'request_too_large']);
  }
  assert.equal(open.store.revision, 1);
});

test('[W-55] a body of 100 MB is refused before the client sends it if the client uses Expect: 100-continue', async (t) => {
  const socket = await tcp(t, await openApis(t));
  socket.write(
    'PUT /v1/kv/a HTTP/1.1\r\nhost: localhost\r\nexpect: 100-continue\r\ncontent-length: 100000000\r\n\r\n',
  );
  assert.match(await textUntilClosed(socket), /^HTTP\/1\.1 413 /);
});

test('listening on a port in use fails with an error that names a remedy', async (t) => {
  const { apis } = await openApis(t);
  const service = new MemberService({ store: new TestStore(), version: '0' });
  await assert.rejects(startApis({ service, listen: apis.address }), {
    message: `${apis.address} is already in use; stop the process that is listening on it, or choose another address with --listen`,
  });
});

test('listening on a malformed address fails with an example of a valid one', async () => {
  const service = new MemberService({ store: new TestStore(), version: '0' });
  for (const listen of ['2379', ':2379', '127.0.0.1', '::1:2379', '127.0.0.1:99999']) {
    await assert.rejects(
      startApis({ service, listen }),
      /is not a valid address; .*127\.0\.0\.1:2379/,
    );
  }
  await assert.rejects(
    startApis({ service, listen: '192.0.2.1:0' }),
    /not a local address on this machine/,
  );
});
