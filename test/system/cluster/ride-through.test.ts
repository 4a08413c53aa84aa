import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Client, LiveCache, Session } from '@lockstep/client';
import { startBehindNetwork } from '../../support/processes/real-cluster.ts';
import { pairOf } from '../faults/calls.ts';
import { cutOff, inject, kill, pause } from '../faults/fault.ts';
import { startLoad } from '../faults/load.ts';

test('calls, watches, a cache and a session survive kills, pauses and partitions without an error', async (t) => {
  const cluster = await startBehindNetwork(t);
  const callTimeoutMs = 60_000;
  const client = new Client({ endpoints: cluster.endpoints, callTimeoutMs });
  t.after(() => client.close({ drainMs: 0 }));
  const session = await Session.open(client, { ttl: 20 });
  const cache = await LiveCache.open(client, { prefix: '' });
  const load = await startLoad(t, cluster, { clients: 3, rate: 150, callTimeoutMs });
  // The client begins at the first member.
  const faults = [kill(cluster.member(0), 1_000), pause('leader', 1_800), cutOff('leader', 1_800)];
  await inject(load, [...faults, pause('follower'), cutOff('follower')]);

  const { states } = await load.check();
  assert.deepEqual(load.errors, []);
  session.assertValid();
  assert.ok((await client.leases.keepAlive(session.leaseId)) > 0, 'the store has the lease');
  await cache.waitFor(states[0]?.revision ?? 0, { timeoutMs: 10_000 });
  const cached = [...cache.entries()].map(pairOf);
  assert.deepEqual(
    cached.toSorted((one, other) => (one.key < other.key ? -1 : 1)),
    states[0]?.pairs,
  );
});
