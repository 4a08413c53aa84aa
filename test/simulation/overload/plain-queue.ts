/** Runs the same workload with and without the overload policy, and compares the outcomes. */
import assert from 'node:assert/strict';
import { createTestCluster } from '@lockstep/server/testing';
import { Contention } from '../../../recipes/locks/src/overload/contention.ts';
import { Random } from '../../support/random.ts';
import { startSlowCluster } from './matrix.ts';
import { type Call, play, type Workload } from './mixed-load.ts';
import { type DisturbedWorkload, randomSteadyLoad, randomWorkload } from './random-workloads.ts';

export interface Run {
  readonly seed: number;
  readonly roundTripMs: number;
}

export function withPolicy(workload: Workload, run: Run): Promise<readonly Call[]> {
  return withPolicyUntil(Infinity, workload, run);
}

export function withPlainQueue(workload: Workload, run: Run): Promise<readonly Call[]> {
  return withPolicyUntil(0, workload, run);
}

async function withPolicyUntil(
  untilMs: number,
  workload: Workload,
  { seed, roundTripMs }: Run,
): Promise<readonly Call[]> {
  await using cluster = await startSlowCluster(seed, createTestCluster, roundTripMs);
  const { find } = Contention.prototype;
  const until = cluster.now + untilMs;
  // A client that finds no record of a lock's contention applies no policy to it.
  Contention.prototype.find = function (spec) {
    return cluster.now < until ? find.call(this, spec) : undefined;
  };
  try {
    return await play(cluster, workload, seed);
  } finally {
    Contention.prototype.find = find;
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
  const [expected, observed] = [due(plain, calmFromMs), due(actual, calmFromMs)];
  const failures = (calls: readonly Call[]): number =>
    calls.filter(({ turn }) => turn === undefined).length;
  const overtakes = (calls: readonly Call[]): number =>
    calls.filter(({ turn }, at) => turn < calls[at - 1]?.turn).length;
  if (failures(expected) > 0) return false;
  assert.ok(observed.length > 0);
  assert.equal(failures(observed), 0, `${failures(observed)} of ${observed.length} timed out`);
  if (kind.limit === 1 && overtakes(expected) === 0)
    assert.equal(overtakes(observed), 0, `${overtakes(observed)} were served out of order`);
  if (kind.limit === 1 && calmFromMs === 0) assert.deepEqual(observed, expected);
  return true;
}

/**
 * After a disturbance, the two runs are out of step, so a plain queue could fail in one and not in
 * the other. Returns whether requests failed well after the recovery, and would also have failed if
 * the policy had been turned off by then.
 */
async function failsByChance(
  workload: DisturbedWorkload,
  run: Run,
  actual: readonly Call[],
): Promise<boolean> {
  const firstFailure = (calls: readonly Call[]): Call | undefined =>
    due(calls, workload.calmFromMs).find(({ turn }) => turn === undefined);
  const failure = firstFailure(actual);
  if (failure === undefined || workload.disturbance === 'none') return false;
  if (failure.arrivedAt < workload.calmFromMs + failure.source.timeoutMs) return false;
  const replayed = await withPolicyUntil(workload.calmFromMs, workload, run);
  return firstFailure(replayed)?.arrivedAt === failure.arrivedAt;
}

/** Returns the requests that must be served. */
function due(calls: readonly Call[], fromMs: number): readonly Call[] {
  return calls.filter((call) => call.arrivedAt >= fromMs && call.source.limit !== 'cancellation');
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
  const isCompared =
    !(await failsByChance(workload, run, actual)) && assertAsGood(workload, plain, actual);
  const grants = (calls: readonly Call[]): number =>
    calls.filter(({ turn }) => turn !== undefined).length;
  return {
    [`workloads compared; disturbance: ${workload.disturbance}`]: Number(isCompared),
    'workloads that a plain queue cannot serve': Number(!isCompared),
    'grants with a plain queue': grants(plain),
    'grants with the policy': grants(actual),
  };
}
