import { startCluster } from '../clusters.ts';
import { comparedSystems } from '../compared-systems.ts';
import { goProgram } from '../go-program.ts';
import { markdownTable } from '../markdown.ts';
import { otherCoresMax } from '../measure.ts';
import type { Cluster } from '../model.ts';
import type { Options } from '../options.ts';
import { machineCpuSeconds, ownCpuSeconds } from '../processes.ts';
import { hasRedis, startRedis } from '../redis.ts';
import { median } from '../statistics.ts';
import { type CommandLine, type LoadClient, nodeClient, startClient } from './client.ts';
import { arrivals, type ClientSetup, goodput, peakConcurrency, type Workload } from './load.ts';

/** The mutex is limited by its handovers, and the semaphore by its tasks. */
const workloads: readonly Workload[] = [
  { kind: 'mutex', limit: 1, taskMs: 1, timeoutMs: 1_000 },
  { kind: 'semaphore', limit: 25, taskMs: 200, timeoutMs: 1_000 },
];
const clientCount = 3;
/** At each rate, the backlog gets this long to build up before the measurement starts. */
const warmUpSecondsMax = 3;

export interface Point {
  readonly offered: number;
  readonly goodput: number;
  readonly errors: number;
  readonly isNoisy: boolean;
}

export interface Series {
  readonly library: ClientSetup['library'];
  /** One point for each rate and run. */
  readonly points: Point[];
}

export interface Sweep {
  readonly title: string;
  readonly rates: readonly number[];
  readonly series: readonly Series[];
  readonly failures: readonly string[];
}

interface Candidate extends Series {
  readonly client: CommandLine;
  start(): Promise<Pick<Cluster, 'endpoints' | 'stop'>>;
}

/** Measures goodput against offered load. All systems get the same arrival times. */
export async function benchOpenLoop(options: Options): Promise<Sweep[]> {
  const sweeps: Sweep[] = [];
  for (const workload of workloads) {
    if (options.profile || !options.parts.includes(`open-${workload.kind}`)) continue;
    const candidates = await candidatesFor(workload, options);
    const failures: string[] = [];
    for (let run = 0; run < options.slowRuns; run++) {
      for (const candidate of candidates) {
        await sweepRates(candidate, workload, run, options).catch((error: unknown) => {
          failures.push(`${workload.kind}, ${candidate.library}: ${String(error)}`);
        });
      }
    }
    const series = candidates.map(({ library, points }) => ({ library, points }));
    sweeps.push({ title: titleOf(workload), rates: options.rates, series, failures });
  }
  return sweeps;
}

async function candidatesFor({ kind }: Workload, options: Options): Promise<Candidate[]> {
  const [members = 3] = options.slowMembers;
  return (await comparedSystems(options)).flatMap(({ name, system }): Candidate[] => {
    const start = (): Promise<Cluster> => startCluster(system, members, options.dataRoot);
    if (name !== 'etcd') return [{ library: name, client: nodeClient, start, points: [] }];
    // etcd has no semaphore, so Redis takes its place.
    if (kind === 'semaphore') return redisCandidates();
    const program = goProgram(
      'go-open-loop',
      "etcd's mutex is not measured; on Debian run: apt-get install golang-go golang-etcd-server-dev",
    );
    return program === undefined ? [] : [{ library: name, client: [program], start, points: [] }];
  });
}

function redisCandidates(): Candidate[] {
  if (hasRedis()) {
    return [{ library: 'redis-semaphore', client: nodeClient, start: startRedis, points: [] }];
  }
  console.error('bench: Redis is not measured; on Debian run: apt-get install redis-server');
  return [];
}

async function sweepRates(
  { library, client, start, points }: Candidate,
  workload: Workload,
  run: number,
  options: Options,
): Promise<void> {
  const { endpoints, stop } = await start();
  const clients = Array.from({ length: clientCount }, (_, at) => {
    const { host, port } = endpoints[at] ?? endpoints[0];
    return startClient(client, { ...workload, library, address: `${host}:${port}` });
  });
  try {
    // A client responds only after it has connected.
    await Promise.all(clients.map((each) => each.offer([])));
    for (const offered of options.rates) {
      const point = await measureRate(clients, { offered, run, limit: workload.limit }, options);
      points.push(point);
      console.error(`${workload.kind}, ${library}, ${offered}/s offered: ${cellOf([point])}`);
    }
  } finally {
    for (const each of clients) each.stop();
    await stop();
  }
}

async function measureRate(
  clients: readonly LoadClient[],
  { offered, run, limit }: Readonly<Record<'offered' | 'run' | 'limit', number>>,
  { warmUpSeconds, seconds }: Options,
): Promise<Point> {
  const othersBefore = machineCpuSeconds() - ownCpuSeconds();
  const startMs = Date.now();
  const fromMs = startMs + Math.min(warmUpSeconds, warmUpSecondsMax) * 1000;
  const toMs = fromMs + seconds * 1000;
  const outcomes = await Promise.all(
    clients.map((each, at) =>
      each.offer(
        arrivals(run * clientCount + at, offered / clientCount, { fromMs: startMs, toMs }),
      ),
    ),
  );
  const otherSeconds = machineCpuSeconds() - ownCpuSeconds() - othersBefore;
  const isNoisy = (otherSeconds * 1000) / (Date.now() - startMs) > otherCoresMax;
  const tasks = outcomes.flatMap((each) => each.tasks);
  const errors = outcomes.flatMap((each) => each.errors);
  const peak = peakConcurrency(tasks);
  if (peak > limit) throw new Error(`${peak} tasks ran concurrently, but the limit is ${limit}`);
  if (errors.length > 0) console.error(`first error: ${errors[0]}`);
  return { offered, goodput: goodput(tasks, { fromMs, toMs }), errors: errors.length, isNoisy };
}

function titleOf({ kind, limit, taskMs, timeoutMs }: Workload): string {
  const lock = kind === 'mutex' ? 'Mutex' : `Semaphore of ${limit}`;
  return `${lock}, ${taskMs} ms tasks, ${timeoutMs / 1000} s timeout`;
}

export function formatSweep({ title, rates, series }: Sweep): string {
  const rows = series.map(({ library, points }) => [
    library,
    ...rates.map((rate) => cellOf(points.filter(({ offered }) => offered === rate))),
  ]);
  const table = markdownTable(['offered per second', ...rates.map(String)], rows);
  return `${title}: tasks completed per second\n${table}`;
}

function cellOf(points: readonly Point[]): string {
  if (points.length === 0) return '-';
  const errors = points.reduce((sum, point) => sum + point.errors, 0);
  return [
    median(points.map((point) => point.goodput)).toFixed(0),
    ...(errors > 0 ? [`(${errors} errors)`] : []),
    ...(points.some(({ isNoisy }) => isNoisy) ? ['NOISY'] : []),
  ].join(' ');
}
