/** The states of a job. `job-record-format.ts` has their stored form. */
import { isRun, type Result, withResult } from './job-results.ts';

/**
 * A job's persistent state. Times are in Unix milliseconds, by the wall clock of the process that
 * wrote them.
 */
export interface JobRecord {
  readonly progress: Progress;
  readonly phase: Phase;
  readonly pause: PauseProgress;
  /** The scheduled times of missed runs that `onError` has not received yet. */
  readonly unreported: readonly number[];
  /** The scheduled time of the last run that was reported as missed or interrupted. */
  readonly lastMissedAt: number | undefined;
  /** The most recent run results, in the order in which they were recorded. */
  readonly results: readonly Result[];
  /** The cluster to which the record was written. A restored cluster has another id. */
  readonly clusterId: string | undefined;
}

/** The job's position in its schedule. */
export type Progress = { readonly kind: 'none' } | CronProgress | PeriodProgress;

export interface CronProgress {
  readonly kind: 'cron';
  /** The cron expression and its time zone, separated by a space. */
  readonly schedule: string;
  /** All runs scheduled until this time have been started or missed. */
  readonly until: number;
}

export interface PeriodProgress {
  readonly kind: 'period';
  readonly everyMs: number;
  /** The start of the last scheduled run. */
  readonly startedAt: number;
  /** The number of runs skipped since `startedAt`. */
  readonly skipped: number;
}

/**
 * Tracks a pause until every run that it skipped has a result. `open` means still paused, and
 * `over` means resumed.
 */
export type PauseProgress =
  | { readonly kind: 'none' }
  | { readonly kind: 'open'; readonly since: number }
  | { readonly kind: 'over'; readonly since: number; readonly at: number };

/**
 * The last run's state. `untracked` means that its leader ran version 0.1, which doesn't record
 * when runs end.
 */
export type Phase =
  | { readonly kind: 'new' }
  | RunningPhase
  | RetryingPhase
  | StoppedPhase
  | { readonly kind: 'ended'; readonly run: Attempt; readonly end: AttemptEnd }
  | { readonly kind: 'untracked'; readonly run: Attempt };

export interface RunningPhase {
  readonly kind: 'running';
  readonly run: Attempt;
  /** The fencing token of the leader that has started the attempt. */
  readonly token: number;
  readonly hasRetry: boolean;
}

export interface RetryingPhase {
  readonly kind: 'retrying';
  readonly run: Attempt;
  readonly end: AttemptEnd;
  readonly retryAt: number;
}

/**
 * A graceful shutdown ended the run. Its process may exit immediately, so the next leader reports
 * it.
 */
export interface StoppedPhase {
  readonly kind: 'stopped';
  readonly run: Attempt;
  readonly token: number;
}

/** One call of the task. */
export interface Attempt {
  /** Counts the runs from 1. The attempts of a run have the same number. */
  readonly number: number;
  readonly attempt: number;
  /** The number of attempts ended by a graceful shutdown that didn't use up a retry. */
  readonly stops: number;
  /** For interval jobs and requested runs, this is when the first attempt started. */
  readonly scheduledAt: number;
  readonly startedAt: number;
  /** When the previous run started. */
  readonly lastStartedAt: number | undefined;
  readonly isRequested: boolean;
  readonly host: string | undefined;
}

export type AttemptEnd =
  | { readonly state: 'succeeded'; readonly endedAt: number; readonly wasStopped: boolean }
  | {
      readonly state: 'failed';
      readonly endedAt: number;
      readonly error: string;
      readonly cause: string | undefined;
    }
  | { readonly state: 'interrupted'; readonly wasStopped?: true | undefined };

export const interrupted: AttemptEnd = { state: 'interrupted' };
export const stoppedCleanly: AttemptEnd = { state: 'interrupted', wasStopped: true };

export function lastAttemptOf({ phase }: JobRecord): Attempt | undefined {
  return phase.kind === 'new' ? undefined : phase.run;
}

/** Returns whether the last run is known to have lasted beyond this time. */
export function wasBusyAt({ phase }: JobRecord, ms: number): boolean {
  return phase.kind === 'ended' && phase.end.state !== 'interrupted' && ms < phase.end.endedAt;
}

/** Returns the first attempt of the next run. */
export function nextRunOf(
  record: JobRecord,
  start: Pick<Attempt, 'scheduledAt' | 'startedAt' | 'isRequested' | 'host'>,
): Attempt {
  const last = lastAttemptOf(record);
  const number = (last?.number ?? 0) + 1;
  return { ...start, number, attempt: 1, stops: 0, lastStartedAt: last?.startedAt };
}

export function resultOf(
  { lastStartedAt: _, stops: __, ...run }: Attempt,
  end: AttemptEnd,
): Result {
  return { ...run, ...end };
}

/** Ends a run, with no further retries. */
export function withEnd(record: JobRecord, run: Attempt, end: AttemptEnd): JobRecord {
  return {
    ...record,
    phase: { kind: 'ended', run, end },
    lastMissedAt:
      end.state === 'interrupted'
        ? Math.max(run.scheduledAt, record.lastMissedAt ?? 0)
        : record.lastMissedAt,
    results: withResult(record.results, resultOf(run, end)),
  };
}

/**
 * Sets `hasOverlapped` on a run's result if a later attempt or run started before this attempt
 * ended. Returns undefined if none did.
 */
export function withOverlap(
  record: JobRecord,
  run: Attempt,
  endedAt: number,
): JobRecord | undefined {
  const runs = record.results.filter(isRun);
  const overlaps = [...runs, lastAttemptOf(record) ?? run].some(
    ({ number, attempt, startedAt }) =>
      (number - run.number || attempt - run.attempt) > 0 && startedAt < endedAt,
  );
  // Flag this run's result or, if it has already dropped out of the results, the oldest later one.
  const marked = runs.find(({ number }) => number >= run.number);
  if (!overlaps || marked === undefined) return undefined;
  const results = record.results.map((one) =>
    one === marked ? { ...marked, hasOverlapped: true as const } : one,
  );
  return { ...record, results };
}

/**
 * Ends an attempt and schedules a retry. Until the run ends, its result is its last failure, if it
 * has one.
 */
export function withRetry(
  record: JobRecord,
  run: Attempt,
  end: AttemptEnd,
  retryAt: number,
): JobRecord {
  const { results } = record;
  const updatesResult =
    end.state === 'failed' || !results.some((one) => isRun(one) && one.number === run.number);
  return {
    ...record,
    phase: { kind: 'retrying', run, end, retryAt },
    results: updatesResult ? withResult(results, resultOf(run, end)) : results,
  };
}
