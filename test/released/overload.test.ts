/** Overloaded locks that are shared with clients of the latest release. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { overload, startSlowCluster } from '../simulation/overload/matrix.ts';
import { utilization } from '../simulation/overload/utilization.ts';
import { semaphore } from '../simulation/overload/workloads.ts';
import { present } from '../support/versions.ts';
import { withRelease } from './with-release.ts';

const hotMutex = { kind: 'mutex', method: 'run', taskMs: 1, burst: 1 };

await withRelease((released) => {
  test('an overloaded mutex that is shared with released clients keeps serving, and recovers', async () => {
    await using cluster = await startSlowCluster();
    const { violations } = await overload(cluster, hotMutex, { versions: [present, released] });
    assert.deepEqual(violations, []);
  });

  test('a backlogged semaphore that is shared with released clients serves them all within its limit', async () => {
    await using cluster = await startSlowCluster();
    const kind = semaphore(10, [1, 2, 4]);
    await utilization(cluster, 10, { kind, clients: 4, versions: [present, released] });
  });
});
