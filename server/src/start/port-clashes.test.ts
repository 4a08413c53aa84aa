import assert from 'node:assert/strict';
import { createServer, type Server } from 'node:net';
import { test } from 'node:test';
import { onLinux } from '../../../test/support/on-linux.ts';
import { freePorts } from '../../../test/support/ports.ts';
import { splitAddress } from '../config/config.ts';
import { listenOnAll } from '../io/listen-on-all.ts';
import { refusePortClashes } from './port-clashes.ts';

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
      const predicted = await refusePortClashes({ listen, peerListen }).then(
        () => 'free',
        () => 'EADDRINUSE',
      );
      assert.equal(predicted, await listenOn([listen, peerListen]), `${listen}, ${peerListen}`);
    }
  }
});

test('a clash names both settings, also within one list', async () => {
  await assert.rejects(
    refusePortClashes({ alsoListen: ['localhost:2380'], peerListen: '127.0.0.1:2380' }),
    /--peer-listen needs its own port: 127.0.0.1:2380 overlaps with --also-listen localhost:2380/,
  );
  await assert.rejects(
    refusePortClashes({ metricsListen: ['127.0.0.1:2381', '127.0.0.1:2381'] }),
    /--metrics-listen .* --metrics-listen/,
  );
});
