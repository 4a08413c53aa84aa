import type { KeyValue } from '@lockstep/client';
import { objectIn } from '@lockstep/locks/internal';

/**
 * The record `<name>.last-run` of a job. Leaders of other versions may write it without the fields that they do not know, so
 * each optional field can be missing.
 */
export interface JobRecord {
  /** The number of runs. */
  readonly number: number;
  /** The start of the last run, by the wall clock of its leader. With a period: of the last scheduled run. */
  readonly startedAt: number;
  /** The start of the run before the last one. */
  readonly lastStartedAt?: number | undefined;
  /** The cron expression and its time zone, separated by a space. */
  readonly schedule?: string | undefined;
  /** With a cron expression: all runs scheduled until this time have been started or missed. */
  readonly scheduledAt?: number | undefined;
  /** The period, if there is no cron expression. */
  readonly everyMs?: number | undefined;
  /** With a period: the number of runs that were left out since `startedAt`. */
  readonly skipped?: number | undefined;
  /** The fencing token of the leader that started the last run, until the run has finished. */
  readonly runningUnder?: number | undefined;
  /** The scheduled times of missed runs that have not been reported yet. */
  readonly missed?: readonly number[] | undefined;
  /** The scheduled time of the last run that was reported as missed or interrupted. */
  readonly lastMissedAt?: number | undefined;
  /** True from when a leader has seen the pause of the job, or it is resumed, until the times of the pause are recorded as missed. */
  readonly isPaused?: boolean | undefined;
  /** The end of that pause, by the wall clock of the process that has resumed the job. */
  readonly resumedAt?: number | undefined;
  readonly lastRun?: LastRun | undefined;
}

export interface LastRun {
  /** With a period, and for a requested run: the start. */
  readonly scheduledAt: number;
  readonly startedAt: number;
  readonly isRequested?: boolean | undefined;
  readonly endedAt?: number | undefined;
  /** The message of the error, if the task failed. */
  readonly error?: string | undefined;
  /** Counts the calls of the task from 1. Undefined for the first. */
  readonly attempt?: number | undefined;
  /** When a failed run is tried again. */
  readonly retryAt?: number | undefined;
}

/** The name of a job with this suffix is the key of its record. */
export const recordSuffix = '.last-run';

/** Returns the valid fields of a record. Without a valid record, the number is 0. */
export function jobRecordIn(kv: KeyValue | undefined): JobRecord {
  const fields = kv === undefined ? {} : objectIn(kv);
  const { schedule, missed } = fields;
  const [number, startedAt, scheduledAt, everyMs] = [
    numberIn(fields.number),
    numberIn(fields.startedAt),
    numberIn(fields.scheduledAt),
    numberIn(fields.everyMs),
  ];
  const hasRuns = number !== undefined && startedAt !== undefined;
  const isCron = typeof schedule === 'string' && scheduledAt !== undefined;
  return {
    number: hasRuns ? number : 0,
    startedAt: hasRuns ? startedAt : 0,
    lastStartedAt: numberIn(fields.lastStartedAt),
    schedule: isCron ? schedule : undefined,
    scheduledAt: isCron ? scheduledAt : undefined,
    everyMs: everyMs !== undefined && everyMs > 0 ? everyMs : undefined,
    skipped: numberIn(fields.skipped),
    lastMissedAt: numberIn(fields.lastMissedAt),
    isPaused: fields.isPaused === true ? true : undefined,
    resumedAt: numberIn(fields.resumedAt),
    runningUnder: numberIn(fields.runningUnder),
    missed: Array.isArray(missed) ? missed.filter((one) => numberIn(one) !== undefined) : undefined,
    lastRun: lastRunFrom(fields.lastRun),
  };
}

function lastRunFrom(value: unknown): LastRun | undefined {
  if (typeof value !== 'object' || value === null) return undefined;
  const fields: Readonly<Record<string, unknown>> = { ...value };
  const [scheduledAt, startedAt] = [numberIn(fields.scheduledAt), numberIn(fields.startedAt)];
  if (scheduledAt === undefined || startedAt === undefined) return undefined;
  return {
    scheduledAt,
    startedAt,
    isRequested: fields.isRequested === true ? true : undefined,
    endedAt: numberIn(fields.endedAt),
    error: typeof fields.error === 'string' ? fields.error : undefined,
    attempt: numberIn(fields.attempt),
    retryAt: numberIn(fields.retryAt),
  };
}

/** Returns what is known of the last run; undefined if there was none. */
export function lastRunOf(record: JobRecord): LastRun | undefined {
  const { number, startedAt, scheduledAt = startedAt, lastRun } = record;
  if (number === 0) return undefined;
  // Runs that were missed later have set a later `scheduledAt`.
  return lastRun ?? { startedAt, scheduledAt: Math.min(scheduledAt, startedAt) };
}

/** The latest time that a Date can have. */
const timeMax = 8.64e15;

/** Returns a number that can be a time as it is, and undefined for everything else. */
function numberIn(value: unknown): number | undefined {
  return typeof value === 'number' && Math.abs(value) <= timeMax ? value : undefined;
}
