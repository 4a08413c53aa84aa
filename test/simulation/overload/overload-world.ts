import assert from 'node:assert/strict';
import { runCell, startSlowCluster } from './matrix.ts';
import { busyShareMin, utilization } from './utilization.ts';

/** Odd seeds overload a mutex, and even seeds keep a semaphore backlogged. */
export async function overloadLock(seed: number): Promise<Record<string, number>> {
  if (seed % 2 === 1) {
    const { violations } = await runCell(
      { kind: 'mutex', method: 'run', taskMs: 1, burst: 1 },
      seed,
    );
    if (violations.length > 0) throw new Error(violations.join('\n'));
    return { 'overloaded mutexes': 1 };
  }
  await using cluster = await startSlowCluster(seed);
  const busy = await utilization(cluster, 100, { seed });
  assert.ok(busy >= busyShareMin, `only ${busy.toFixed(2)} of the permits are busy`);
  return { 'backlogged semaphores': 1 };
}
