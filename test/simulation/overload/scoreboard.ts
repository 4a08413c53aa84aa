/** Every workload that has mattered for the overload policy, and the score that it must reach. */
import { createTestCluster } from '@lockstep/server/testing';
import { present, type Version } from '../../support/versions.ts';
import { startSlowCluster } from './matrix.ts';
import { type Caller, play, type Source, type Workload } from './mixed-load.ts';
import { kinds, semaphore } from './workloads.ts';

export interface ScoredWorkload extends Omit<Workload, 'sources'> {
  /** The traffic whose requests count, if they arrive after `warmUpMs`. */
  readonly scored: readonly Source[];
  readonly competing?: readonly Source[];
  readonly warmUpMs: number;
  /** Default: 2. */
  readonly roundTripMs?: number;
  /** The scored traffic as a multiple of the nominal capacity, if it exceeds that. */
  readonly overload?: number;
}

type Requests = Pick<Source, 'taskMs' | 'timeoutMs' | 'caller' | 'failingShare'>;
type Limits = Omit<Requests, 'taskMs'>;

/** Spreads random arrivals evenly over clients, which are numbered from `firstClient`. */
function arrivals(perSecond: number, requests: Requests, clients = 1, firstClient = 0): Source[] {
  return Array.from({ length: clients }, (_, at) => ({
    ...requests,
    limit: requests.timeoutMs === undefined ? 'none' : 'timeout',
    client: firstClient + at,
    size: 1,
    everyMs: (1_000 * clients) / perSecond,
    isRandom: true,
  }));
}

/** Workers without a timeout on client 1, which start `gapMs` apart. */
function batch(workers: number, taskMs: number, gapMs: number, untilMs: number): Source[] {
  return Array.from({ length: workers }, (_, at) => ({
    limit: 'none',
    client: 1,
    workers: 1,
    taskMs,
    period: { fromMs: at * gapMs, untilMs },
  }));
}

/** A mutex on which a batch makes everyone wait for about 3 s. */
function besideBatch(scored: readonly Source[], ms: number, warmUpMs = 5_000): ScoredWorkload {
  return { kind: kinds.mutex, scored, competing: batch(15, 200, 13, ms), ms, warmUpMs };
}

/** Ten permits for 500 ms tasks, which is 20 a second. */
function pool(overload: number, limits: Limits): ScoredWorkload {
  const scored = arrivals(20 * overload, { taskMs: 500, ...limits }, 3);
  return { kind: semaphore(10), scored, overload, ms: 45_000, warmUpMs: 15_000 };
}

/** A mutex for 100 tasks a second. A round trip is most of a turn, so a plain queue collapses. */
function hotMutex(overload: number, limits: Limits, clients = 3): ScoredWorkload {
  const scored = arrivals(100 * overload, { taskMs: 2, ...limits }, clients);
  return { kind: kinds.mutex, scored, overload, roundTripMs: 8, ms: 4_000, warmUpMs: 1_000 };
}

function leaving(leavesAfterMs: number, task?: Caller['task']): Limits {
  return { caller: { leavesAfterMs, task } };
}

const web = { taskMs: 20, timeoutMs: 5_000 };
const replica = { taskMs: 50, timeoutMs: 2_000 };

const mixedPatience: ScoredWorkload = {
  ...besideBatch(arrivals(3, { ...web, ...leaving(Infinity) }), 70_000),
  competing: [...batch(15, 200, 13, 70_000), ...arrivals(1, { ...web, ...leaving(2_000) })],
};

const failingTasks: ScoredWorkload = {
  kind: semaphore(20),
  scored: arrivals(2, { taskMs: 3_000, failingShare: 0.5, ...leaving(3_500) }),
  competing: batch(23, 3_000, 150, 90_000),
  ms: 90_000,
  warmUpMs: 5_000,
};

const afterSlowSpell: ScoredWorkload = {
  ...besideBatch(arrivals(4, web), 65_000, 35_000),
  slowSpell: { fromMs: 5_000, untilMs: 15_000, factor: 2.5 },
};

const quietReplicas: ScoredWorkload = {
  kind: kinds.mutex,
  scored: arrivals(1, replica, 2),
  competing: arrivals(60, replica, 1, 2),
  ms: 60_000,
  warmUpMs: 10_000,
};

const honoringMutex: ScoredWorkload = {
  kind: kinds.mutex,
  scored: arrivals(58, { taskMs: 50, ...leaving(1_000, 'honors') }, 3),
  overload: 3,
  ms: 20_000,
  warmUpMs: 6_000,
};

const weighted: ScoredWorkload = {
  kind: semaphore(20, [1, 2, 3, 4]),
  scored: arrivals(72, { taskMs: 200, timeoutMs: 1_000 }, 3),
  overload: 2,
  roundTripMs: 8,
  ms: 12_000,
  warmUpMs: 4_000,
};

const slowNetwork: ScoredWorkload = {
  kind: semaphore(10),
  scored: arrivals(30, { taskMs: 150, timeoutMs: 2_000 }, 3),
  overload: 3,
  roundTripMs: 400,
  ms: 30_000,
  warmUpMs: 8_000,
};

const withTimeout = (task: Caller['task']): Limits => ({
  timeoutMs: 5_000,
  ...leaving(3_000, task),
});

export const rows: readonly (readonly [name: string, floor: number, ScoredWorkload])[] = [
  ['beside a batch', 100, besideBatch(arrivals(4, web), 40_000)],
  ['after a slow spell', 100, afterSlowSpell],
  ['patient callers beside an impatient one', 55, mixedPatience],
  ['tasks that fail for their own reasons', 80, failingTasks],
  ['quiet replicas beside a 3x flood', 85, quietReplicas],
  ['1.2x, timeoutMs', 85, pool(1.2, { timeoutMs: 3_000 })],
  ['3x, timeoutMs, hot mutex', 65, hotMutex(3, { timeoutMs: 200 })],
  ['2x, signal for the wait, hot mutex', 70, hotMutex(2, leaving(200))],
  ['1.2x, ignored signal', 55, pool(1.2, leaving(3_000, 'ignores'))],
  ['2x, ignored signal', 45, pool(2, leaving(3_000, 'ignores'))],
  ['1.2x, honored signal', 75, pool(1.2, leaving(3_000, 'honors'))],
  ['3x, honored signal, mutex', 70, honoringMutex],
  ['2x, honored signal and timeoutMs', 55, pool(2, withTimeout('honors'))],
  ['2x, wrapped abort and timeoutMs', 55, pool(2, withTimeout('wraps'))],
  ['2x, ignored signal and timeoutMs', 45, pool(2, withTimeout('ignores'))],
  ['3x, 100 clients, hot mutex', 70, hotMutex(3, { timeoutMs: 200 }, 100)],
  ['2x, weights 1 to 4', 90, weighted],
  ['3x, 400 ms round trips', 50, slowNetwork],
];

/** Returns the requests that were served, as a percentage of all or, under overload, of capacity. */
export async function scoreOf(
  workload: ScoredWorkload,
  seed: number,
  version: Version = present,
): Promise<number> {
  const { scored, competing = [], warmUpMs, roundTripMs = 2, overload = 1 } = workload;
  await using cluster = await startSlowCluster(seed, createTestCluster, roundTripMs);
  const sources = [...scored, ...competing];
  const calls = await play(cluster, { ...workload, sources }, seed, version);
  const counted = calls.filter(
    (call) => scored.includes(call.source) && call.arrivedAt >= warmUpMs,
  );
  return (100 * overload * counted.filter(({ isServed }) => isServed).length) / counted.length;
}
