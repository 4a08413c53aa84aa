import type { CallOptions, Client } from '@lockstep/client';
import type { ElectionCandidate } from './candidate.ts';
import { electionStateOf, readCandidates } from './candidate-queue.ts';
import { CronSchedule } from './cron-schedule.ts';
import { type JobPause, pauseIn, pauseSuffix } from './job-pause.ts';
import { type JobRecord, jobRecordIn, lastRunOf, recordSuffix } from './job-record.ts';
import { ElectionKeys } from './keys.ts';

/** The state of a job that was read at one time from the store. */
export interface JobStatus {
  readonly name: string;
  /**
   * When the next run is due. In the past if the run is late, because there is no leader or the last run still takes. Undefined
   * if the job has never run, or its leader has an earlier version and does not record the period.
   */
  readonly nextAt: Date | undefined;
  /** Undefined if the job has never run. */
  readonly lastRun: JobRunStatus | undefined;
  /** The member that runs the job; undefined if there is none. */
  readonly leader: ElectionCandidate | undefined;
  /** The scheduled time of the last run that was missed or interrupted, if there was one. */
  readonly lastMissedAt?: Date;
  /** Present while the job is paused. */
  readonly pause?: JobPause;
}

export interface JobRunStatus {
  /** Counts the runs of all members, from 1. */
  readonly number: number;
  /** The time at which the run was due. With a period, and for a requested run: the start. */
  readonly scheduledAt: Date;
  /** By the wall clock of the leader, as `endedAt`. */
  readonly startedAt: Date;
  /** True if the run was started by `runNow`. */
  readonly isRequested: boolean;
  /** Undefined while the run is in progress, and if the end is unknown. */
  readonly endedAt: Date | undefined;
  /**
   * `unknown` if the end was not recorded: the run was interrupted, the store did not respond at its end, or the leader has an
   * earlier version.
   */
  readonly state: 'running' | 'succeeded' | 'failed' | 'unknown';
  /** The message of the error with which the task failed. */
  readonly error: string | undefined;
  /** Present from the first retry on: 2, 3, and so on. */
  readonly attempt?: number;
  /** Present while the failed run waits for a retry. */
  readonly retryAt?: Date;
}

/**
 * Returns the next time, the last run and the leader of the {@link PeriodicJob} with this name. Of a job that does not exist,
 * these are undefined. @throws InvalidError if the name is invalid; any error of a read.
 */
export function inspectJob(
  client: Client,
  name: string,
  call: CallOptions = {},
): Promise<JobStatus> {
  return statusOf(client, new ElectionKeys(name, 'job'), {}, call);
}

/** @param known the schedule, if the record does not have it. */
export async function statusOf(
  client: Client,
  keys: ElectionKeys,
  known: Pick<JobRecord, 'everyMs'>,
  call: CallOptions,
): Promise<JobStatus> {
  const { name } = keys;
  const queue = await readCandidates(client, keys, call, [name + recordSuffix, name + pauseSuffix]);
  const [kv, pause] = queue.also;
  const record = jobRecordIn(kv);
  const { leader } = electionStateOf(queue);
  const nextAt = new Date(
    nextIn({ ...record, everyMs: record.everyMs ?? known.everyMs }) ?? Number.NaN,
  );
  return {
    name,
    nextAt: Number.isNaN(nextAt.getTime()) ? undefined : nextAt,
    lastRun: runStatusOf(record, leader),
    leader,
    ...(record.lastMissedAt === undefined ? {} : { lastMissedAt: new Date(record.lastMissedAt) }),
    ...(pause === undefined ? {} : { pause: pauseIn(pause, queue) }),
  };
}

function nextIn({
  number,
  startedAt,
  schedule,
  scheduledAt,
  everyMs,
  skipped = 0,
}: JobRecord): number | undefined {
  if (schedule === undefined || scheduledAt === undefined) {
    return number === 0 || everyMs === undefined ? undefined : startedAt + (skipped + 1) * everyMs;
  }
  return CronSchedule.from(schedule)?.next(scheduledAt);
}

function runStatusOf(
  record: JobRecord,
  leader: ElectionCandidate | undefined,
): JobRunStatus | undefined {
  const lastRun = lastRunOf(record);
  if (lastRun === undefined) return undefined;
  const { scheduledAt, startedAt, isRequested = false, endedAt, error, attempt, retryAt } = lastRun;
  const isRunning = record.runningUnder !== undefined && record.runningUnder === leader?.token;
  const result = error === undefined ? 'succeeded' : 'failed';
  return {
    number: record.number,
    scheduledAt: new Date(scheduledAt),
    startedAt: new Date(startedAt),
    isRequested,
    endedAt: endedAt === undefined ? undefined : new Date(endedAt),
    state: isRunning ? 'running' : endedAt === undefined ? 'unknown' : result,
    error,
    ...(attempt === undefined ? {} : { attempt }),
    ...(retryAt === undefined ? {} : { retryAt: new Date(retryAt) }),
  };
}
