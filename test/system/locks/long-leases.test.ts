import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Client } from '@lockstep/client';
import { Guardian } from '../../../client/src/guardian/guardian-node.ts';
import { startCluster } from '../../support/processes/real-cluster.ts';
import { timerOverflows } from '../../support/time/timer-overflows.ts';

test('the guardian keeps an abandoned lease that outlasts the 24 days of a timer', async (t) => {
  const { endpoints } = await startCluster(t, 1);
  await using client = new Client({ endpoints });
  const overflows = timerOverflows(t);
  const ttl = 30 * 86_400;
  const { id } = await client.leases.grant({ ttl });
  const guard = await Guardian.guard(client, {
    leaseId: id,
    ttlMs: ttl * 1_000,
    handoverDelayMs: 0,
  });
  guard.abandoned();
  guard.revoked();
  assert.deepEqual(overflows(), []);
});
