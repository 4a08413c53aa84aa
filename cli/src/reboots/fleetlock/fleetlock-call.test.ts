import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { type TestContext, test } from 'node:test';
import { serveOnBlockedPort } from '../../../../test/support/network/blocked-port.ts';
import { callFleetLock } from './fleetlock-call.ts';

const signal = new AbortController().signal;

/**
 * Starts a server that answers each request with the status and the kind in its path, such as
 * `/423/lock_held`.
 */
async function serve(t: TestContext): Promise<string> {
  const server = createServer(({ url = '' }, response) => {
    const [, status, kind] = url.split('/');
    response.writeHead(Number(status)).end(JSON.stringify({ kind, value: '' }));
  });
  server.listen(0, '127.0.0.1');
  t.after(() => server.close());
  await once(server, 'listening');
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

test('callFleetLock understands the refusals of airlock, poseidon/fleetlock and proxies', async (t) => {
  const base = await serve(t);
  const replies = async (path: string) => {
    const target = { url: new URL(`${base}/${path}`), group: 'web', id: 'a', token: undefined };
    const lock = await callFleetLock('pre-reboot', target, signal);
    return [lock.is, (await callFleetLock('steady-state', target, signal)).is];
  };
  assert.deepEqual(await replies('200/ok'), ['yes', 'yes']);
  assert.deepEqual(await replies('423/lock_held'), ['not now', 'yes'], 'another host holds it');
  assert.deepEqual(await replies('500/failed_lock'), ['not now', 'no answer']);
  assert.deepEqual(await replies('429/slow_down'), ['not now', 'no answer']);
  assert.deepEqual(await replies('400/no_group'), ['refused', 'refused']);
});

test('callFleetLock connects to a port that browsers refuse', async (t) => {
  const url = new URL(await serveOnBlockedPort(t));
  const target = { url, group: 'web', id: 'a', token: undefined };
  assert.deepEqual(await callFleetLock('pre-reboot', target, signal), { is: 'yes' });
});
