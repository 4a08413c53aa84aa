import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect as connectTcp, type Socket } from 'node:net';
import { type TestContext, test } from 'node:test';
import { connect as connectTls, type TLSSocket } from 'node:tls';
import { openIdentity, TestAuthority } from '../../../test/support/certificates.ts';
import { openApis } from '../../../test/support/members/apis.ts';
import { onLinux } from '../../../test/support/processes/on-linux.ts';
import { turn } from '../../../test/support/time/turn.ts';
import { defaultApiLimits } from '../../src/api/connections/api-limits.ts';
import { openPort } from '../../src/api/connections/client-port.ts';
import { https } from '../support/tls-calls.ts';

const hello = Buffer.from([22, 3, 1, 2, 0, 1, 0, 1]);

/** Opens APIs with TLS at 127.0.0.1 and 127.0.0.2. */
async function open(t: TestContext, limits: { firstRequestMs?: number; handshakesMax?: number }) {
  const authority = new TestAuthority(t);
  const { identity: source } = await openIdentity(authority.issue('server'));
  const listen = await openPort('127.0.0.1:0', { ...defaultApiLimits, ...limits }, { source });
  const other = await listen.listeners.openOther('127.0.0.2:0');
  await openApis(t, { listen, limits });
  return { ca: authority.ca, port: listen.port, otherPort: Number(other.split(':')[1]) };
}

async function tcp(
  t: TestContext,
  port: number,
  { host = '127.0.0.1', localPort = 0 } = {},
): Promise<Socket> {
  const socket = connectTcp({ host, port, localAddress: '127.0.0.1', localPort });
  t.after(() => socket.destroy());
  await once(socket, 'connect');
  return socket.on('error', () => {});
}

async function closed(socket: Socket): Promise<void> {
  if (!socket.closed) await once(socket.resume(), 'close');
}

async function secure(socket: Socket, ca: string): Promise<TLSSocket> {
  const secured = connectTls({ socket, ca, servername: 'localhost' });
  await once(secured, 'secureConnect');
  return secured;
}

async function version(socket: TLSSocket): Promise<string> {
  assert.ok(!socket.destroyed, 'the connection was closed');
  socket.write('GET /version HTTP/1.1\r\nhost: localhost\r\n\r\n');
  return String((await once(socket, 'data'))[0]).slice(0, 12);
}

const linux = onLinux('127.0.0.2');

test('a client may connect to two addresses from the same local port', linux, async (t) => {
  // Both handshakes must fit into this time, also on a busy machine.
  const { ca, port, otherPort } = await open(t, { firstRequestMs: 2_000 });
  const first = await tcp(t, port);
  const { localPort = 0 } = first;
  const second = await tcp(t, otherPort, { host: '127.0.0.2', localPort });
  const both = [await secure(second, ca), await secure(first, ca)];
  for (const socket of both) assert.equal(await version(socket), 'HTTP/1.1 200');
  // A later, idle connection still times out.
  await closed(await tcp(t, port));
  for (const socket of both) assert.equal(await version(socket), 'HTTP/1.1 200');
});

test('idle connections do not block new TLS clients', linux, async (t) => {
  const { ca, port } = await open(t, { handshakesMax: 2 });
  const silent = [await tcp(t, port), await tcp(t, port), await tcp(t, port)];
  assert.equal((await https(port, '/version', { ca })).status, 200);
  await Promise.all(silent.slice(0, 2).map(closed));
  assert.ok(!silent[2]?.closed, 'the oldest connections are closed first');
});

test(
  'a new client over the handshake limit replaces an idle connection, or the oldest handshake if there is none',
  linux,
  async (t) => {
    const { ca, port } = await open(t, { handshakesMax: 2 });
    const begun = await tcp(t, port);
    begun.write(hello);
    const silent = await tcp(t, port);
    // Let the server read the first bytes before the next client connects.
    for (let turns = 0; turns < 10; turns++) await turn();
    assert.equal((await https(port, '/version', { ca })).status, 200);
    await closed(silent);
    const later = await tcp(t, port);
    later.write(hello);
    for (let turns = 0; turns < 10; turns++) await turn();
    assert.ok(!begun.closed);
    assert.equal((await https(port, '/version', { ca })).status, 200);
    await closed(begun);
    assert.ok(!later.closed);
  },
);
