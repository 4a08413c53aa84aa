import type { CallOptions, Client } from '@lockstep/client';
import {
  checkedClient,
  checkedOptions,
  invalid,
  messageOf,
  type OptionRules,
  onStoreReplaced,
  optionRule as rule,
  warn,
} from '@lockstep/client/internal';
import { Run } from '@lockstep/locks/internal';
import { CronPlan } from './cron-plan.ts';
import { CronSchedule } from './cron-schedule.ts';
import { candidateRules, Election, type ElectionOptions, runRules } from './election.ts';
import { type JobPause, pauseJob, resumeJob } from './job-pause.ts';
import type { JobPlan, MissedRuns } from './job-plan.ts';
import { recordSuffix } from './job-record.ts';
import type { ScheduledTask } from './job-run.ts';
import { type Job, JobRuns } from './job-runs.ts';
import { type JobStatus, statusOf } from './job-status.ts';
import { ElectionKeys } from './keys.ts';
import { PeriodPlan } from './period-plan.ts';
import { type RunNowOptions, runJobNow } from './run-now.ts';
import type { StartedRun } from './run-requests.ts';
import type { RunOptions } from './running.ts';
import type { Term } from './term.ts';

interface JobOptions extends Omit<ElectionOptions<string>, 'value' | 'codec'> {
  readonly task: ScheduledTask;
  /**
   * The maximum duration of a run in milliseconds. `stop` then aborts with a DeadlineError, and the run has failed. If the task
   * does not end within another TTL, it loses the leadership, and the job continues without it. Default: no limit.
   */
  readonly maxMs?: number | undefined;
  /** How often a failed run is tried again. No other run starts meanwhile. Default 0. */
  readonly retries?: number | undefined;
  /** The time between a failure and its retry in milliseconds. Default 5,000. */
  readonly retryDelayMs?: number | undefined;
}

export interface PeriodicJobOptions extends JobOptions {
  /** The period from one start to the next, in milliseconds. */
  readonly everyMs: number;
  /**
   * What to do if several runs are due, or one became due during the last run: start one at once (`latest`, the default), or
   * report them and wait until the next one is due (`skip`).
   */
  readonly missed?: Exclude<MissedRuns, 'each'> | undefined;
}

export interface CronJobOptions extends JobOptions {
  readonly everyMs?: undefined;
  /** A cron expression, such as `0 3 * * *`. */
  readonly cron: string;
  /** The time zone of the expression, such as `Europe/Berlin`. Default: `UTC`. */
  readonly timeZone?: string | undefined;
  /**
   * The time in milliseconds after which a run is missed instead of started late. Default: 10 minutes; with `missed: 'each'`, no
   * limit.
   */
  readonly startWithinMs?: number | undefined;
  /**
   * What to do if several runs are due, because an earlier run took long, there was no leader, or the computer was suspended:
   * start only the latest of them (`latest`, the default), all of them one after the other (`each`), or none (`skip`). `skip`
   * also leaves out a run that became due during the one before. Runs that do not start are reported.
   */
  readonly missed?: MissedRuns | undefined;
}

type OnError = (error: unknown) => void;

/** A call of `run`. */
interface ActiveRun {
  readonly end: AbortController;
  /** The task, which cannot wait for its own end. */
  readonly context: Run;
  readonly running: Promise<void>;
}

const jobRules: OptionRules<JobOptions> = {
  ...candidateRules,
  task: rule.required(rule.function),
  maxMs: rule.ms,
  retries: rule.wholeFrom(0),
  retryDelayMs: rule.delayMs,
};
const periodMissed = rule.oneOf('latest', 'skip');
const periodRules: OptionRules<PeriodicJobOptions> = {
  ...jobRules,
  everyMs: rule.required(rule.finiteMs),
  missed: {
    ...periodMissed,
    must: `${periodMissed.must}; for 'each', use cron instead of everyMs`,
  },
};
const cronRules: OptionRules<CronJobOptions> = {
  ...jobRules,
  everyMs: true,
  cron: rule.required(rule.text),
  timeZone: rule.text,
  startWithinMs: rule.orText(rule.ms),
  missed: rule.oneOf('latest', 'each', 'skip'),
};
const startWithinMsDefault = 600_000;
const retryDelayMsDefault = 5_000;

/**
 * Runs a task on the leader, either at the times of a cron expression or periodically.
 *
 * With `cron`, each run is identified by its scheduled time, and started once. Of several runs that are due, only the latest
 * starts, see the option `missed`. For each run that does not start, or whose leader failed, `onError` is called with a
 * MissedRunError.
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
  constructor(client: Client, name: string, given: PeriodicJobOptions | CronJobOptions) {
    checkedClient('new PeriodicJob()', client);
    const options = checkedOptions(
      'new PeriodicJob()',
      given,
      isCronJob(given) ? cronRules : periodRules,
    );
    const {
      task,
      maxMs,
      retries = 0,
      retryDelayMs = retryDelayMsDefault,
      missed = 'latest',
    } = options;
    this.name = name;
    this.#everyMs = options.everyMs;
    this.#job = { client, name, task, maxMs, retries, retryDelayMs };
    const candidate = Object.entries(options).filter(([option]) => option in candidateRules);
    this.#election = new Election(client, name, Object.fromEntries(candidate), 'job');
    if (!isCronJob(options)) {
      const { everyMs } = options;
      this.#plan = () => new PeriodPlan(client.clock, { everyMs, missed });
      return;
    }
    if (options.everyMs !== undefined) throw invalid('cron and everyMs cannot be used together');
    const {
      cron,
      timeZone = 'UTC',
      startWithinMs = missed === 'each' ? Infinity : startWithinMsDefault,
    } = options;
    this.#job = { ...this.#job, startWithinMs };
    const times = { schedule: new CronSchedule(cron, timeZone), startWithinMs, missed };
    this.#plan = (onError) =>
      new CronPlan(client.clock, times, (ms) => onError(clockError(name, ms)));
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

  /** Pauses the job on all replicas. See {@link pauseJob}, which other programs call with the name of the job. */
  pause(call: CallOptions = {}): Promise<JobPause> {
    return pauseJob(this.#job.client, this.name, call);
  }

  /** Ends the pause. See {@link resumeJob}. */
  resume(call: CallOptions = {}): Promise<boolean> {
    return resumeJob(this.#job.client, this.name, call);
  }

  /**
   * Participates in the election, and runs the task while leading, until {@link stop} is called or the signal aborts. Resolves
   * when a running task has finished.
   * @param options `onError` is also called with errors of the task and missed runs. They do not change the schedule. By default,
   * they are emitted as process warnings with the name of the job.
   * @throws InvalidError if `run` is already active; ClosedError if the client is closed.
   */
  async run(given: Omit<RunOptions, 'restart'> = {}): Promise<void> {
    const options = checkedOptions('job.run()', given, runRules);
    const { client, name } = this.#job;
    if (this.#active !== undefined) {
      throw invalid(`run is already active for the job ${JSON.stringify(name)}`);
    }
    const { signal } = options;
    const onError = reporter(name, options.onError);
    const end = new AbortController();
    const context = new Run(client, []);
    const lead = (term: Term, stop: AbortSignal): Promise<void> =>
      context.perform(() =>
        new JobRuns(this.#job, this.#plan(onError), term, stop, onError).lead(),
      );
    const ends = signal === undefined ? [end.signal] : [end.signal, signal];
    const either = AbortSignal.any(ends);
    const campaign = async (): Promise<void> => {
      // A task may end its term.
      do await this.#election.run(lead, { ...options, signal: either, onError });
      while (!either.aborted && !client.closing.aborted);
    };
    const stopListening = onStoreReplaced(client, () => {
      this.#job.restoredAt = client.clock.wall();
    });
    const running = campaign().finally(stopListening);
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

/** Returns a function that reports an error, and never throws: a fault in a hook must not stop the job. */
function reporter(name: string, onError: OnError | undefined): OnError {
  const warnOf = (error: unknown): void => warn(withName(name, error));
  if (onError === undefined) return warnOf;
  return (error) => {
    const report = async (): Promise<void> => onError(error);
    report().catch((fault: unknown) => {
      if (fault !== error) warnOf(error);
      warnOf(fault);
    });
  };
}

/** Adds the name of the job to an error that does not contain it. */
function withName(name: string, error: unknown): unknown {
  const shown = JSON.stringify(name);
  const [kind, message] = [error instanceof Error ? error.name : 'Error', messageOf(error)];
  if (message.includes(shown)) return error;
  const named = new Error(`job ${shown}: ${message}`, { cause: error });
  named.name = kind;
  return named;
}

/** Returns the report of a last run that was scheduled for a time after that of this host. */
function clockError(name: string, aheadMs: number): Error {
  const seconds = Math.round(aheadMs / 1_000);
  return new Error(
    `the last run of ${JSON.stringify(name)} was scheduled for ${seconds} s after the time of this host, so the clock of one ` +
      `host is wrong; runs until then are skipped; to continue now, delete the key ${JSON.stringify(name + recordSuffix)}`,
  );
}

/** Beside `everyMs`, an undefined `cron` counts as omitted. */
function isCronJob(options: PeriodicJobOptions | CronJobOptions): options is CronJobOptions {
  const { cron, everyMs } = (options ?? {}) as Partial<CronJobOptions>;
  return cron !== undefined || (everyMs === undefined && Object.hasOwn(options ?? {}, 'cron'));
}
