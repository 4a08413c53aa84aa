import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import test from 'node:test';
import { Client, Maintenance } from '@lockstep/client';
import { openApis } from '../../test/support/members/apis.ts';
import { setProxyVariables, startProxy } from '../../test/support/network/proxy.ts';
import { routeTo } from '../src/transport/proxy-node.ts';

function isProxied(url: string): boolean {
  return routeTo(url).connect !== undefined;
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

test('after a failed connection, a client tries the other way', async (t) => {
  setProxyVariables(t, { HTTP_PROXY: 'proxy.example:3128' });
  for (const host of [
    'far.example',
    '203.0.113.9:2379',
    'db:2379',
    '10.1.2.3',
    'db.corp.internal',
  ]) {
    const url = `ws://${host}/v1/ws`;
    const first = isProxied(url);
    assert.equal(first, /far|203/.test(host), `${host}: local hosts are tried directly first`);
    const [one, other] = [routeTo(url), routeTo(url)];
    one.failed();
    other.failed();
    assert.equal(isProxied(url), !first);
    routeTo(url).failed();
    assert.equal(isProxied(url), first);
  }
});

test('a connection attempt that ends with its client has not failed', async (t) => {
  const connected = new Set<Socket>();
  const silent = createServer((socket) => connected.add(socket)).listen(0, '127.0.0.1');
  t.after(() => silent.close());
  await once(silent, 'listening');
  const proxy = await startProxy(t, (silent.address() as AddressInfo).port);
  setProxyVariables(t, { HTTP_PROXY: proxy.url });
  const client = new Client({ endpoints: 'silent.invalid:2379' });
  client.ready().catch(() => {});
  await once(silent, 'connection');
  await client.close();
  assert.ok(isProxied('ws://silent.invalid:2379/v1/ws'));
  for (const socket of connected) socket.destroy();
});

test('a snapshot is read the other way if the first fails', async (t) => {
  const { apis } = await openApis(t);
  const proxy = await startProxy(t, apis.port, 403);
  setProxyVariables(t, { HTTP_PROXY: proxy.url });
  await using client = new Client({ endpoints: apis.address });
  // This machine, under an address for which the proxy is tried first.
  const address = `0.0.0.0:${apis.port}`;
  for await (const _ of await new Maintenance(client).snapshot(address));
  assert.deepEqual(proxy.targets, [address]);
});

test('an error of the proxy names the proxy or the variable', async (t) => {
  const { apis } = await openApis(t);
  const errorWith = (proxy: string): Promise<string> => {
    setProxyVariables(t, { HTTP_PROXY: proxy });
    const { connect } = routeTo('ws://store.example/v1/ws');
    return new Promise((resolve) => connect?.({}, (error) => resolve(String(error?.message))));
  };
  const refusing = await startProxy(t, apis.port, 403);
  assert.match(await errorWith(refusing.url), /^the proxy 127\.0\.0\.1:\d+ returned HTTP 403$/);
  assert.match(
    await errorWith('http://127.0.0.1:1'),
    /cannot reach the proxy 127\.0\.0\.1:1: ECONNREFUSED/,
  );
  assert.equal(
    await errorWith('socks5://127.0.0.1:1'),
    'HTTP_PROXY must be an http:// or https:// proxy URL',
  );
});
