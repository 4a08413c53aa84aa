import assert from 'node:assert/strict';
import { connect as connectHttp2 } from 'node:http2';
import { connect, type Socket } from 'node:net';
import { type TestContext, test } from 'node:test';
import { type Answer, http, type OpenApis, openApis } from '../../../test/support/members/apis.ts';
import { turn } from '../../../test/support/time/turn.ts';
import { closeOf } from '../support/socket-close.ts';

function post(apis: OpenApis, path: string, body: object): Promise<Answer> {
  return http(apis, path, { method: 'POST', body: JSON.stringify(body) });
}

class Wire {
  readonly socket: Socket;
  readonly closed: Promise<void>;
  text = '';

  constructor(t: TestContext, { apis }: OpenApis) {
    this.socket = connect(apis.port, '127.0.0.1');
    t.after(() => this.socket.destroy());
    this.socket.on('error', () => undefined);
    this.socket.on('data', (chunk) => {
      this.text += chunk;
    });
    this.closed = new Promise((resolve) => this.socket.once('close', () => resolve()));
  }

  ask(path: string, first: object): this {
    this.socket.write(
      `POST ${path} HTTP/1.1\r\nhost: localhost\r\ntransfer-encoding: chunked\r\n\r\n`,
    );
    return this.say(JSON.stringify(first));
  }

  say(chunk: string): this {
    this.socket.write(`${chunk.length.toString(16)}\r\n${chunk}\r\n`);
    return this;
  }

  async has(part: string | RegExp): Promise<void> {
    while (this.text.search(part) < 0) {
      assert.ok(!this.socket.closed, `closed after ${JSON.stringify(this.text)}`);
      await turn();
    }
  }
}

test('a call that waits for a lock or an election does not time out', async (t) => {
  const apis = await openApis(t, { limits: { stallMs: 100 } });
  await post(apis, '/v3/lease/grant', { ID: '5', TTL: '60' });
  await post(apis, '/v3/lease/grant', { ID: '6', TTL: '60' });
  for (const path of ['/v3/lock/lock', '/v3/election/campaign']) {
    const name = btoa(path);
    assert.equal((await post(apis, path, { name, lease: '5' })).status, 200);
    const second = post(apis, path, { name, lease: '6' });
    while (apis.store.watchers === 0) await turn();
    // This idle request times out. If calls for locks had the same timeout, the lock request would
    // have failed before.
    await new Wire(t, apis).ask('/v1/kv.put', {}).closed;
    await post(apis, '/v3/kv/deleterange', { key: btoa(`${path}/5`) });
    assert.equal((await second).status, 200);
  }
});

test('a call that waits for a lock over HTTP/2 does not time out', async (t) => {
  const apis = await openApis(t, { limits: { stallMs: 100 } });
  const session = connectHttp2(`http://127.0.0.1:${apis.apis.port}`);
  t.after(() => session.destroy());
  for (const ID of ['5', '6']) await post(apis, '/v3/lease/grant', { ID, TTL: '60' });
  const name = btoa('line');
  await post(apis, '/v3/lock/lock', { name, lease: '5' });
  const begin = (path: string, body: object) => {
    const stream = session.request({ ':method': 'POST', ':path': path });
    stream.end(JSON.stringify(body));
    return stream;
  };
  const second = begin('/v3/lock/lock', { name, lease: '6' });
  const status = new Promise((resolve) => {
    second.once('response', (headers) => resolve(headers[':status']));
    second.once('close', () => resolve('cut'));
  });
  while (apis.store.watchers === 0) await turn();
  // This idle request times out. If calls for locks had the same timeout, the lock request would
  // have failed before.
  const late = session.request({ ':method': 'POST', ':path': '/v3/kv/put' });
  await closeOf(late);
  await post(apis, '/v3/kv/deleterange', { key: btoa('line/5') });
  assert.equal(await status, 200);
  second.destroy();
});

test('a stream stays open while the client sends requests, and closes after the last response', async (t) => {
  const limits = { requestMs: 100, firstRequestMs: 50, heartbeatMs: 40 };
  const apis = await openApis(t, { limits });
  await post(apis, '/v3/lease/grant', { ID: '5', TTL: '60' });
  const watch = new Wire(t, apis).ask('/v3/watch', { create_request: { key: 'YQ==' } });
  await watch.has('"created":true');
  const renewals = new Wire(t, apis).ask('/v3/lease/keepalive', { ID: '5' });
  await renewals.has('"ID":"5"');
  const late = new Wire(t, apis).ask('/v1/kv.put', {});
  await late.closed;
  assert.match(late.text, /^HTTP\/1\.1 400 .*timed out waiting for the rest of the request/s);
  renewals.say('{"ID":"6"}');
  await renewals.has('"ID":"6"');
  await post(apis, '/v3/kv/put', { key: 'YQ==' });
  await watch.has('"events"');
  assert.equal(watch.text.match(/HTTP\/1\.1 \d/g)?.length, 1);
  watch.say('{bad}');
  await watch.has(/"http_code":400.*\r\n0\r\n\r\n$/s);
  while (!watch.socket.closed) {
    if (watch.socket.writable) watch.say(' ');
    await turn();
  }
});

test('an invalid request causes no status 400 within a started response or before a pending one', async (t) => {
  const apis = await openApis(t);
  const watch = new Wire(t, apis).ask('/v3/watch', { create_request: { key: 'YQ==' } });
  await watch.has('"created":true');
  watch.socket.write('this is no chunk\r\n');
  await watch.closed;
  assert.equal(watch.text.match(/HTTP\/1\.1 \d/g)?.length, 1);
  apis.store.hold();
  const put = new Wire(t, apis);
  put.socket.write('DELETE /v1/kv/a HTTP/1.1\r\nhost: localhost\r\n\r\nthis is no request\r\n\r\n');
  await put.closed;
  assert.equal(put.text, '');
  apis.store.release();
});
