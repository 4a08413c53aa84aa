import assert from 'node:assert/strict';
import { test } from 'node:test';
import { latestRelease } from '../../released/releases.ts';
import { withVersions } from '../../released/with-versions.ts';
import * as gateways from '../../support/gateway-clusters.ts';
import { present } from '../../support/versions.ts';
import { startSlowCluster } from './matrix.ts';
import { OpenLoop } from './open-loop.ts';
import { methods, semaphore } from './workloads.ts';

const load = { method: methods.run, taskMs: 200, timeoutMs: 60_000, clients: 3, seed: 1 };

/** Returns the share of permits that are in use under a backlog. */
async function utilization(cluster, limit, options = {}) {
  const loop = new OpenLoop(cluster, { ...load, kind: semaphore(limit), ...options });
  const ideal = (limit * 1_000) / load.taskMs;
  await loop.warmUp();
  await loop.run({ ms: 500, perSecond: 3 * ideal });
  const rate = await loop.run({ ms: 2_000, perSecond: ideal });
  await loop.finish();
  assert.deepEqual([...loop.violations], []);
  assert.ok(loop.requests.every(({ grantedAt }) => grantedAt !== undefined));
  return rate / ideal;
}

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
    assert.ok(busy >= 0.8, `${busy} busy`);
  });
}

await withVersions([latestRelease], ([released]) => {
  test('a backlogged semaphore that is shared with 1.4 clients serves them all within its limit', async () => {
    await using cluster = await startSlowCluster();
    const kind = semaphore(10, [1, 2, 4]);
    await utilization(cluster, 10, { kind, clients: 4, versions: [present, released] });
  });

  test('the load exposes the one-by-one admission of 1.4', async () => {
    await using cluster = await startSlowCluster();
    assert.ok((await utilization(cluster, 25, { versions: [released] })) < 0.6);
  });
});
