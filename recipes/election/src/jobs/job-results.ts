/** The results of a job's most recent runs. */

/** The outcome of a run, or the reason why scheduled runs did not start. */
export type JobResult<Time = Date> = RunResult<Time> | UnstartedRuns<Time>;

export type RunResult<Time = Date> = {
  readonly number: number;
  readonly scheduledAt: Time;
  /** The run's final attempt, counting from 1. `startedAt` and `host` refer to this attempt. */
  readonly attempt: number;
  readonly startedAt: Time;
  /** The leader's identity, or its hostname and process ID. Undefined before version 1.2. */
  readonly host: string | undefined;
  readonly isRequested: boolean;
  /** Present if an attempt of this run was still running when a later attempt or run started. */
  readonly hasOverlapped?: true | undefined;
} & (
  | {
      readonly state: 'succeeded';
      readonly endedAt: Time;
      /** True if the task returned after its signal had aborted. */
      readonly wasStopped: boolean;
    }
  | {
      readonly state: 'failed';
      readonly endedAt: Time;
      readonly error: string;
      /** The messages from the error's `cause` chain. */
      readonly cause: string | undefined;
    }
  | {
      readonly state: 'interrupted';
      /** Present if the task ended because its process was stopped. */
      readonly wasStopped?: true | undefined;
    }
);

/** Consecutive scheduled runs that did not start, all for the same reason. */
export interface UnstartedRuns<Time = Date> {
  readonly state: 'missed' | 'paused';
  readonly reason: MissReason;
  /** The scheduled time of the first of these runs. */
  readonly scheduledAt: Time;
  readonly lastScheduledAt: Time;
  /** The number of runs. A count of 1,000 or more is a lower bound. */
  readonly count: number;
}

export type MissReason = 'late' | 'busy' | 'paused' | 'restored';

export const missTexts: Readonly<Record<MissReason, string>> = {
  late: 'no process could start the job in time',
  busy: 'the previous run was still in progress',
  paused: 'the job was paused',
  restored: 'the store was restored from a backup, which has no record of later runs',
};

export type Result = JobResult<number>;

export const resultsMax = 20;
/** The maximum number of missed runs in one report. The times of later ones are not calculated. */
export const missedMax = 1_000;

export function isRun<Time>(result: JobResult<Time>): result is RunResult<Time> {
  return result.state !== 'missed' && result.state !== 'paused';
}

export function unstartedRuns(
  reason: MissReason,
  scheduledAt: number,
  lastScheduledAt: number,
  count: number,
): UnstartedRuns<number> {
  const state = reason === 'paused' ? reason : 'missed';
  return { state, reason, scheduledAt, lastScheduledAt, count };
}

/** Adds a result, replacing an earlier attempt's result or extending a streak of missed runs. */
export function withResult(results: readonly Result[], result: Result): readonly Result[] {
  if (isRun(result)) {
    const others = results.filter((one) => !isRun(one) || one.number !== result.number);
    const hasOverlapped = results.some((one) => !others.includes(one) && 'hasOverlapped' in one);
    return [...others, hasOverlapped ? { ...result, hasOverlapped } : result].slice(-resultsMax);
  }
  const last = results.at(-1);
  if (last === undefined || isRun(last) || last.reason !== result.reason)
    return [...results, result].slice(-resultsMax);
  const row = { ...result, scheduledAt: last.scheduledAt, count: last.count + result.count };
  return [...results.slice(0, -1), row];
}

export function withDates(result: Result): JobResult {
  const scheduledAt = new Date(result.scheduledAt);
  if (!isRun(result))
    return { ...result, scheduledAt, lastScheduledAt: new Date(result.lastScheduledAt) };
  const startedAt = new Date(result.startedAt);
  if (result.state === 'interrupted') return { ...result, scheduledAt, startedAt };
  return { ...result, scheduledAt, startedAt, endedAt: new Date(result.endedAt) };
}

/** Returns the note to display next to a result's state. Empty for a plain success. */
export function remarkOn(result: JobResult): string {
  const overlap = isRun(result) && result.hasOverlapped && overlapText;
  return [remarkOnState(result), overlap].filter(Boolean).join('; ');
}

export const overlapText = 'the task was still running when the next attempt or run started';

function remarkOnState(result: JobResult): string {
  switch (result.state) {
    case 'succeeded':
      return result.wasStopped ? 'the task returned after it was signaled to stop' : '';
    case 'failed':
      return result.cause === undefined ? result.error : `${result.error} (${result.cause})`;
    case 'interrupted':
      return result.wasStopped
        ? 'its process was stopped'
        : 'its process was stopped, died, or lost its lease';
    case 'missed':
    case 'paused':
      return missTexts[result.reason];
  }
}

/** Returns `run 7, attempt 2` or `3 runs`. */
export function subjectOf(result: JobResult): string {
  if (isRun(result)) {
    const { number, attempt, isRequested } = result;
    return `run ${number}${attempt > 1 ? `, attempt ${attempt}` : ''}${isRequested ? ', on request' : ''}`;
  }
  const { count } = result;
  return count === 1 ? '1 run' : `${count}${count < missedMax ? '' : ' or more'} runs`;
}
