import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { connect as connectTcp } from 'node:net';
import test from 'node:test';
import { promisify } from 'node:util';
import { gzipSync } from 'node:zlib';
import { connect, http, open, openApis } from '../../../test/support/members/apis.ts';
import { withPrograms } from '../../../test/support/processes/programs.ts';
import { openPort } from '../../src/api/connections/client-port.ts';

/** As Java's HTTP client and `curl --http2` send it with each request. */
const offer = {
  connection: 'Upgrade, HTTP2-Settings',
  upgrade: 'h2c',
  'http2-settings': 'AAMAAABk',
};

const withCurl = withPrograms('curl');

async function curl(...args: string[]): Promise<string> {
  return (await promisify(execFile)('curl', ['-sS', ...args])).stdout;
}

test(
  '[W-59] a request that offers another protocol is served as usual, on every path',
  withCurl,
  async (t) => {
    const apis = await openApis(t);
    const put = await http(apis, '/v1/kv/a', { method: 'PUT', body: 'one', headers: offer });
    assert.deepEqual([put.status, put.json.header.revision], [200, 2]);
    assert.equal((await http(apis, '/v1/kv/a', { headers: offer })).text, 'one');
    const range = { method: 'POST', body: '{"key":"a"}', headers: offer };
    assert.equal((await http(apis, '/v1/kv.range', range)).json.kvs[0].value, 'one');
    const gateway = { method: 'POST', body: '{"key":"YQ=="}', headers: offer };
    assert.equal((await http(apis, '/v3/kv/range', gateway)).json.kvs[0].value, 'b25l');
    assert.equal((await http(apis, '/health', { headers: offer })).status, 200);
    assert.equal(await curl('--http2', `${apis.url}/v1/kv/a`), 'one');
  },
);

test('[W-59] the connection serves further requests after an offer of another protocol', async (t) => {
  const apis = await openApis(t);
  const socket = connectTcp(apis.apis.port, '127.0.0.1');
  t.after(() => socket.destroy());
  const headers = Object.entries(offer).map(([name, value]) => `${name}: ${value}\r\n`);
  for (const text of ['1', '2', '3']) {
    socket.write(
      `POST /v1/kv.put HTTP/1.1\r\nhost: localhost\r\n${headers.join('')}content-length: 23\r\n\r\n`,
    );
    socket.write(`{"key":"a","value":"${text}"}`);
    assert.match(String((await once(socket, 'data'))[0]), /^HTTP\/1\.1 200 /);
  }
  await (await connect(t, apis)).roundTrip();
});

test('a request that offers another protocol waits until the APIs open', withCurl, async (t) => {
  const port = await openPort('127.0.0.1:0');
  const held = once(port.server, 'request');
  const answer = curl('--http2', '-X', 'PUT', '-d', '1', `http://${port.address}/v1/kv/a`);
  await held;
  const { store } = await openApis(t, { listen: port });
  assert.match(await answer, /"revision":2/);
  assert.equal(store.revision, 2);
});

test(
  '[W-59] a request target may be an absolute URL, whose host replaces the Host header',
  withCurl,
  async (t) => {
    const apis = await openApis(t);
    await http(apis, '/v1/kv/a', { method: 'PUT', body: 'one' });
    assert.equal(await curl('-x', apis.url, `${apis.url}/v1/kv/a`), 'one');
    assert.equal((await http(apis, 'HTTP://user@localhost/version')).status, 200);
    const foreign = await http(apis, 'http://evil.example/v1/kv/a');
    assert.deepEqual([foreign.status, foreign.json.error.data.code], [403, 'forbidden_origin']);
    const status = await apis.apis.openStatusPort('127.0.0.1:0');
    assert.match(
      await curl('-x', `http://${status}`, `http://${status}/health`),
      /"health":"true"/,
    );
  },
);

test('[W-51] a plus sign in a query is a space, and in a path a plus sign', async (t) => {
  const apis = await openApis(t);
  for (const key of ['team%20a/x', 'team+a/x']) {
    await http(apis, `/v1/kv/${key}`, { method: 'PUT', body: key });
  }
  const keysBefore = async (rangeEnd: string) => {
    const query = new URLSearchParams({ rangeEnd });
    const { json } = await http(apis, `/v1/kv/team%20?${query}`);
    return json.kvs.map((kv: { key: string }) => kv.key);
  };
  assert.deepEqual(await keysBefore('team a/y'), ['team a/x']);
  assert.deepEqual(await keysBefore('team+b'), ['team a/x', 'team+a/x']);
  const stream = await open(apis, `/v1/watch?${new URLSearchParams({ prefix: 'team a/' })}`);
  await once(stream, 'data');
  await http(apis, '/v1/kv/team%20a/x', { method: 'PUT', body: '2' });
  assert.match(String((await once(stream, 'data'))[0]), /"key":"team a\/x"/);
  stream.destroy();
});

test('[W-55] a JSON body must be UTF-8, and may begin with a byte order mark', async (t) => {
  const apis = await openApis(t);
  const post = (path: string, body: Uint8Array) => http(apis, path, { method: 'POST', body });
  const latin1 = await post('/v1/kv.put', Buffer.from('{"key":"caf\xe9","value":"1"}', 'latin1'));
  assert.deepEqual([latin1.status, latin1.json.error.data.code], [400, 'parse_error']);
  assert.match(latin1.json.error.message, /is not valid UTF-8/);
  const user = await post('/v3/auth/user/add', Buffer.from('{"name":"caf\xe9"}', 'latin1'));
  assert.equal(user.status, 400);
  assert.match(user.json.message, /invalid UTF-8/);
  assert.equal(apis.store.revision, 1);
  const marked = await post('/v1/kv.put', Buffer.from('\uFEFF{"key":"a","value":"1"}'));
  assert.equal(marked.status, 200);
  const gateway = await post('/v3/kv/range', Buffer.from('\uFEFF{"key":"YQ=="}'));
  assert.equal(gateway.json.count, '1');
});

test(
  '[W-55] a form or a compressed body is refused, because it would be stored as it is',
  withCurl,
  async (t) => {
    const apis = await openApis(t);
    const url = `${apis.url}/v1/kv/a`;
    assert.match(await curl('-X', 'PUT', '-F', 'value=one', url), /"unsupported_media_type".*/);
    const headers = { 'content-encoding': 'gzip' };
    const packed = await http(apis, '/v1/kv/a', { method: 'PUT', body: gzipSync('one'), headers });
    assert.equal(packed.status, 415);
    assert.match(packed.json.error.message, /"gzip" is not supported; send the body unencoded/);
    assert.equal(apis.store.revision, 1);
    const plain = { 'content-encoding': 'identity', 'content-type': 'text/plain' };
    const put = await http(apis, '/v1/kv/a', { method: 'PUT', body: 'one', headers: plain });
    assert.equal(put.status, 200);
  },
);
