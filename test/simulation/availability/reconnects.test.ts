import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Transport } from '@lockstep/client';
import { Mutex } from '@lockstep/locks';
import { createTestCluster } from '@lockstep/server/testing';
import { browserLibraries } from './libraries.ts';
import { Stage } from './stage.ts';

test('a page reconnects after a long outage, although the browser then delays every connection', async (t) => {
  const { Client } = (await browserLibraries()).client;
  const cluster = await createTestCluster({ members: 1 });
  t.after(() => cluster.close());
  const { dial, clock, endpoints } = cluster.clientOptions();
  let dials = 0;
  const throttled = (url, handler) => {
    let transport: Transport | undefined;
    const cancel = clock.after(++dials > 15 ? 5_000 : 0, () => {
      transport = dial(url, handler);
    });
    return {
      send: (frames) => transport.send(frames),
      close: () => (transport ? transport.close() : cancel()),
    };
  };
  const client = new Client({ endpoints, clock, dial: throttled });
  await cluster.advanceUntil(client.ready());
  cluster.cutClients('all', 'refused');
  await cluster.advanceUntil(() => dials > 15);
  cluster.restoreClients();
  await cluster.advance(10_000);
  assert.equal(client.isConnected, true);
});

test('the first lock after a silently dropped connection succeeds with a single member', async (t) => {
  const stage = await Stage.start({ seed: 1, route: 'TCP proxy', role: 'leader', members: 1 });
  t.after(() => stage.close());
  const { world } = stage;
  const client = stage.client();
  await world.advanceUntil(client.put('a', '1'));
  stage.dropConnections();
  const run = new Mutex(client, 'order').run(() => 'done', { timeoutMs: 2_000 });
  assert.equal(await world.advanceUntil(run), 'done');
});
