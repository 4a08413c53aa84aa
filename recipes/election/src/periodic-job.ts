import {
  type CallOptions,
  type Client,
  checkedClient,
  checkOptionNames,
  invalid,
} from '@lockstep/client';
import { Run, warn } from '@lockstep/locks/queueing';
import { CronPlan, type MissedRuns } from './cron-plan.ts';
import { CronSchedule } from './cron-schedule.ts';
import { candidateOptionNames, Election, type ElectionOptions } from './election.ts';
import type { JobPlan } from './job-plan.ts';
import type { CronTask, JobTask } from './job-run.ts';
import { type Job, JobRuns } from './job-runs.ts';
import { type JobStatus, recordSuffix, statusOf } from './job-status.ts';
import { ElectionKeys } from './keys.ts';
import { PeriodPlan } from './period-plan.ts';
import { type RunNowOptions, runJobNow } from './run-now.ts';
import type { StartedRun } from './run-requests.ts';
import type { RunOptions } from './running.ts';
import type { Term } from './term.ts';

export interface PeriodicJobOptions extends Omit<ElectionOptions<string>, 'value' | 'codec'> {
  /** The period from one start to the next, in milliseconds. */
  readonly everyMs: number;
  /**
   * What to do if a run could not start in time, because there was no leader or the last run took long: start it at once
   * (`latest`, the default), or wait until the next one is due (`skip`).
   */
  readonly missed?: Exclude<MissedRuns, 'each'> | undefined;
  readonly task: JobTask;
}

export interface CronJobOptions extends Omit<ElectionOptions<string>, 'value' | 'codec'> {
  readonly everyMs?: undefined;
  /** A cron expression, such as `0 3 * * *`. */
  readonly cron: string;
  /** The time zone of the expression, such as `Europe/Berlin`. Default: `UTC`. */
  readonly timeZone?: string | undefined;
  /** The time in milliseconds after which a run is missed instead of started late. Default: 10 minutes. */
  readonly startWithinMs?: number | undefined;
  /**
   * What to do with runs that could not start at their time, because an earlier run took long, there was no leader, or the
   * computer was suspended: start only the latest of them (`latest`, the default), all of them one after the other (`each`),
   * or none (`skip`).
   */
  readonly missed?: MissedRuns | undefined;
  readonly task: CronTask;
}

type OnError = (error: unknown) => void;

/** A call of `run`. */
interface ActiveRun {
  readonly end: AbortController;
  /** The task, which cannot wait for its own end. */
  readonly context: Run;
  readonly running: Promise<void>;
}

const periodOptionNames = {
  ...candidateOptionNames,
  everyMs: true,
  missed: true,
  task: true,
} as const;
const cronOptionNames = {
  ...periodOptionNames,
  cron: true,
  timeZone: true,
  startWithinMs: true,
} as const;
const startWithinMsDefault = 600_000;

/**
 * Runs a task on the leader, either at the times of a cron expression or periodically.
 *
 * With `cron`, each run is identified by its scheduled time, and started once. Of several runs that are due, only the latest
 * starts, see the option `missed`. If no leader could start a run in time, or its leader failed, the run is not repeated, and
 * `onError` is called with a MissedRunError.
 *
 * With `everyMs`, the task runs at most once per period. The start is recorded in the store before the task runs, so
 * that a new leader continues the schedule. An interrupted run is reported in the same way, and not repeated: the next run is
 * due one period after its start. If runs were missed because there was no leader, the next leader runs the task once,
 * immediately. A task that takes longer than a period delays the next run.
 *
 * Within a term, the monotonic clock is used. If the wall clocks of two leaders differ, the first run of the new leader is early
 * or late by the difference, but at most one period after the start of its term.
 */
export class PeriodicJob {
  readonly name: string;
  readonly #election: Election;
  readonly #job: Job;
  readonly #everyMs: number | undefined;
  /** Begins the schedule in a new term. */
  readonly #plan: (onError: OnError) => JobPlan;
  #active: ActiveRun | undefined;

  /** @throws InvalidError if the name or an option is invalid. */
  constructor(client: Client, name: string, options: PeriodicJobOptions | CronJobOptions) {
    checkedClient('new PeriodicJob()', client);
    this.name = name;
    this.#everyMs = options.everyMs;
    const key = name + recordSuffix;
    const optionNames = isCronJob(options) ? cronOptionNames : periodOptionNames;
    checkOptionNames('new PeriodicJob()', options, optionNames);
    if (isCronJob(options)) {
      const { everyMs, cron, timeZone = 'UTC', task, ...rest } = options;
      const { startWithinMs = startWithinMsDefault, missed = 'latest', ...candidate } = rest;
      if (everyMs !== undefined) throw invalid('cron and everyMs cannot be used together');
      checkMs('startWithinMs', startWithinMs);
      checkMissed(missed, ['latest', 'each', 'skip']);
      checkTask(task);
      const schedule = new CronSchedule(cron, timeZone);
      this.#election = new Election(client, name, candidate, 'job');
      this.#job = { client, name, key, task };
      const times = { schedule, startWithinMs, missed };
      this.#plan = (onError) =>
        new CronPlan(client.clock, times, (ms) => onError(clockError(this.#job, ms)));
    } else {
      const { everyMs, missed = 'latest', task, ...candidate } = options;
      checkMs('everyMs', everyMs);
      checkMissed(missed, ['latest', 'skip']);
      checkTask(task);
      this.#election = new Election(client, name, candidate, 'job');
      this.#job = { client, name, key, task };
      this.#plan = () => new PeriodPlan(client.clock, { everyMs, missed });
    }
  }

  /** The election among the members, for `leader()`, `observe()` and `candidates()`. */
  get election(): Election {
    return this.#election;
  }

  /**
   * Returns the next time, the last run and the leader, also if this process does not run the job. Other programs get them from
   * {@link inspectJob}. @throws any error of a read.
   */
  status(call: CallOptions = {}): Promise<JobStatus> {
    const { client, name } = this.#job;
    return statusOf(client, new ElectionKeys(name, 'job'), { everyMs: this.#everyMs }, call);
  }

  /**
   * Asks the leader for one run, also if this process does not run the job. Resolves when the run has started; {@link status}
   * returns how it ended. See {@link runJobNow}, which other programs call with the name of the job.
   */
  runNow(options: RunNowOptions = {}): Promise<StartedRun> {
    const { client, name } = this.#job;
    return runJobNow(client, name, options);
  }

  /**
   * Participates in the election, and runs the task while leading, until {@link stop} is called or the signal aborts. Resolves
   * when a running task has finished.
   * @param options `onError` is also called with errors of the task and missed runs. They do not change the schedule. By default,
   * they are emitted as process warnings with the name of the job.
   * @throws InvalidError if `run` is already active; ClosedError if the client is closed.
   */
  async run(options: Omit<RunOptions, 'restart'> = {}): Promise<void> {
    const { client, name } = this.#job;
    if (this.#active !== undefined) {
      throw invalid(`run is already active for the job ${JSON.stringify(name)}`);
    }
    const { signal, onError = (error: unknown) => warn(withName(name, error)) } = options;
    const end = new AbortController();
    const context = new Run(client, []);
    const lead = (term: Term, stop: AbortSignal): Promise<void> =>
      context.perform(() =>
        new JobRuns(this.#job, this.#plan(onError), term, stop, onError).lead(),
      );
    const ends = signal === undefined ? [end.signal] : [end.signal, signal];
    const running = this.#election.run(lead, {
      ...options,
      signal: AbortSignal.any(ends),
      onError,
    });
    this.#active = { end, context, running };
    try {
      await running;
    } finally {
      this.#active = undefined;
    }
  }

  /**
   * Ends {@link run}. Its `stop` signal aborts, and a running task may finish. Resolves when this process has given up the
   * leadership; at once if the task itself calls it, or if `run` is not active. Does not end the job on other members.
   */
  async stop(): Promise<void> {
    if (this.#active === undefined) return;
    const { end, context, running } = this.#active;
    end.abort();
    // The caller of `run` gets its error.
    if (!context.isCaller()) await running.catch(() => {});
  }
}

/** Adds the name of the job to an error that does not contain it. */
function withName(name: string, error: unknown): unknown {
  const shown = JSON.stringify(name);
  const { name: kind, message } = error instanceof Error ? error : new Error(String(error));
  if (message.includes(shown)) return error;
  const named = new Error(`job ${shown}: ${message}`, { cause: error });
  named.name = kind;
  return named;
}

/** Returns the report of a last run that was scheduled for a time after that of this host. */
function clockError({ name, key }: Job, aheadMs: number): Error {
  const seconds = Math.round(aheadMs / 1_000);
  return new Error(
    `the last run of ${JSON.stringify(name)} was scheduled for ${seconds} s after the time of this host, so the clock of one ` +
      `host is wrong; runs until then are skipped; to continue now, delete the key ${JSON.stringify(key)}`,
  );
}

function checkMs(option: string, ms: number): void {
  if (ms > 0 && ms < Number.POSITIVE_INFINITY) return;
  throw invalid(`${option} is ${ms}; it must be greater than 0 and finite`);
}

function checkMissed(missed: MissedRuns, allowed: readonly MissedRuns[]): void {
  if (allowed.includes(missed)) return;
  const names = allowed.map((each) => `'${each}'`).join(', ');
  const hint = missed === 'each' ? "; for 'each', use cron instead of everyMs" : '';
  throw invalid(`missed is ${JSON.stringify(missed)}; it must be one of ${names}${hint}`);
}

function checkTask(task: unknown): void {
  if (typeof task !== 'function') throw invalid('the option task must be a function');
}

/** Beside `everyMs`, an undefined `cron` counts as omitted. */
function isCronJob(options: PeriodicJobOptions | CronJobOptions): options is CronJobOptions {
  return 'cron' in options && (options.cron !== undefined || options.everyMs === undefined);
}
