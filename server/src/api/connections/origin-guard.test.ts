import assert from 'node:assert/strict';
import type { IncomingMessage } from 'node:http';
import { test } from 'node:test';
import { OriginGuard } from './origin-guard.ts';

interface TestRequest {
  readonly host: string;
  readonly origin?: string;
  readonly authorization?: string;
  /** The member's port that received the request. */
  readonly port: number;
  readonly tls?: boolean;
  readonly webSocket?: boolean;
  /** Whether authentication is enabled. */
  readonly verifies?: boolean;
}

/** Whether a member that advertises db.example at port `advertised` accepts the request. */
function accepts(advertised: number, request: TestRequest): boolean {
  const { host, origin, authorization, port, tls = false, verifies = false } = request;
  const guard = new OriginGuard({
    listen: `0.0.0.0:${port}`,
    advertise: `db.example:${advertised}`,
    allowOrigins: [],
    hostWhitelist: ['https://Store.example:8443'],
    verifiesCallers: () => verifies,
    memberAddresses: () => ['B.example:2379', '127.0.0.1:2479', ''],
  });
  const socket = { localAddress: '10.0.0.1', localPort: port, encrypted: tls };
  const headers = { host, origin, authorization };
  try {
    guard.check(
      { method: 'GET', url: '/v1/kv/a', headers, socket } as unknown as IncomingMessage,
      request.webSocket,
    );
    return true;
  } catch {
    return false;
  }
}

test('a plaintext GET needs a host name that an attacker cannot register', () => {
  for (const host of [
    'db.example',
    'DB.example.',
    'db.example:9',
    'store.example',
    'localhost',
    '192.0.2.7:2379',
    '[2001:db8::1]:2379',
    '[2001:db8::1]',
    'lockstep:2379',
    'lockstep.default.svc',
    '',
    'lockstep.default.svc.cluster.local:2379',
    'db.corp.internal',
  ]) {
    assert.ok(accepts(2379, { host, port: 2379 }), host);
  }
  for (const host of [
    'evil.example',
    'evil.example:2379',
    'db.example.evil.example',
    'localhost.evil.example',
    '10.0.0.1.evil.example',
    'svc.example',
    'evil.notlocal',
    'xdb.example',
    '10.0.0.1.nip.io',
  ]) {
    assert.ok(!accepts(2379, { host, port: 2379 }), host);
    assert.ok(accepts(2379, { host, port: 2379, tls: true }), `${host} over TLS`);
  }
});

test('a plaintext GET with any host name needs verified credentials', () => {
  const request = { host: 'evil.example', port: 2379 };
  const authorization = 'Bearer token';
  assert.ok(accepts(2379, { ...request, authorization, verifies: true }));
  assert.ok(!accepts(2379, { ...request, authorization }));
  assert.ok(!accepts(2379, { ...request, verifies: true }));
});

test('an Origin without a port matches the default port of the scheme', () => {
  const secure = { host: 'db.example', port: 443, tls: true };
  assert.ok(accepts(443, { ...secure, origin: 'https://db.example' }));
  assert.ok(accepts(443, { ...secure, host: 'db.example:443', origin: 'https://db.example' }));
  assert.ok(accepts(443, { ...secure, origin: 'https://localhost' }));
  assert.ok(accepts(443, { ...secure, port: 2379, tls: false, origin: 'https://db.example' }));
  assert.ok(accepts(80, { host: 'db.example', port: 80, origin: 'http://db.example' }));
  // A page from the http origin may come from another server, or from an attacker on the network.
  assert.ok(!accepts(443, { ...secure, origin: 'http://db.example' }));
  assert.ok(!accepts(443, { ...secure, origin: 'http://db.example:443' }));
  assert.ok(!accepts(443, { ...secure, origin: 'https://db.example:8443' }));
  assert.ok(!accepts(443, { ...secure, origin: 'null' }));
});

test('the own Origin of a request must have a known host name', () => {
  const page = (host: string, tls = false) => {
    const origin = `${tls ? 'https' : 'http'}://${host}`;
    return accepts(2379, { host, origin, port: 2379, tls });
  };
  assert.ok(page('lockstep:2379'));
  assert.ok(page('store.example:2379'));
  assert.ok(!page('evil.example:2379'));
  assert.ok(page('lb.example:2379', true), 'the browser has verified the name');
});

test('[W-53] the console of another member may open a WebSocket, and send nothing else', () => {
  const own = { host: 'db.example:2379', port: 2379 };
  for (const origin of [
    'http://b.example:2379',
    'http://127.0.0.1:2479',
    'http://localhost:2479',
  ]) {
    assert.ok(accepts(2379, { ...own, origin, webSocket: true }), origin);
    assert.ok(!accepts(2379, { ...own, origin }), origin);
    assert.ok(
      !accepts(2379, { ...own, origin, webSocket: true, tls: true }),
      `${origin} without TLS`,
    );
  }
  for (const origin of ['http://b.example', 'http://b.example:2380', 'http://', 'null']) {
    assert.ok(!accepts(2379, { ...own, origin, webSocket: true }), origin);
  }
});
