/** Overloads a lock, and requires progress during the overload and recovery after it. */
import { createTestCluster, type TestCluster } from '@lockstep/server/testing';
import type { Matrix } from '../run-matrix.ts';
import { type Load, OpenLoop } from './open-loop.ts';
import { kinds, methods } from './workloads.ts';

export const writeMs = 8;

export interface Cell {
  readonly kind: keyof typeof kinds;
  readonly method: keyof typeof methods;
  readonly taskMs: number;
  readonly burst: number;
}

export interface CellResult {
  /** Grants per second at capacity. */
  readonly peak: number;
  /** The rate at three times capacity, as a share of the peak. */
  readonly share: number;
  readonly violations: readonly string[];
}

const shapes = [
  { taskMs: 1, burst: 1 },
  { taskMs: 30, burst: 1 },
  { taskMs: 30, burst: 5 },
  { taskMs: 200, burst: 1 },
];

export const cells: readonly Cell[] = Object.keys(kinds).flatMap((kind) =>
  shapes.flatMap((shape) =>
    Object.keys(methods).map((method) => ({ kind, method, ...shape }) as Cell),
  ),
);

function rowOf({ kind, taskMs, burst }: Cell): string {
  return `${kind}, ${taskMs} ms tasks${burst > 1 ? ' in bursts' : ''}`;
}

export function nameOf(cell: Cell): string {
  return `${rowOf(cell)}, ${cell.method}`;
}

export function startSlowCluster(seed = 1, create = createTestCluster): Promise<TestCluster> {
  return create({ seed, members: 1, networkDelayMs: writeMs / 2 });
}

export async function runCell(cell: Cell, seed: number): Promise<CellResult> {
  await using cluster = await startSlowCluster(seed);
  return await overload(cluster, cell, { seed });
}

export async function overload(
  cluster: TestCluster,
  { taskMs, burst, ...cell }: Cell,
  options: Partial<Load> = {},
): Promise<CellResult> {
  const [kind, method] = [kinds[cell.kind], methods[cell.method]];
  const cycleMs = taskMs + writeMs;
  const timeoutMs = (20 + 4 * burst) * cycleMs;
  const load = { kind, method, taskMs, timeoutMs, clients: 4, seed: 1, ...options };
  const capacity = await capacityOf(cluster, load);
  const loop = new OpenLoop(cluster, load);
  const run = (timeouts: number, ofCapacity: number): Promise<number> =>
    loop.run({ ms: timeouts * load.timeoutMs, perSecond: ofCapacity * capacity, burst });
  await loop.warmUp();
  // Calls that don't wait leave gaps, so they never reach the rate of a backlog.
  const peak = method.waits ? capacity : await run(3, 1);
  await run(2, 3);
  const share = (await run(4, 3)) / peak;
  await run(3, 0.6);
  const recoveredFrom = loop.requests.length;
  await run(2, 0.6);
  await loop.finish();
  const violations = [...loop.violations];
  if (!(share >= 0.5)) violations.push(`collapsed to ${share.toFixed(2)} of the peak rate`);
  const later = loop.requests.slice(recoveredFrom);
  const failed = later.filter(({ failedAt }) => failedAt !== undefined).length;
  if (failed > later.length / 10) violations.push(`${failed} of ${later.length} still timed out`);
  return { peak, share, violations };
}

/** Returns the grants per second under a backlog without timeouts. */
export async function capacityOf(cluster: TestCluster, load: Load): Promise<number> {
  const loop = new OpenLoop(cluster, { ...load, method: methods.run, timeoutMs: 3_600_000 });
  const cycleMs = load.taskMs + writeMs;
  const ideal = (load.kind.concurrency * 1_000) / cycleMs;
  await loop.warmUp();
  await loop.run({ ms: 8 * cycleMs, perSecond: 2.5 * ideal });
  const capacity = await loop.run({ ms: 30 * cycleMs, perSecond: ideal });
  await loop.finish();
  return capacity;
}

export const matrix: Matrix<Cell, CellResult> = {
  cells,
  nameOf,
  runCell,
  placeOf: (cell) => [rowOf(cell), cell.method],
  summaryOf(results) {
    const { share, peak } = results.reduce((one, other) => (other.share < one.share ? other : one));
    return `${Math.round(share * 100)}% of ${Math.round(peak)}`;
  },
  legend: 'Grants per second at three times capacity, as a share of the peak rate.',
};
