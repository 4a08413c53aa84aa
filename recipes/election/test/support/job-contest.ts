import assert from 'node:assert/strict';
import { pause } from '@lockstep/client';
import {
  inspectJob,
  type JobContext,
  type PeriodicJob,
  type PeriodicJobOptions,
  runJobNow,
} from '@lockstep/election';
import { createTestCluster, type TestCluster } from '@lockstep/server/testing';
import type { Ends } from '../../../../test/support/contests/contest.ts';
import type { NodeProcess } from '../../../../test/support/contests/node-process.ts';
import { type Replica, Replicas } from '../../../../test/support/contests/replicas.ts';
import { Random } from '../../../../test/support/random.ts';
import { present, type Version } from '../../../../test/support/versions.ts';
import { JobMonitor, type JobRules, promptMs } from './job-monitor.ts';

const ttlSeconds = 5;
/** The maximum duration of a run. */
const longestMs = 25_000;
const intervalMs = 10_000;
const maxMs = longestMs + 1_000;
/** The same times. A deploy may change the expression. */
const expressions = ['*/10 * * * * *', '0,10,20,30,40,50 * * * * *'];

export interface JobCounts {
  readonly runs: number;
  /** Runs that were reported as missed. */
  readonly missed: number;
  /** Runs that were reported as interrupted. */
  readonly interrupted: number;
  /** The number of comparisons with the state in the store. */
  readonly states: number;
}

export interface JobContestSize {
  /** The number of events. */
  readonly steps?: number;
  /** Versions of the replicas, assigned in turn. */
  readonly versions?: readonly Version[];
}

/** Two jobs that all replicas of a service run. */
class JobContest {
  readonly cluster: TestCluster;
  readonly random: Random;
  readonly replicas: Replicas;
  readonly monitors: readonly JobMonitor[];
  readonly #jobs = new Map<Replica, PeriodicJob[]>();

  constructor(cluster: TestCluster, seed: number, versions: readonly Version[]) {
    this.cluster = cluster;
    const random = new Random(seed);
    this.random = random;
    this.replicas = new Replicas({
      cluster,
      random,
      versions,
      start: (replica) => {
        const jobs = this.monitors.map((monitor) => this.#join(replica, monitor));
        this.#jobs.set(replica, jobs);
      },
      closed: ({ process }) => {
        for (const monitor of this.monitors) monitor.closed(process);
      },
      finish: async (replica) => {
        // Closing the client also stops the jobs.
        if (random.oneIn(2)) return;
        await Promise.all((this.#jobs.get(replica) ?? []).map((job) => job.stop()));
      },
    });
    const missed = random.pick(['latest', 'each', 'skip'] as const);
    const common = {
      startWithinMs: random.pick([25_000, 600_000]),
      replaceOwn: random.oneIn(3),
      givenUpMs: maxMs + ttlSeconds * 1_000,
    };
    const rules: readonly JobRules[] = [
      { ...common, name: 'report', everyMs: intervalMs, isCron: true, missed },
      {
        ...common,
        name: 'poll',
        everyMs: 2 * intervalMs,
        isCron: false,
        missed: missed === 'each' ? 'latest' : missed,
      },
    ];
    this.monitors = rules.map((each) => new JobMonitor(each, this.replicas));
    this.replicas.begin();
  }

  #join(replica: Replica, monitor: JobMonitor): PeriodicJob {
    const { process, identity } = replica;
    const { violations } = this.replicas;
    const { name, isCron, everyMs, missed, startWithinMs, replaceOwn } = monitor.rules;
    const task = (run: JobContext) => this.#work(monitor, process, run);
    const common = { identity, replaceOwn, ttl: ttlSeconds, task };
    const schedule = isCron
      ? { cron: this.random.pick(expressions), startWithinMs, ...common }
      : { everyMs, ...common };
    const options = { ...schedule, missed, maxMs };
    const { PeriodicJob } = process.version.election;
    const job = new PeriodicJob(process.client, name, options as PeriodicJobOptions);
    const ended = (why: string): void => {
      if (!replica.isStopping) violations.push(`${identity} no longer runs ${name}: ${why}`);
    };
    job
      .run({ onError: (error) => this.#noted(monitor, process, error) })
      .then(() => ended('it was not stopped'))
      .catch((error) => ended(String(error)));
    return job;
  }

  /**
   * Runs a task, which may take longer than the interval, fail, hang, or end early when it must
   * stop.
   */
  async #work(monitor: JobMonitor, process: NodeProcess, run: JobContext): Promise<void> {
    const { random } = this;
    const observed = monitor.began(process, run);
    if (random.oneIn(40)) {
      monitor.hangs(observed);
      return new Promise(() => {});
    }
    const ms = random.oneIn(5) ? random.below(longestMs) : random.below(2_000);
    const isObedient = random.oneIn(2);
    // Reading `aborted` as true would make a run that then finishes count as interrupted.
    const mustStop = (): boolean => isObedient && run.signal.reason !== undefined;
    await (mustStop() ? undefined : pause(process, ms, isObedient ? run.signal : undefined));
    if (mustStop() && random.oneIn(2)) {
      monitor.ended(observed, 'interrupted');
      throw run.signal.reason;
    }
    const hasFailed = random.oneIn(8);
    monitor.ended(observed, hasFailed ? 'failed' : 'succeeded');
    if (hasFailed) throw new Error(`the task of run ${run.number} has failed`);
  }

  #noted(monitor: JobMonitor, process: NodeProcess, error: unknown): void {
    if (process.isKilled) return;
    if (error instanceof process.version.election.MissedRunError) {
      monitor.reported(process, error);
      return;
    }
    const message = error instanceof Error ? error.message : '';
    const run = monitor.runs.find(({ number }) => message.includes(`run ${number} `));
    const isOwn = /^the task of run \d+ has failed$/.test(message);
    const isLong = run !== undefined && this.replicas.now - run.beganAt >= intervalMs;
    const isOfLongRun =
      isLong &&
      (/ is still in progress after /.test(message) ||
        (run.hangs && / did not finish within /.test(message)));
    const isOverlap =
      run !== undefined &&
      (run.hangs === true || run.wasLeading !== true) &&
      / lost leadership: /.test(message);
    if (isOwn || isOfLongRun || isOverlap || !this.replicas.isQuiet) return;
    this.replicas.violations.push(`${monitor.rules.name} without a fault: ${String(error)}`);
  }

  /** Asks for a run of a job if its leader has time. */
  async request(): Promise<void> {
    const monitor = this.random.pick(this.monitors);
    const isIdle = monitor.settled()?.endedAt !== undefined;
    if (!isIdle || !this.replicas.isQuiet) return;
    // A scheduled run may begin first.
    const call = { timeoutMs: 2 * longestMs };
    const requested = runJobNow(this.cluster.client(), monitor.rules.name, call);
    const { number } = await this.cluster.advanceUntil(requested);
    monitor.requested.add(number);
  }

  async checkStates(): Promise<number> {
    const { cluster } = this;
    let checked = 0;
    for (const monitor of this.monitors) {
      const before = monitor.settled();
      const reading = inspectJob(cluster.client(), monitor.rules.name);
      const status = await cluster.advanceUntil(reading);
      if (before === undefined || monitor.settled() !== before) continue;
      monitor.checkState(before, status);
      checked++;
    }
    return checked;
  }

  verify(): void {
    const found = [
      ...this.replicas.violations,
      ...this.monitors.flatMap((monitor) => monitor.faults()),
    ];
    assert.ok(found.length === 0, found.join('\n'));
  }
}

/**
 * Runs two jobs, one with a cron expression and one with a period, on three replicas that are
 * suspended, killed and replaced. Checks each run, report and state, see {@link JobMonitor}.
 */
export async function contendForJobs(
  ends: Ends,
  seed: number,
  { steps = 8, versions = [present] }: JobContestSize = {},
): Promise<JobCounts> {
  const cluster = await createTestCluster({ members: 1, seed, networkDelayMs: 2 });
  ends.after(() => cluster.close());
  const contest = new JobContest(cluster, seed, versions);
  let states = 0;
  for (let step = 0; step < steps; step++) {
    await cluster.advance(contest.random.below(2 * intervalMs));
    if ((await contest.replicas.happen()) === 'quiet') await contest.request();
    await cluster.advance(contest.random.below(2 * intervalMs));
    states += await contest.checkStates();
  }
  await contest.replicas.recover();
  // Now the jobs run as if nothing had happened.
  await cluster.advance(5 * intervalMs);
  states += await contest.checkStates();
  // Reports that were in flight during the last reading arrive.
  await cluster.advance(promptMs);
  contest.verify();
  const reports = contest.monitors.flatMap((monitor) => monitor.reports);
  return {
    runs: contest.monitors.flatMap(({ runs }) => runs).length,
    missed: reports.filter(({ wasStarted }) => !wasStarted).length,
    interrupted: reports.filter(({ wasStarted }) => wasStarted).length,
    states,
  };
}
