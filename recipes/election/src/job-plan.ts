import type { JobRecord } from './job-record.ts';

export interface Wait {
  readonly kind: 'wait';
  readonly ms: number;
}

/** The record has the schedule after the start. The caller adds the run. */
export interface Start {
  readonly kind: 'start';
  readonly record: JobRecord;
  readonly scheduledAt: number;
  readonly startedAt: number;
}

export interface Write {
  readonly kind: 'write';
  readonly record: JobRecord;
}

/** What the leader does next while no run is in progress. */
export type Step = Wait | Start | Write;

/**
 * What to do if several runs are due, because an earlier run took long, there was no leader, or the computer was suspended.
 * `latest`: only the latest of them starts. `each`: all of them start, one after the other. `skip`: none, and neither a run
 * that became due during the one before.
 */
export type MissedRuns = 'latest' | 'each' | 'skip';

/** The maximum number of missed runs in one record and report. The times of later ones are not calculated. */
export const missedMax = 1_000;

/**
 * What keeps a run from starting now. `run`: the one before it is in progress. `pause`: the job is paused, so that each time
 * that passes is missed.
 */
export type Obstacle = 'run' | 'pause';

/** The schedule of a job during one term. */
export interface JobPlan {
  /** Returns the next step, by the record in the store. */
  next(record: JobRecord): Step;
  /** Returns the record with the times that are missed because of an obstacle, or the wait until the next run is due. */
  behind(obstacle: Obstacle, record: JobRecord): Wait | Write;
  /** Returns the start of a run that was requested, when no time is due. The later runs remain as scheduled. */
  requested(record: JobRecord): Start | Wait;
}
