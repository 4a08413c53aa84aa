/** Overloaded locks with clients of 1.4, which has neither load shedding nor batched admission. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { overload, startSlowCluster } from '../simulation/overload/matrix.ts';
import { utilization } from '../simulation/overload/utilization.ts';
import { semaphore } from '../simulation/overload/workloads.ts';
import { present } from '../support/versions.ts';
import { withVersions } from './with-versions.ts';

const hotMutex = { kind: 'mutex', method: 'run', taskMs: 1, burst: 1 };

await withVersions(['1.4.0'], ([released]) => {
  test('the load exposes the collapse of a 1.4 mutex', async () => {
    await using cluster = await startSlowCluster();
    assert.match(
      (await overload(cluster, hotMutex, { versions: [released] })).violations.join(),
      /collapsed/,
    );
  });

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
