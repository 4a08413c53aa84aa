import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startCluster } from '../../support/processes/real-cluster.ts';
import { inject, kill, untilClientsGoOn } from '../faults/fault.ts';
import { startLoad } from '../faults/load.ts';

test('three rounds of kill -9 under load lose no acknowledged write and no event', async (t) => {
  const load = await startLoad(t, await startCluster(t, 3), { clients: 50, rate: 500 });
  await inject(load, [
    kill('leader', untilClientsGoOn),
    kill('leader', untilClientsGoOn),
    kill('follower', untilClientsGoOn),
  ]);
  await load.check();
  assert.ok(load.acknowledged > 200, `only ${load.acknowledged} writes were acknowledged`);
});
