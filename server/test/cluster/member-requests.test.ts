import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo, Socket } from 'node:net';
import { test } from 'node:test';
import { MemberRequests, textOf } from '../../src/gateway/lockstep/member-requests.ts';

test('a kept connection to a member holds on to no finished request', async (t) => {
  const server = createServer((_, response) => response.end('ok')).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const requests = new MemberRequests(undefined);
  t.after(() => {
    requests.close();
    server.close();
  });
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const sockets = new Set<Socket>();
  const listeners: number[] = [];
  for (let count = 0; count < 5; count++) {
    const response = await requests.send({ url, method: 'GET', path: '/', headers: {}, body: '' });
    const { socket } = response;
    assert.equal(await textOf(response), 'ok');
    sockets.add(socket);
    listeners.push(socket.eventNames().flatMap((name) => socket.listeners(name as string)).length);
  }
  assert.equal(sockets.size, 1);
  assert.equal(listeners.at(-1), listeners[1]);
});
