import type { JobRecord, Progress } from './job-record.ts';

/**
 * What to do when several runs are due, because an earlier run took too long, there was no leader,
 * or the machine was suspended.
 *
 * - `latest`: start only the most recent one.
 * - `each`: start all of them, one after another.
 * - `skip`: start none of them, and also skip a run that became due during the previous one.
 */
export type MissedRuns = 'latest' | 'each' | 'skip';

export interface Now {
  readonly wallMs: number;
  /** With a period: the time since the last scheduled start, by the monotonic clock. */
  readonly sinceStartMs: number;
}

export interface Wait {
  readonly kind: 'wait';
  readonly ms: number;
}

export interface Due {
  readonly kind: 'due';
  readonly scheduledAt: number;
  readonly progress: Progress;
}

export interface Missed {
  readonly kind: 'missed';
  /** At most `missedMax` of them. */
  readonly times: readonly number[];
  readonly last: number;
  readonly progress: Progress;
}

/** The record has another schedule than this leader, or none. */
export interface Changed {
  readonly kind: 'changed';
  readonly progress: Progress;
}

/** The schedule of a job, as pure functions. Each `progress` is that after the step. */
export interface JobPlan {
  next(record: JobRecord, now: Now): Wait | Due | Missed | Changed;
  /** Returns the scheduled time that follows that of a run. */
  after(scheduledAt: number): number;
  /** Returns the times until `untilMs` that a pause or a restore costs, if there are any. */
  passOver(record: JobRecord, untilMs: number, why: 'paused' | 'restored'): Missed | undefined;
  /** Returns the time of a run that was requested. The later runs remain as scheduled. */
  requested(record: JobRecord, now: Now): Due | Wait;
}
