import assert from 'node:assert/strict';
import dns from 'node:dns/promises';
import { once } from 'node:events';
import { syncBuiltinESMExports } from 'node:module';
import { connect, createServer, type Server } from 'node:net';
import { type TestContext, test } from 'node:test';
import { openApis } from '../../../test/support/members/apis.ts';
import { onLinux } from '../../../test/support/processes/on-linux.ts';
import { TcpPeerNetwork } from '../../src/io/tcp-peer-network.ts';

/** Lets each host name resolve to these IPv4 addresses. */
function resolveTo(t: TestContext, ...addresses: readonly string[]): void {
  const found = addresses.map((address) => ({ address, family: 4 }));
  const { mock } = t.mock.method(dns, 'lookup', async () => found);
  syncBuiltinESMExports();
  t.after(() => {
    mock.restore();
    syncBuiltinESMExports();
  });
}

async function listening(t: TestContext, host: string): Promise<Server & { port: number }> {
  const server = createServer().listen(0, host);
  t.after(() => server.close());
  await once(server, 'listening');
  const bound = server.address();
  assert.ok(bound !== null && typeof bound === 'object');
  return Object.assign(server, { port: bound.port });
}

const linux = onLinux('127.0.0.2');

test('every port listens on all addresses of a host name', linux, async (t) => {
  // This machine does not have the last address.
  resolveTo(t, '127.0.0.1', '127.0.0.1', '127.0.0.2', '192.0.2.1');
  const { apis } = await openApis(t, { listen: 'both.test:0' });
  assert.equal(apis.address, `both.test:${apis.port}`);
  const status = await apis.openStatusPort('both.test:0');
  const peers = new TcpPeerNetwork();
  const { host, port } = await peers.listen('both.test', 0);
  assert.equal(host, '127.0.0.1');
  const ports = [apis.port, Number(status.split(':')[1])];
  for (const address of ['127.0.0.1', '127.0.0.2']) {
    for (const one of ports) assert.ok((await fetch(`http://${address}:${one}/livez`)).ok);
    const socket = connect(port, address);
    await once(socket, 'connect');
    socket.destroy();
  }
  await Promise.all([apis.stop(), peers.close()]);
  for (const one of [...ports, port]) {
    const free = createServer().listen(one, '127.0.0.2');
    await once(free, 'listening');
    free.close();
  }
});

test('a port that another process uses on one of the addresses is refused', linux, async (t) => {
  const { port } = await listening(t, '127.0.0.2');
  resolveTo(t, '127.0.0.1', '127.0.0.2');
  await assert.rejects(openApis(t, { listen: `both.test:${port}` }), /is already in use/);
  const free = createServer().listen(port, '127.0.0.1');
  await once(free, 'listening');
  free.close();
});
