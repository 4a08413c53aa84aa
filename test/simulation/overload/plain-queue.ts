/** Runs the same workload with and without the overload policy, and compares the outcomes. */
import assert from 'node:assert/strict';
import { mock } from 'node:test';
import { createTestCluster } from '@lockstep/server/testing';
import { Contention } from '../../../recipes/locks/src/overload/contention.ts';
import { Random } from '../../support/random.ts';
import { startSlowCluster } from './matrix.ts';
import { type Call, play, type Workload } from './mixed-load.ts';
import { randomSteadyLoad, randomWorkload } from './random-workloads.ts';

export interface Run {
  readonly seed: number;
  readonly roundTripMs: number;
}

export async function withPolicy(workload: Workload, run: Run): Promise<readonly Call[]> {
  await using cluster = await startSlowCluster(run.seed, createTestCluster, run.roundTripMs);
  return await play(cluster, workload, run.seed);
}

/** A client that finds no record of a lock's contention applies no policy to it. */
export async function withPlainQueue(workload: Workload, run: Run): Promise<readonly Call[]> {
  const find = mock.method(Contention.prototype, 'find', () => undefined);
  try {
    return await withPolicy(workload, run);
  } finally {
    find.mock.restore();
    mock.reset();
  }
}

/**
 * Checks that if a plain queue serves every request that arrives from `calmFromMs` on, so does the
 * lock, and that an exclusive lock serves them in the same order.
 * @returns false if the plain queue doesn't serve them all, so that there is nothing to compare.
 */
export function assertAsGood(
  { kind, calmFromMs }: Pick<Workload, 'kind'> & { readonly calmFromMs: number },
  plain: readonly Call[],
  actual: readonly Call[],
): boolean {
  const due = (calls: readonly Call[]): readonly Call[] =>
    calls.filter((call) => call.arrivedAt >= calmFromMs && call.source.limit !== 'cancellation');
  const failures = (calls: readonly Call[]): number =>
    due(calls).filter(({ turn }) => turn === undefined).length;
  const overtakes = (calls: readonly Call[]): number =>
    due(calls).filter(({ turn }, at, all) => turn < all[at - 1]?.turn).length;
  if (failures(plain) > 0) return false;
  assert.ok(due(actual).length > 0);
  assert.equal(failures(actual), 0, `${failures(actual)} of ${due(actual).length} timed out`);
  if (kind.limit === 1 && overtakes(plain) === 0)
    assert.equal(overtakes(actual), 0, `${overtakes(actual)} were served out of order`);
  if (kind.limit === 1 && calmFromMs === 0) assert.deepEqual(due(actual), due(plain));
  return true;
}

/** Compares the lock with a plain queue on a random workload. Returns counters for a report. */
export async function compareWithPlainQueue(seed: number): Promise<Record<string, number>> {
  const random = new Random(seed);
  const steady = randomSteadyLoad(random);
  const run = { seed, roundTripMs: steady.roundTripMs };
  const sources = steady.sources.map((source) => ({ ...source, limit: 'none' as const }));
  const unlimited = await withPlainQueue({ ...steady, sources, ms: 8 * steady.waitMs }, run);
  const longestWaitMs = Math.max(...unlimited.map(({ waitedMs }) => waitedMs));
  const workload = randomWorkload(steady, longestWaitMs, random);
  const plain = await withPlainQueue(workload, run);
  const actual = await withPolicy(workload, run);
  const isCompared = assertAsGood(workload, plain, actual);
  const grants = (calls: readonly Call[]): number =>
    calls.filter(({ turn }) => turn !== undefined).length;
  return {
    [`workloads compared; disturbance: ${workload.disturbance}`]: Number(isCompared),
    'workloads that a plain queue cannot serve': Number(!isCompared),
    'grants with a plain queue': grants(plain),
    'grants with the policy': grants(actual),
  };
}
