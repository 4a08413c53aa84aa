/** Overloads a lock, and requires progress during the overload and recovery after it. */
import { createTestCluster, type TestCluster } from '@lockstep/server/testing';
import type { Matrix } from '../runner/run-matrix.ts';
import { type Load, OpenLoop, type Request } from './open-loop.ts';
import { kinds, methods } from './workloads.ts';

export const writeMs = 8;

export interface Cell {
  readonly kind: keyof typeof kinds;
  readonly method: keyof typeof methods;
  readonly taskMs: number;
  readonly burst: number;
  /** Names a cell that overrides any of the fields below. */
  readonly situation?: string;
  readonly roundTripMs?: number;
  readonly timeoutMs?: number;
  readonly clients?: number;
  /** Each client's relative share of the requests. None may be shut out. */
  readonly traffic?: readonly number[];
  /** The load as a multiple of the capacity. Default: 3. */
  readonly ofCapacity?: number;
  /** How long the overload is measured, in timeouts. */
  readonly measuredTimeouts?: number;
  /** How long the recovery is measured, and how many requests may still fail. */
  readonly calm?: { readonly timeouts: number; readonly failedShareMax: number };
}

export interface CellResult {
  /** Grants per second at capacity. */
  readonly peak: number;
  /** The rate at three times capacity, as a share of the peak. */
  readonly share: number;
  /** The highest success rate of any client over the lowest, in cells that set `traffic`. */
  readonly skew: number | undefined;
  readonly violations: readonly string[];
}

const shapes = [
  { taskMs: 1, burst: 1 },
  { taskMs: 30, burst: 1 },
  { taskMs: 30, burst: 5 },
  { taskMs: 200, burst: 1 },
];

const situations = [
  // Enough waiters to fill the busier replica's share of the queue.
  {
    situation: 'uneven replicas',
    taskMs: 40,
    timeoutMs: 3_000,
    clients: 2,
    traffic: [4, 3],
    measuredTimeouts: 6,
  },
  {
    situation: 'quiet replica',
    taskMs: 10,
    clients: 3,
    traffic: [24, 12, 1],
    ofCapacity: 2,
    measuredTimeouts: 40,
  },
  {
    situation: 'mild overload',
    taskMs: 40,
    timeoutMs: 3_000,
    traffic: [1, 1, 1, 1],
    ofCapacity: 1.4,
    measuredTimeouts: 16,
  },
  {
    situation: 'slow replicas',
    taskMs: 150,
    roundTripMs: 400,
    timeoutMs: 2_000,
    clients: 3,
    traffic: [1, 1, 1],
    measuredTimeouts: 80,
    // A timeout is as short as two handovers, so even a light load runs into it.
    calm: { timeouts: 20, failedShareMax: 0.5 },
  },
];
const manyClients = { situation: 'many clients', taskMs: 1, clients: 200, measuredTimeouts: 40 };
/** Larger semaphores send each change to so many clients that a cell would take minutes. */
const kindsWithManyClients = ['mutex', 'read and write locks', 'semaphore of 1', 'two mutexes'];

export const cells: readonly Cell[] = Object.keys(kinds).flatMap((kind) => [
  ...shapes.flatMap((shape) =>
    Object.keys(methods).map((method) => ({ kind, method, ...shape }) as Cell),
  ),
  ...[...situations, ...(kindsWithManyClients.includes(kind) ? [manyClients] : [])].flatMap(
    (situation) =>
      ['run', 'signal'].map((method) => ({ kind, method, burst: 1, ...situation }) as Cell),
  ),
]);

function rowOf({ kind, taskMs, burst, situation }: Cell): string {
  return `${kind}, ${situation ?? `${taskMs} ms tasks${burst > 1 ? ' in bursts' : ''}`}`;
}

/**
 * The policy favors quiet clients, so in these rows the busiest one falls below the usual floor for
 * the share of a client's requests that succeed.
 */
const unevenRows: Readonly<Record<string, number>> = {
  'semaphore of 10, quiet replica': 0.18,
  'weighted semaphore, uneven replicas': 0.045,
};

export function nameOf(cell: Cell): string {
  return `${rowOf(cell)}, ${cell.method}`;
}

export function startSlowCluster(
  seed = 1,
  create = createTestCluster,
  roundTripMs = writeMs,
): Promise<TestCluster> {
  return create({ seed, members: 1, networkDelayMs: roundTripMs / 2 });
}

export async function runCell(cell: Cell, seed: number): Promise<CellResult> {
  await using cluster = await startSlowCluster(seed, createTestCluster, cell.roundTripMs);
  return await overload(cluster, cell, { seed });
}

export async function overload(
  cluster: TestCluster,
  cell: Cell,
  options: Partial<Load> = {},
): Promise<CellResult> {
  const { taskMs, burst, roundTripMs = writeMs, clients = 4, traffic, measuredTimeouts = 4 } = cell;
  const { ofCapacity = 3, timeoutMs = (20 + 4 * burst) * (taskMs + roundTripMs) } = cell;
  const [kind, method] = [kinds[cell.kind], methods[cell.method]];
  const load = { kind, method, taskMs, timeoutMs, clients, traffic, seed: 1, ...options };
  const capacity = await capacityOf(cluster, load, roundTripMs);
  const loop = new OpenLoop(cluster, load);
  const run = (timeouts: number, factor: number): Promise<number> =>
    loop.run({ ms: timeouts * load.timeoutMs, perSecond: factor * capacity, burst });
  await loop.warmUp();
  // Calls that don't wait leave gaps, so they never reach the rate of a backlog.
  const peak = method.waits ? capacity : await run(3, 1);
  await run(2, ofCapacity);
  const overloadedFrom = loop.requests.length;
  const share = (await run(measuredTimeouts, ofCapacity)) / peak;
  const overloaded = loop.requests.slice(overloadedFrom);
  await run(3, 0.6);
  const recoveredFrom = loop.requests.length;
  const { calm = { timeouts: 2, failedShareMax: 0.1 } } = cell;
  await run(calm.timeouts, 0.6);
  await loop.finish();
  const violations = [...loop.violations];
  if (!(share >= 0.5)) violations.push(`collapsed to ${share.toFixed(2)} of the peak rate`);
  const rates = traffic && successRates(overloaded, clients);
  const skew = rates && Math.max(...rates) / Math.min(...rates);
  const rateMin = unevenRows[rowOf(cell)] ?? (ofCapacity <= 2 ? 1 / 5 : 1 / 10);
  if (rates !== undefined && !(Math.min(...rates) >= rateMin))
    violations.push(`a client got only ${Math.min(...rates).toFixed(2)} of its requests through`);
  const later = loop.requests.slice(recoveredFrom);
  const failed = later.filter(({ failedAt }) => failedAt !== undefined).length;
  if (failed > later.length * calm.failedShareMax)
    violations.push(`${failed} of ${later.length} still timed out`);
  return { peak, share, skew, violations };
}

function successRates(requests: readonly Request[], clients: number): readonly number[] {
  return Array.from({ length: clients }, (_, at) => {
    const own = requests.filter(({ client }) => client === at);
    return own.filter(({ grantedAt }) => grantedAt !== undefined).length / own.length;
  });
}

/** Returns the grants per second under a backlog without timeouts. */
export async function capacityOf(
  cluster: TestCluster,
  load: Load,
  roundTripMs = writeMs,
): Promise<number> {
  const loop = new OpenLoop(cluster, { ...load, method: methods.run, timeoutMs: 3_600_000 });
  const cycleMs = load.taskMs + roundTripMs;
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
    const skew = Math.max(...results.map((result) => result.skew ?? 0));
    const rate = `${Math.round(share * 100)}% of ${Number(peak.toPrecision(peak < 100 ? 2 : 3))}`;
    return skew > 0 ? `${rate}, ${skew.toFixed(1)}x` : rate;
  },
  legend:
    'Grants per second at three times capacity, as a share of the peak rate, and how much more often the luckiest client succeeds than the unluckiest.',
};
