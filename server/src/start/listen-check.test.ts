import assert from 'node:assert/strict';
import { createServer, type Server } from 'node:net';
import { test } from 'node:test';
import { freePorts } from '../../../test/support/network/ports.ts';
import { onLinux } from '../../../test/support/processes/on-linux.ts';
import { splitAddress } from '../config/config.ts';
import { listenOnAll } from '../io/listen-on-all-addresses.ts';
import { checkListenAddresses } from './listen-check.ts';

/** Listens as a member does, and returns 'free' or the code of the system's error. */
async function listenOn(addresses: string[]) {
  const servers: Server[] = [];
  try {
    for (const { host, port } of addresses.map(splitAddress)) {
      const server = createServer();
      servers.push(server, ...(await listenOnAll(server, host, port)).others);
    }
    return 'free';
  } catch (error) {
    return error.code;
  } finally {
    await Promise.all(servers.map((server) => new Promise((done) => server.close(done))));
  }
}

test('the check refuses the same addresses as the system', onLinux('127.0.0.2'), async () => {
  const [port] = await freePorts(1);
  const hosts = ['127.0.0.1', '127.0.0.2', 'localhost', '0.0.0.0'];
  if ((await listenOn([`[::1]:${port}`])) === 'free') hosts.push('[::1]', '[0::1]', '[::]');
  const addresses = hosts.map((host) => `${host}:${port}`);
  for (const listen of addresses) {
    for (const peerListen of addresses) {
      const predicted = await checkListenAddresses({ listen, peerListen }).then(
        () => 'free',
        () => 'EADDRINUSE',
      );
      assert.equal(predicted, await listenOn([listen, peerListen]), `${listen}, ${peerListen}`);
    }
  }
});

test('a clash names both settings, also within one list', async () => {
  await assert.rejects(
    checkListenAddresses({ alsoListen: ['localhost:2380'], peerListen: '127.0.0.1:2380' }),
    /--peer-listen needs its own port: 127.0.0.1:2380 overlaps with --also-listen localhost:2380/,
  );
  await assert.rejects(
    checkListenAddresses({ metricsListen: ['127.0.0.1:2381', '127.0.0.1:2381'] }),
    /--metrics-listen .* --metrics-listen/,
  );
});

test('the check warns of an address of another host, but not of a port in use', async (t) => {
  const running = createServer();
  const { bound } = await listenOnAll(running, '127.0.0.1', 0);
  t.after(() => running.close());
  const config = { listen: `127.0.0.1:${bound.port}`, peerListen: '203.0.113.7:2380' };
  assert.deepEqual(await checkListenAddresses(config), [
    '203.0.113.7:2380 is not a local address on this machine; choose another address with --peer-listen',
  ]);
});
