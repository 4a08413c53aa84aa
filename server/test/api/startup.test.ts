import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { test } from 'node:test';
import { subprotocol } from '@lockstep/client/internal/protocol';
import { WebSocket } from 'ws';
import { http, openApis } from '../../../test/support/members/apis.ts';
import { turn } from '../../../test/support/time/turn.ts';
import { openPort } from '../../src/api/connections/client-port.ts';

test('requests that arrive before the APIs open are answered once the APIs are open', async (t) => {
  const port = await openPort('127.0.0.1:0');
  const asked = [once(port.server, 'request'), once(port.server, 'upgrade')];
  const answer = fetch(`http://${port.address}/v1/kv/a`, { method: 'PUT', body: '1' });
  const socket = new WebSocket(`ws://${port.address}/v1/ws`, subprotocol);
  t.after(() => socket.terminate());
  const opened = once(socket, 'open');
  await Promise.all(asked);
  const { store } = await openApis(t, { listen: port });
  assert.equal((await answer).status, 200);
  await opened;
  assert.equal(store.revision, 2, 'the put was run once');
});

test('requests that arrive before the APIs open are dropped when the port closes', async () => {
  const port = await openPort('127.0.0.1:0');
  const asked = once(port.server, 'request');
  const answer = fetch(`http://${port.address}/health`);
  await asked;
  await Promise.all([port.close(), assert.rejects(answer)]);
});

test('a connection that is reset before the APIs open causes no error', async (t) => {
  const port = await openPort('127.0.0.1:0');
  const firstWords = [
    'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n',
    'GET /v1/ws HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n',
    'GET /v1/ws HTTP/1.1\r\nHost: a\r\n\r\n',
  ];
  for (const words of firstWords) {
    const connected = once(port.server, 'connection');
    const caller = connect(port.port, '127.0.0.1', () => caller.write(words));
    t.after(() => caller.destroy());
    const [socket]: Socket[] = await connected;
    assert.ok(socket);
    while (socket.bytesRead < words.length) await turn();
    await turn();
    const closed = new Promise((resolve) => socket.once('close', resolve));
    caller.resetAndDestroy();
    await closed;
  }
  const open = await openApis(t, { listen: port });
  assert.equal((await http(open, '/version')).status, 200);
  assert.deepEqual(open.internalErrors, []);
});
