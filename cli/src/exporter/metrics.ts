import { metricHeader, metricLabels, metricSample } from '@lockstep/client/internal/base';
import type { JobStatus } from '@lockstep/election';
import {
  hungHoldersOf,
  type Observation,
  type ObservedJob,
  problemsOf,
  waitingSince,
} from '@lockstep/election/internal';

export interface Reading {
  readonly all: readonly Observation[];
  /** The names of the elections, including those that have recently lost all candidates. */
  readonly elections: readonly string[];
  /** For how long each election's leaders have kept failing. */
  readonly failingMs: ReadonlyMap<string, number>;
  readonly nowMs: number;
}

interface Gauge {
  readonly labels: readonly string[];
  readonly help: string;
}

/** A service may have a lock for each customer, so only this many get a series of their own. */
const namedLocksMax = 5;

export const exporterGauges = {
  lockstep_exporter_up: {
    labels: [],
    help: 'Whether the last read of the store succeeded. If not, the other metrics keep their last values.',
  },
  lockstep_exporter_unreadable: {
    labels: [],
    help: 'Jobs, elections and locks that exist but could not be checked.',
  },
  lockstep_job_last_success_timestamp_seconds: {
    labels: ['name'],
    help: "When the job's last successful run ended; 0 if none of its last 20 results is a success.",
  },
  lockstep_job_paused: { labels: ['name'], help: 'Whether the job is paused.' },
  lockstep_job_problem: {
    labels: ['name', 'kind'],
    help: 'Present while the job has a problem: hung, failed, interrupted, overlapped, missed, late, overdue, no-process or clock.',
  },
  lockstep_election_has_leader: { labels: ['name'], help: 'Whether the election has a leader.' },
  lockstep_election_leader_info: {
    labels: ['name', 'leader'],
    help: "Present while the election has a leader. The label is the leader's identity, or its hostname and process ID.",
  },
  lockstep_election_candidates: {
    labels: ['name'],
    help: 'Candidates in the election, including the leader.',
  },
  lockstep_election_failing_seconds: {
    labels: ['name'],
    help: "The time from the first to the latest failure of the election's leaders. Present until three minutes pass without one.",
  },
  lockstep_holder_blocked_seconds: {
    labels: ['name', 'holder'],
    help: 'How long the event loop of a process that holds a lock, a job or leadership has been blocked. Present after a minute, unless the block is within a maxMs, and only for the five longest. The name is one of those it holds.',
  },
  lockstep_locks: { labels: [], help: 'Locks and semaphores that have a holder or a waiter.' },
  lockstep_locks_stuck: {
    labels: [],
    help: 'Locks that have had waiters for over five minutes without changing hands.',
  },
  lockstep_lock_stuck_seconds: {
    labels: ['name'],
    help: 'How long the lock has been stuck. Present only for the five locks that have been stuck the longest.',
  },
  lockstep_lock_waiters: { labels: [], help: 'Clients that are waiting for a lock.' },
  lockstep_lock_longest_wait_seconds: {
    labels: [],
    help: 'How long the longest-waiting client has been waiting for a lock; 0 if none is.',
  },
} as const satisfies Record<string, Gauge>;

type Sample = readonly [
  name: keyof typeof exporterGauges,
  value: number,
  labels?: Readonly<Record<string, string>>,
];

/** @param reading undefined until the store has been read once. */
export function exporterMetrics(isUp: boolean, reading: Reading | undefined): string {
  const samples: Sample[] = [
    ['lockstep_exporter_up', Number(isUp)],
    ...(reading ? samplesOf(reading) : []),
  ];
  const lines = [...Map.groupBy(samples, ([name]) => name)].flatMap(([name, group]) => [
    metricHeader(name, 'gauge', exporterGauges[name].help),
    ...group.map(([, value, labels = {}]) => metricSample(name, metricLabels(labels), value)),
  ]);
  return `${lines.join('\n')}\n`;
}

function* samplesOf(reading: Reading): Generator<Sample> {
  const { all, nowMs } = reading;
  yield ['lockstep_exporter_unreadable', all.filter(({ type }) => type === 'unreadable').length];
  const jobs = all.filter((one) => one.type === 'job');
  for (const [name, named] of Map.groupBy(jobs, (one) => one.name))
    yield* jobSamples(name, named, nowMs);
  yield* electionSamples(reading);
  yield* hungSamples(reading);
  yield* lockSamples(reading);
}

/** @param named a program's job and a crontab's can share a name, and thus their series. */
function* jobSamples(
  name: string,
  named: readonly ObservedJob[],
  nowMs: number,
): Generator<Sample> {
  const succeededAt = Math.max(...named.map(({ job }) => lastSuccessMs(job)));
  yield ['lockstep_job_last_success_timestamp_seconds', succeededAt / 1_000, { name }];
  yield ['lockstep_job_paused', Number(named.some(({ job }) => job.pause)), { name }];
  const problems = named.flatMap((one) => problemsOf(one, nowMs));
  for (const kind of new Set(problems.map((problem) => problem.kind)))
    yield ['lockstep_job_problem', 1, { name, kind }];
}

function lastSuccessMs({ history = [] }: JobStatus): number {
  return Math.max(0, ...history.map((one) => (one.state === 'succeeded' ? +one.endedAt : 0)));
}

function* electionSamples({ all, elections, failingMs }: Reading): Generator<Sample> {
  for (const [name, ms] of failingMs)
    yield ['lockstep_election_failing_seconds', ms / 1_000, { name }];
  const found = new Map(
    all.filter(({ kind }) => kind === 'election').map((one) => [one.name, one]),
  );
  for (const name of elections) {
    const one = found.get(name);
    if (one !== undefined && one.type !== 'queue') {
      // Without any series, the alert would take an unreadable election for one without candidates.
      yield ['lockstep_election_candidates', one.clients, { name }];
      continue;
    }
    const { holders = [], waiting = [] } = one?.state ?? {};
    yield ['lockstep_election_has_leader', holders.length, { name }];
    yield ['lockstep_election_candidates', holders.length + waiting.length, { name }];
    for (const { identity, process = '' } of holders)
      yield ['lockstep_election_leader_info', 1, { name, leader: identity || process }];
  }
}

/** A hung process gets one series, however many locks it holds. */
function* hungSamples({ all, nowMs }: Reading): Generator<Sample> {
  const hung = all.flatMap((one) =>
    hungHoldersOf(one).map(({ holder: { identity, process = '' }, since }) => ({
      labels: { name: one.name, holder: identity || process },
      process,
      seconds: Math.max(0, nowMs - Number(since)) / 1_000,
    })),
  );
  const byProcess = [...Map.groupBy(hung, ({ process }) => process).values()]
    .flatMap((group) => group.slice(0, 1))
    .sort((a, b) => b.seconds - a.seconds);
  // Processes may share an identity, and thus a series.
  const series = Map.groupBy(byProcess, ({ labels }) => JSON.stringify(labels));
  for (const [longest] of [...series.values()].slice(0, namedLocksMax))
    if (longest) yield ['lockstep_holder_blocked_seconds', longest.seconds, longest.labels];
}

function* lockSamples({ all, nowMs }: Reading): Generator<Sample> {
  const locks = all.filter(({ kind }) => kind !== 'job' && kind !== 'election');
  const queues = locks.flatMap((one) => (one.type === 'queue' ? [one.state.waiting] : []));
  const oldest = queues.reduce((first, one) => Math.min(first, waitingSince(one) ?? nowMs), nowMs);
  const stuck = locks
    .flatMap((one) =>
      problemsOf(one, nowMs)
        .filter(({ kind }) => kind === 'stuck')
        .map(({ since }) => ({ name: one.name, ms: nowMs - Number(since) })),
    )
    .sort((a, b) => b.ms - a.ms);
  // Different kinds of lock can share a name, and thus a series.
  for (const [name, [longest]] of [...Map.groupBy(stuck, (one) => one.name)].slice(
    0,
    namedLocksMax,
  ))
    yield ['lockstep_lock_stuck_seconds', (longest?.ms ?? 0) / 1_000, { name }];
  yield ['lockstep_locks', locks.length];
  yield ['lockstep_locks_stuck', stuck.length];
  yield ['lockstep_lock_waiters', queues.reduce((sum, { length }) => sum + length, 0)];
  yield ['lockstep_lock_longest_wait_seconds', (nowMs - oldest) / 1_000];
}
