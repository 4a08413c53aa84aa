import type { CallOptions, Client } from '@lockstep/client';
import {
  checkedClient,
  checkedOptions,
  invalid,
  LinkedController,
  type OptionRules,
  onStoreReplaced,
  processName,
  optionRule as rule,
  warn,
  whyMisleading,
} from '@lockstep/client/internal';
import { Run } from '@lockstep/locks/internal';
import { candidateRules, Election, type ElectionOptions, runRules } from '../election.ts';
import { ElectionKeys } from '../keys.ts';
import type { RunOptions } from '../running.ts';
import type { Term } from '../term.ts';
import { CronPlan } from './cron-plan.ts';
import { CronSchedule } from './cron-schedule.ts';
import { type JobPause, pauseJob, resumeJob } from './job-pause.ts';
import type { MissedRuns } from './job-plan.ts';
import { JobReports } from './job-reports.ts';
import type { ContextTask } from './job-run.ts';
import { type Job, type JobMemory, JobRuns } from './job-runs.ts';
import { type JobStatus, periodicStatusOf } from './job-status.ts';
import { PeriodPlan } from './period-plan.ts';
import { type RunNowOptions, runJobNow } from './run-now.ts';
import type { StartedRun } from './run-requests.ts';

interface JobOptions extends Omit<ElectionOptions<string>, 'value' | 'codec'> {
  readonly task: ContextTask;
  /**
   * The maximum duration of a run in milliseconds. `signal` then aborts with a DeadlineError, and the run has failed. If the task
   * does not end within another TTL, it loses the leadership, and the job continues without it. Default: no limit.
   *
   * A task that returns too late has failed too. It is retried only if `maxMs` had aborted its
   * signal. Synchronous work delays that abort, and cannot be stopped, but loses the job at the
   * same time.
   */
  readonly maxMs?: number | undefined;
  /**
   * How often a run that has failed or was interrupted is tried again. After a crash, work that was
   * done may thus repeat. No other run starts meanwhile. Default 0: no run starts twice.
   *
   * - An attempt that a clean stop ends, as in a deploy, uses up no retry. That holds ten times in a
   *   run, and until the next scheduled time. `attempt` counts such attempts too.
   * - If the leader changes, the new leader runs the remaining retries.
   * - An attempt that succeeds after it has lost the leadership still ends the retries. A retry
   *   that has already started continues, but its result does not count.
   * - A retry that is more than `startWithinMs` late does not start. After a crash, that time
   *   counts from when the next leader finds the run.
   * - A pending retry waits for the end of a pause.
   */
  readonly retries?: number | undefined;
  /** The time before a retry in milliseconds. Default 5,000. */
  readonly retryDelayMs?: number | undefined;
}

export interface PeriodicJobOptions extends JobOptions {
  /**
   * The period from one start to the next, in milliseconds.
   *
   * The first run starts at once.
   */
  readonly everyMs: number;
  /**
   * What to do if several runs are due, or one became due during the last run: start one at once (`latest`, the default), or
   * report them and wait until the next one is due (`skip`).
   */
  readonly missed?: Exclude<MissedRuns, 'each'> | undefined;
}

export interface CronJobOptions extends JobOptions {
  readonly everyMs?: undefined;
  /**
   * A cron expression, such as `0 3 * * *`.
   *
   * When summer time begins or ends, an hourly job runs once in every hour that really passes.
   *
   * After a change of the expression, the old schedule applies until a process with the new
   * schedule leads. A run that is due at that moment starts if both schedules contain its time.
   * Otherwise it is missed. A switch to or from `everyMs` drops such a run without a result.
   */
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
   *
   * If the run before was interrupted, `skip` does start a single late run.
   */
  readonly missed?: MissedRuns | undefined;
}

/** A call of `run`. */
interface ActiveRun {
  readonly end: LinkedController;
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
  everyMs: rule.required({
    ...rule.finiteMs,
    must: `${rule.finiteMs.must}; for fixed times, use cron and timeZone instead`,
  }),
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

/** The jobs of each client whose `run` is active. */
const activeJobs = new WeakMap<Client, Set<PeriodicJob>>();

/**
 * Runs a task on the leader, either at the times of a cron expression or periodically.
 *
 * The start is recorded in the store before the task runs, so that a new leader continues the
 * schedule. For each run that does not start, or is interrupted without a retry left, `onError` is
 * called with a MissedRunError.
 *
 * While a task runs, a thread renews the lease too, so that the task keeps the job although it blocks
 * the event loop, or ignores its signal in an outage. The other jobs of a blocked process go to other
 * processes after the TTL. `keepAlive: 'loop'` starts no thread.
 *
 * With `cron`, each run is identified by its scheduled time. Of several runs that are due, only the
 * latest starts, see the option `missed`.
 *
 * With `everyMs`, at most one run starts per period. After a time without a leader, the next leader
 * runs the task once, immediately. A task that takes longer than a period delays the next run.
 *
 * Within a term, the monotonic clock is used. If the wall clocks of two leaders differ, the first run of the new leader is early
 * or late by the difference, but at most one period after the start of its term.
 */
export class PeriodicJob {
  readonly name: string;
  readonly #election: Election;
  readonly #job: Job;
  readonly #everyMs: number | undefined;
  readonly #memory: JobMemory = {
    call: { kind: 'none' },
    restoredAt: undefined,
    reportedAt: undefined,
  };
  #active: ActiveRun | undefined;

  /** @throws InvalidError if the name or an option is invalid. */
  constructor(client: Client, name: string, given: PeriodicJobOptions | CronJobOptions) {
    checkedClient('new PeriodicJob()', client);
    const options = checkedOptions(
      'new PeriodicJob()',
      given,
      isCronJob(given) ? cronRules : periodRules,
    );
    const { task, maxMs, retries = 0, retryDelayMs = retryDelayMsDefault } = options;
    this.name = name;
    this.#everyMs = options.everyMs;
    const candidate = Object.entries(options).filter(([option]) => option in candidateRules);
    this.#election = new Election(client, name, Object.fromEntries(candidate), 'job');
    const host = options.identity || processName();
    const rules = { ...timesOf(name, options), retries, retryDelayMs, host };
    this.#job = { client, name, task, maxMs, rules };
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
    return periodicStatusOf(client, new ElectionKeys(name, 'job'), this.#everyMs, call);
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
   * @throws InvalidError if `run` is already active; ClosedError if the client is closed; DeniedError if a permission is
   * missing from the start, or for 30 seconds.
   */
  async run(given: Omit<RunOptions, 'restart'> = {}): Promise<void> {
    const options = checkedOptions('job.run()', given, runRules);
    const { client, name } = this.#job;
    if (this.#active !== undefined) {
      throw invalid(`run is already active for the job ${JSON.stringify(name)}`);
    }
    const reports = new JobReports(name, options.onError);
    const end = new LinkedController(options.signal);
    const { signal } = end;
    const context = new Run(client, []);
    const replica = { job: this.#job, memory: this.#memory, reports, ended: signal };
    const lead = (term: Term, stop: AbortSignal): Promise<void> =>
      context.perform(() => new JobRuns(replica, term, stop).lead());
    const campaign = async (): Promise<void> => {
      const onError = (error: unknown): void => reports.error(error);
      // A task may end its term.
      do await this.#election.run(lead, { ...options, signal, onError });
      while (!signal.aborted && !client.closing.aborted);
    };
    const stopListening = onStoreReplaced(client, () => {
      this.#memory.restoredAt = client.clock.wall();
    });
    const siblings = activeJobs.get(client) ?? new Set();
    this.#warnOfTwin(siblings);
    activeJobs.set(client, siblings.add(this));
    const running = campaign().finally(stopListening);
    this.#active = { end, context, running };
    try {
      await running;
    } finally {
      this.#active = undefined;
      siblings.delete(this);
      end.abort();
    }
  }

  #warnOfTwin(siblings: ReadonlySet<PeriodicJob>): void {
    const isTwin = (job: PeriodicJob): boolean =>
      job.name === this.name && job.#active?.end.signal.aborted === false;
    if (![...siblings].some(isTwin)) return;
    warn(
      `this client already runs a job ${JSON.stringify(this.name)}, so the new task waits behind the ` +
        'old one; before a hot reload, call stop() of the old job',
    );
  }

  /**
   * Ends {@link run}. The `signal` of a running task aborts, and the task may finish. Resolves when this process has given up the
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

/** @throws InvalidError if the schedule is invalid. */
function timesOf(
  name: string,
  options: PeriodicJobOptions | CronJobOptions,
): Pick<Job['rules'], 'plan' | 'startWithinMs'> {
  const { missed = 'latest' } = options;
  if (!isCronJob(options))
    return { plan: new PeriodPlan({ everyMs: options.everyMs, missed }), startWithinMs: Infinity };
  if (options.everyMs !== undefined) throw invalid('cron and everyMs cannot be used together');
  const {
    cron,
    timeZone = 'UTC',
    startWithinMs = missed === 'each' ? Infinity : startWithinMsDefault,
  } = options;
  const schedule = new CronSchedule(cron, timeZone);
  for (const warning of [schedule.crontabWarning(), whyMisleading(timeZone)])
    if (warning !== undefined) warn(`job ${JSON.stringify(name)}: ${warning}`);
  return { plan: new CronPlan({ schedule, startWithinMs, missed }), startWithinMs };
}

/** Beside `everyMs`, an undefined `cron` counts as omitted. */
function isCronJob(options: PeriodicJobOptions | CronJobOptions): options is CronJobOptions {
  const { cron, everyMs } = (options ?? {}) as Partial<CronJobOptions>;
  return cron !== undefined || (everyMs === undefined && Object.hasOwn(options ?? {}, 'cron'));
}
