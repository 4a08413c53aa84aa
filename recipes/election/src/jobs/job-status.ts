import { type CallOptions, type Client, DeniedError } from '@lockstep/client';
import { checkedCall, checkedClient } from '@lockstep/client/internal';
import type { ElectionCandidate } from '../candidate.ts';
import { electionStateOf, readCandidates } from '../candidate-queue.ts';
import { ElectionKeys } from '../keys.ts';
import { CronSchedule, splitSchedule } from './cron-schedule.ts';
import { readCommand } from './crontab-runs.ts';
import { nextIntervalAt } from './interval-scheduler.ts';
import { type JobPause, pauseIn, pauseSuffix } from './job-pause.ts';
import {
  interrupted,
  type JobRecord,
  lastAttemptOf,
  type Phase,
  type Progress,
  withEnd,
} from './job-record.ts';
import { numberIn, readFullJobRecord, recordSuffix } from './job-record-format.ts';
import { isRun, type JobResult, type Result, withDates } from './job-results.ts';
import { claimHolderOf } from './running-task-claims.ts';

/**
 * `command` means that cron or another scheduler starts the job with `lockstep lock --once-within`.
 */
export type JobSchedule =
  | { readonly kind: 'cron'; readonly cron: string; readonly timeZone: string }
  | { readonly kind: 'period'; readonly everyMs: number }
  | { readonly kind: 'command' };

/** A job's state at the time it was read from the store. */
export interface JobStatus {
  readonly name: string;
  /**
   * When the next run is due. This is in the past if the run is late because there is no leader or
   * the previous run is still in progress. Undefined if the job has never run, or if its leader is
   * an older version that does not record the interval.
   */
  readonly nextAt: Date | undefined;
  /** Undefined if the job has never run. */
  readonly lastRun: JobRunStatus | undefined;
  /** The replica that runs the job, or undefined if there is none. */
  readonly leader: ElectionCandidate | undefined;
  /**
   * Present while a former leader is still running its task, which keeps other runs from starting:
   * that process's identity, or its hostname and process ID.
   */
  readonly blockedBy?: string;
  /** The scheduled time of the last missed or interrupted run, if any. */
  readonly lastMissedAt?: Date;
  /** Present while the job is paused. */
  readonly pause?: JobPause;
  /** Present once a leader has recorded it. */
  readonly schedule?: JobSchedule;
  /**
   * The last 20 results, newest first, if there are any. A run has no result while it can still be
   * retried.
   */
  readonly history?: readonly JobResult[];
  /** The last failed attempt, interrupted run or missed run. Present until a run succeeds. */
  readonly setback?: JobResult;
}

export interface JobRunStatus {
  /** The run number, counting from 1 across all replicas. */
  readonly number: number;
  /** The time the run was due. With `everyMs` or `runNow`, this is when it started. */
  readonly scheduledAt: Date;
  /** According to the leader's wall clock, as is `endedAt`. */
  readonly startedAt: Date;
  /** True if the run was started by `runNow`. */
  readonly isRequested: boolean;
  /** Undefined while the run is in progress, or if its end was not recorded. */
  readonly endedAt: Date | undefined;
  /**
   * `unknown` if no result was recorded, because the run was interrupted, the store was unavailable
   * when it finished, or the leader is an older version.
   */
  readonly state: 'running' | 'succeeded' | 'failed' | 'unknown';
  /** The message of the error that the task threw. */
  readonly error: string | undefined;
  /** Present if the state is `unknown` and the task ended because its process was stopped. */
  readonly wasStopped?: true;
  /** The attempt number (2, 3, and so on). Present only for retries. */
  readonly attempt?: number;
  /** Present while the run is waiting to be retried. */
  readonly retryAt?: Date;
  /** The process's identity, or its hostname and process ID. Present since version 1.2. */
  readonly host?: string;
}

/**
 * Returns the status of the {@link PeriodicJob} with this name, or of the command run by
 * `lockstep lock NAME --once-within`. If both exist, returns the one that has a leader, or else the
 * one that ran most recently. If the job does not exist, only `name` is defined.
 * @throws InvalidError if the name is invalid, or any read error.
 */
export async function inspectJob(
  client: Client,
  name: string,
  call: CallOptions = {},
): Promise<JobStatus> {
  checkedClient('inspectJob()', client);
  checkedCall('inspectJob()', call);
  const [job, command] = await jobsNamed(client, name, call);
  if (command === undefined || job.leader !== undefined) return job;
  return lastStartOf(command) >= lastStartOf(job) ? command : job;
}

function lastStartOf({ lastRun }: JobStatus): number {
  return lastRun?.startedAt.getTime() ?? 0;
}

export function jobExists(
  job: Readonly<Record<'nextAt' | 'lastRun' | 'leader', unknown>>,
): boolean {
  return (job.nextAt ?? job.lastRun ?? job.leader) !== undefined;
}

/**
 * A job can move between a program and a crontab, so a name may have a record of each kind. If so,
 * returns both, with the program's job first.
 * @throws InvalidError if the name is invalid, or any read error.
 */
export async function jobsNamed(
  client: Client,
  name: string,
  call: CallOptions = {},
): Promise<readonly [JobStatus, ...JobStatus[]]> {
  const keys = new ElectionKeys(name, 'job');
  // Tolerate a denied read, because a role may cover only one kind of job.
  const [job, command] = await Promise.all([
    readPeriodicStatus(client, keys, undefined, call).catch(catchDenied),
    readCommandStatus(client, name, call).catch(catchDenied),
  ]);
  if (command instanceof DeniedError || !jobExists(command)) {
    if (job instanceof DeniedError) throw job;
    return [job];
  }
  return job instanceof DeniedError || !jobExists(job) ? [command] : [job, command];
}

/** Returns a DeniedError, and throws any other error. */
export function catchDenied(error: unknown): DeniedError {
  if (error instanceof DeniedError) return error;
  throw error;
}

/** Enough revisions of an older leader's record to find the result before the current run. */
const legacyRevisionsMax = 3;

/** @param everyMs the period, for a record that does not have it. */
export async function readPeriodicStatus(
  client: Client,
  keys: ElectionKeys,
  everyMs: number | undefined,
  call: CallOptions,
): Promise<JobStatus> {
  const { name } = keys;
  const [queue, blockedBy] = await Promise.all([
    readCandidates(client, keys, call, [name + recordSuffix, name + pauseSuffix]),
    claimHolderOf(client, name, call),
  ]);
  const [kv, pause] = queue.also;
  const record = await readFullJobRecord(client, kv, legacyRevisionsMax, call);
  const { leader } = electionStateOf(queue);
  const { startedAt } = lastAttemptOf(record) ?? {};
  const progress: Progress =
    record.progress.kind === 'none' && everyMs !== undefined && startedAt !== undefined
      ? { kind: 'period', everyMs, startedAt, skipped: 0 }
      : record.progress;
  return {
    name,
    ...timesOf(progress),
    ...runsOf(record, leader?.token),
    leader,
    ...(blockedBy !== undefined && { blockedBy }),
    ...(pause && { pause: pauseIn(pause) }),
  };
}

/**
 * Returns the status of a command run from a crontab. Its next run is known only while that run is
 * waiting for the lock.
 */
async function readCommandStatus(
  client: Client,
  name: string,
  call: CallOptions,
): Promise<JobStatus> {
  const { record: stored, holder, waiters } = await readCommand(client, name, call);
  const { phase } = stored;
  // Show a run that has lost its lock as interrupted. The record won't say so until the command
  // next starts.
  const isLost = phase.kind === 'running' && phase.token !== holder?.token;
  const record = isLost ? withEnd(stored, phase.run, interrupted) : stored;
  return {
    name,
    nextAt: record.phase.kind === 'new' ? undefined : dateOf(waiters[0]?.since?.getTime()),
    schedule: { kind: 'command' },
    ...runsOf(record, holder?.token),
    leader: undefined,
  };
}

function timesOf(progress: Progress): Pick<JobStatus, 'nextAt' | 'schedule'> {
  switch (progress.kind) {
    case 'none':
      return { nextAt: undefined };
    case 'period':
      return {
        nextAt: dateOf(nextIntervalAt(progress)),
        schedule: { kind: 'period', everyMs: progress.everyMs },
      };
    case 'cron':
      return {
        nextAt: dateOf(CronSchedule.from(progress.schedule)?.next(progress.until)),
        schedule: { kind: 'cron', ...splitSchedule(progress.schedule) },
      };
  }
}

/** @param token the fencing token of the process currently allowed to run the task. */
function runsOf(
  record: JobRecord,
  token: number | undefined,
): Pick<JobStatus, 'lastRun' | 'lastMissedAt' | 'history' | 'setback'> {
  const { phase, results, lastMissedAt } = record;
  const open = phase.kind === 'running' || phase.kind === 'retrying' ? phase.run : undefined;
  const isFinal = (result: Result): boolean => !isRun(result) || result.number !== open?.number;
  const history = results
    .filter(isFinal)
    .reverse()
    .sort((a, b) => b.scheduledAt - a.scheduledAt);
  // Find the latest result that reflects the job's health. Skip interruptions that will be retried,
  // which are normal during a deploy, and runs missed because of a pause or a slow run.
  const last = results.findLast((one) =>
    isRun(one)
      ? one.state === 'failed' || isFinal(one)
      : one.reason !== 'paused' && one.reason !== 'busy',
  );
  const setback = last?.state === 'succeeded' ? undefined : last;
  return {
    lastRun: runStatusOf(phase, token),
    ...(lastMissedAt !== undefined && { lastMissedAt: new Date(lastMissedAt) }),
    ...(history.length > 0 && { history: history.map(withDates) }),
    ...(setback && { setback: withDates(setback) }),
  };
}

function runStatusOf(phase: Phase, token: number | undefined): JobRunStatus | undefined {
  if (phase.kind === 'new') return undefined;
  const { number, scheduledAt, startedAt, isRequested, attempt, host } = phase.run;
  const end = 'end' in phase && phase.end.state !== 'interrupted' ? phase.end : undefined;
  const wasStopped =
    phase.kind === 'stopped' || ('end' in phase && end === undefined && 'wasStopped' in phase.end);
  const isRunning = phase.kind === 'running' && phase.token === token;
  return {
    number,
    scheduledAt: new Date(scheduledAt),
    startedAt: new Date(startedAt),
    isRequested,
    endedAt: dateOf(end?.endedAt),
    state: isRunning ? 'running' : (end?.state ?? 'unknown'),
    error: end?.state === 'failed' ? end.error : undefined,
    ...(wasStopped && { wasStopped }),
    ...(attempt > 1 && { attempt }),
    ...(phase.kind === 'retrying' && { retryAt: new Date(phase.retryAt) }),
    ...(host !== undefined && { host }),
  };
}

function dateOf(ms: number | undefined): Date | undefined {
  const time = numberIn(ms);
  return time === undefined ? undefined : new Date(time);
}
