import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as gateways from '../../support/gateways/gateway-clusters.ts';
import { startSlowCluster } from './matrix.ts';
import { busyShareMin, utilization } from './utilization.ts';

for (const [limit, clients, route] of [
  [10, 3],
  [25, 3],
  [100, 3],
  [100, 1],
  [10, 100],
  [25, 3, gateways],
]) {
  test(`a backlog in ${clients} clients keeps 80% of ${limit} permits busy${route ? ' through a gateway' : ''}`, async (t) => {
    await using cluster = await startSlowCluster(1, route?.createTestCluster);
    const busy = await utilization(cluster, limit, { clients });
    t.diagnostic(`${busy.toFixed(2)} busy`);
    assert.ok(busy >= busyShareMin, `${busy} busy`);
  });
}
