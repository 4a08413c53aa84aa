import { CronSchedule } from './cron-schedule.ts';
import { isRun, type JobResult, overlapText, remarkOn } from './job-results.ts';
import type { JobRunStatus, JobSchedule } from './job-status.ts';

/** A reason why a job needs attention. */
export interface JobProblem {
  readonly kind:
    | 'hung'
    | 'overdue'
    | 'failed'
    | 'interrupted'
    | 'missed'
    | 'overlapped'
    | 'late'
    | 'no-process'
    | 'clock';
  /** Display text that follows the job's name, such as `has failed`. */
  readonly summary: string;
  /** Display text, such as `run 7: smtp is down`. */
  readonly detail: string;
  readonly since: Date | undefined;
}

/** The job status fields needed to diagnose problems. */
export interface JobFacts {
  readonly nextAt: Date | undefined;
  readonly lastRun: RunFacts | undefined;
  readonly leader: LeaderFacts | undefined;
  readonly blockedBy?: string | undefined;
  readonly lastMissedAt?: Date | undefined;
  readonly pause?: object | undefined;
  readonly schedule?: JobSchedule | undefined;
  readonly setback?: JobResult | undefined;
  readonly history?: readonly JobResult[] | undefined;
}

interface LeaderFacts {
  readonly identity?: string | undefined;
  readonly process?: string | undefined;
  readonly blocked?: { readonly since: Date; readonly isWithinMaxMs: boolean } | undefined;
}

interface RunFacts {
  readonly number: number;
  readonly state: JobRunStatus['state'];
  readonly startedAt: Date;
  readonly retryAt?: Date | undefined;
}

/**
 * How far off schedule a job may be before it is reported. Allows for a leader change and typical
 * clock skew.
 */
export const toleranceMs = 60_000;

/**
 * Returns the reasons why a job needs attention, most urgent first. Empty for a healthy or paused
 * job.
 */
export function jobProblems(job: JobFacts, nowMs: number = Date.now()): readonly JobProblem[] {
  if (job.pause !== undefined) return [];
  const delay = delayProblem(job, nowMs);
  const setback = job.setback && resultProblem(job.setback);
  // If the job is late or blocked, report that instead of the missed runs that it causes.
  const first = setback?.kind === 'missed' ? [delay ?? setback] : [setback, delay];
  return [
    hungProblem(job, nowMs),
    ...first,
    overlapProblem(job),
    noProcessProblem(job),
    clockProblem(job, nowMs),
  ].filter((one) => one !== undefined);
}

/** Returns since when a holder has been blocked, unless a `maxMs` allows for that. */
export function hungSince({ blocked }: Pick<LeaderFacts, 'blocked'>): Date | undefined {
  return blocked?.isWithinMaxMs === false ? blocked.since : undefined;
}

function hungProblem({ leader }: JobFacts, nowMs: number): JobProblem | undefined {
  const since = leader && hungSince(leader);
  if (since === undefined) return undefined;
  const who = leader?.identity || leader?.process;
  const seconds = Math.max(0, Math.round((nowMs - since.getTime()) / 1_000));
  const detail = `the event loop of ${who} has been blocked for ${seconds} s; end that process, or set maxMs if the block is expected`;
  return { kind: 'hung', summary: 'may be hung', detail, since };
}

function resultProblem(result: JobResult): JobProblem {
  const remark = remarkOn(result);
  if (!isRun(result)) {
    const summary = result.count === 1 ? 'missed a run' : 'missed several runs';
    return { kind: 'missed', summary, detail: remark, since: result.scheduledAt };
  }
  const detail = `run ${result.number}: ${remark}`;
  return result.state === 'failed'
    ? { kind: 'failed', summary: 'has failed', detail, since: result.endedAt }
    : { kind: 'interrupted', summary: 'was interrupted', detail, since: result.startedAt };
}

/**
 * An overlap is reported until two later runs have finished, because the first may be the one it
 * overlapped with.
 */
function overlapProblem({ history = [] }: JobFacts): JobProblem | undefined {
  const run = history
    .filter(isRun)
    .slice(0, 2)
    .find(({ hasOverlapped }) => hasOverlapped);
  if (run === undefined) return undefined;
  const detail = `run ${run.number}: ${overlapText}`;
  return { kind: 'overlapped', summary: 'had overlapping runs', detail, since: run.startedAt };
}

function delayProblem(
  { lastRun, nextAt, lastMissedAt, blockedBy }: JobFacts,
  nowMs: number,
): JobProblem | undefined {
  const dueAt = lastRun?.retryAt ?? nextAt;
  const isLate = dueAt !== undefined && nowMs - dueAt.getTime() > toleranceMs;
  if (lastRun === undefined || (lastRun.state !== 'running' && blockedBy === undefined)) {
    const detail = 'a run is due but has not started';
    return isLate ? { kind: 'late', summary: 'is late', detail, since: dueAt } : undefined;
  }
  // Check for missed runs too. Recording a miss advances `nextAt`, so a blocked job may not look
  // late.
  const causedMiss = lastMissedAt !== undefined && lastMissedAt > lastRun.startedAt;
  if (!isLate && !causedMiss) return undefined;
  const cause =
    blockedBy === undefined ? `run ${lastRun.number} is still in progress` : claimText(blockedBy);
  const detail = `${cause}, so later runs cannot start`;
  return { kind: 'overdue', summary: 'is blocked', detail, since: lastRun.startedAt };
}

export function claimText(blockedBy: string): string {
  return `${blockedBy} lost leadership but is still running its task`;
}

function noProcessProblem({ leader, schedule }: JobFacts): JobProblem | undefined {
  if (leader !== undefined || schedule?.kind === 'command') return undefined;
  const detail =
    'no process is running this job; start the program that defines it, or remove the job';
  return { kind: 'no-process', summary: 'has no process', detail, since: undefined };
}

/**
 * The time from which a cron job's status is known not to be ahead of schedule. Evaluating the
 * expression is too slow to repeat for thousands of jobs on every scrape or redraw.
 */
const onScheduleFrom = new WeakMap<JobFacts, number>();

function clockProblem(job: JobFacts, nowMs: number): JobProblem | undefined {
  const { nextAt, lastRun, schedule } = job;
  const summary = 'is ahead of schedule';
  if (schedule?.kind === 'command' && lastRun && +lastRun.startedAt > nowMs + toleranceMs) {
    const detail = `run ${lastRun.number} has a start time in the future (${lastRun.startedAt.toISOString()}); check the clocks on its host and on this machine`;
    return { kind: 'clock', summary, detail, since: undefined };
  }
  // Detect a cron job whose recorded position is in the future. It starts no runs until the clock
  // catches up.
  if (schedule?.kind !== 'cron' || nextAt === undefined) return undefined;
  if (nowMs >= (onScheduleFrom.get(job) ?? nextAt.getTime() - toleranceMs)) return undefined;
  const times = CronSchedule.from(`${schedule.cron} ${schedule.timeZone}`);
  if (nextAt.getTime() <= (times?.next(nowMs + toleranceMs) ?? Infinity)) {
    onScheduleFrom.set(job, nowMs);
    return undefined;
  }
  const detail = `no run will start before ${nextAt.toISOString()}; check the clocks on the job's hosts and on this machine`;
  return { kind: 'clock', summary, detail, since: undefined };
}
