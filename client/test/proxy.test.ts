import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import test from 'node:test';
import { Client, type ClientOptions, Maintenance } from '@lockstep/client';
import { openApis } from '../../test/support/members/apis.ts';
import { setProxyVariables, startProxy } from '../../test/support/network/proxy.ts';
import { proxyFor } from '../src/transport/proxy-node.ts';

function isProxied(url: string): boolean {
  return proxyFor(url) !== undefined;
}

test('a client connects through the proxy in HTTP_PROXY', async (t) => {
  const { apis } = await openApis(t, { hostWhitelist: ['store.invalid'] });
  // Every status of success opens the tunnel (RFC 9110, 9.3.6).
  const proxy = await startProxy(t, apis.port, 201);
  setProxyVariables(t, { HTTP_PROXY: proxy.url.replace('//', '//ada:p%40ss@') });
  await using client = new Client({ endpoints: 'store.invalid:2379', learnEndpoints: false });
  await client.put('a', '1');
  assert.deepEqual(proxy.targets, ['store.invalid:2379']);
  assert.deepEqual(proxy.logins, [`Basic ${btoa('ada:p@ss')}`]);
  const snapshot = await new Maintenance(client).snapshot('store.invalid:2379');
  assert.ok(snapshot.revision >= 2);
  for await (const _ of snapshot);
  assert.equal(proxy.targets.length, 2);
});

test('a client connects directly to this machine and to the hosts in NO_PROXY', async (t) => {
  const { apis } = await openApis(t);
  const proxy = await startProxy(t, apis.port);
  const exceptions =
    'a.example:1, *.Corp.example 198.51.100.0/24,2001:db8::/32,b.example,10.0.0.0/99,[2001:dead::1]:2379,c.example.';
  setProxyVariables(t, { http_proxy: proxy.url, no_proxy: exceptions });
  await using client = new Client({ endpoints: apis.address });
  await client.put('a', '1');
  assert.deepEqual(proxy.targets, []);
  for (const host of [
    'a.example:1',
    'db.corp.example',
    'b.example:7',
    'x.b.example',
    '198.51.100.7:2379',
    '[2001:db8::1]:2379',
    'localhost:2379',
    '127.0.0.2:1',
    '[::1]:2379',
    '[2001:dead::1]:2379',
    'c.example',
    'b.example.:7',
  ]) {
    assert.ok(!isProxied(`ws://${host}/v1/ws`), host);
  }
  for (const host of [
    'a.example:2',
    'xb.example',
    '203.0.113.1',
    '[2001:db9::1]:2379',
    '[2001:dead::1]:1',
  ]) {
    assert.ok(isProxied(`ws://${host}/v1/ws`), host);
  }
  assert.ok(!isProxied('wss://a.example:2/v1/ws'), 'HTTPS_PROXY is not set');
  setProxyVariables(t, { HTTPS_PROXY: proxy.url });
  assert.ok(isProxied('wss://a.example:2/v1/ws'));
  setProxyVariables(t, { HTTPS_PROXY: proxy.url, NO_PROXY: '*' });
  assert.ok(!isProxied('wss://a.example:2/v1/ws'));
});

test('private hosts are reached directly, unlike public ones with similar names', (t) => {
  setProxyVariables(t, { HTTP_PROXY: '127.0.0.1:1' });
  for (const host of [
    'db:2379',
    '10.1.2.3',
    '172.31.0.1',
    '[fd00::1]',
    'db.corp.internal',
    'db.cluster.local.',
  ]) {
    assert.ok(!isProxied(`ws://${host}/v1/ws`), host);
  }
  for (const host of ['10.db.example', '172.32.0.1', 'db.internal.example']) {
    assert.ok(isProxied(`ws://${host}/v1/ws`), host);
  }
});

/** Resolves with the reasons for which a client's first two connection attempts fail. */
async function twoFailures(options: ClientOptions): Promise<string[]> {
  await using client = new Client({ ...options, learnEndpoints: false });
  const reasons: string[] = [];
  client.ready({ timeoutMs: Infinity }).catch(() => {});
  for await (const { reason, state } of client.connections()) {
    assert.notEqual(state, 'connected');
    if (reason !== undefined && reasons.push(String(reason)) === 2) break;
  }
  return reasons;
}

test('a connection or a snapshot that the proxy refuses is not retried directly', async (t) => {
  const { apis } = await openApis(t);
  const proxy = await startProxy(t, apis.port, 403);
  setProxyVariables(t, { HTTP_PROXY: proxy.url });
  // This machine, under an address that is not exempt from the proxy.
  const address = `0.0.0.0:${apis.port}`;
  const refusal =
    /the proxy returned HTTP 403; to bypass the proxy 127\.0\.0\.1:\d+, add 0\.0\.0\.0 to NO_PROXY/;
  const patient = { endpoints: address, connectTimeoutMs: 60_000 };
  for (const message of await twoFailures(patient)) assert.match(message, refusal);
  await using client = new Client({ endpoints: apis.address });
  await assert.rejects(new Maintenance(client).snapshot(address), refusal);

  setProxyVariables(t, { HTTP_PROXY: proxy.url, NO_PROXY: '0.0.0.0' });
  for await (const _ of await new Maintenance(client).snapshot(address));
});

test('a timeout names the proxy', async (t) => {
  const connected = new Set<Socket>();
  const silent = createServer((socket) => connected.add(socket)).listen(0, '127.0.0.1');
  t.after(() => {
    silent.close();
    for (const socket of connected) socket.destroy();
  });
  await once(silent, 'listening');
  setProxyVariables(t, { HTTP_PROXY: `127.0.0.1:${(silent.address() as AddressInfo).port}` });
  const [message] = await twoFailures({ endpoints: 'store.invalid:2379', connectTimeoutMs: 50 });
  assert.match(
    message,
    /timed out; to bypass the proxy 127\.0\.0\.1:\d+, add store\.invalid to NO_PROXY/,
  );
});

test('an unusable proxy is named with its remedy', async (t) => {
  const options = { endpoints: 'store.invalid:2379', connectTimeoutMs: 60_000 };
  setProxyVariables(t, { HTTP_PROXY: 'http://127.0.0.1:1' });
  const [closed] = await twoFailures(options);
  assert.match(
    closed,
    /cannot reach the proxy: ECONNREFUSED; to bypass the proxy 127\.0\.0\.1:1, /,
  );
  setProxyVariables(t, { HTTP_PROXY: 'socks5://127.0.0.1:1' });
  const [invalid] = await twoFailures(options);
  assert.match(
    invalid,
    /HTTP_PROXY must be an http:\/\/ or https:\/\/ proxy URL; or add store\.invalid to NO_PROXY/,
  );
});
