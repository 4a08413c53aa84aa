/**
 * Writes through two gateways before an etcd of three members while gateways and members are
 * killed.
 */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Client, EvictedReplyError } from '@lockstep/client';
import { noEtcd as skip } from '../../support/etcd/etcd-process.ts';
import { startGateways } from '../../support/gateways/gateways.ts';
import { inject, kill } from '../faults/fault.ts';
import { startLoad } from '../faults/load.ts';

test('each acknowledged write ran once, and watches have each revision once and in order, after kills of gateways and members', {
  skip,
}, async (t) => {
  const servers = await startGateways(t, { members: 3, gateways: 2 });
  // The rate is high, so that a fault always finds writes under way.
  const load = await startLoad(t, servers, { clients: 6, rate: 1_200, callTimeoutMs: 60_000 });
  await inject(
    load,
    [...servers.gateways, ...servers.members].map((server) => kill(server, 300)),
  );
  await load.check();
  // A gateway cannot compute the reply of a repeated transaction with nested conditions, and names
  // only its revision.
  const others = load.errors.filter(
    (error) => !(error instanceof EvictedReplyError && error.revision),
  );
  assert.deepEqual(others, []);
  assert.ok(load.acknowledged > 200, `only ${load.acknowledged} writes`);
});

test('a linearizable member list has the latest revision of any gateway, so that clients do not treat the store as replaced', {
  skip,
}, async (t) => {
  const { endpoints } = await startGateways(t, { gateways: 2 });
  await using client = new Client({ endpoints });
  for (let count = 0; count < 10; count++) {
    const { header } = await client.put('a', '1');
    const response = await fetch(`http://${endpoints[1]}/v1/cluster.members`, {
      method: 'POST',
      body: JSON.stringify({ linearizable: true }),
    });
    assert.equal((await response.json()).header.revision, header.revision);
  }
});
