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

export interface ClockReading {
  readonly wallMs: number;
  /** For interval jobs: the monotonic time since the last scheduled start. */
  readonly sinceStartMs: number;
}

export interface Wait {
  readonly kind: 'wait';
  readonly ms: number;
}

export interface DueRun {
  readonly kind: 'due';
  readonly scheduledAt: number;
  readonly progress: Progress;
}

export interface MissedTimes {
  readonly kind: 'missed';
  /** The scheduled times of the missed runs, up to `missedMax` of them. */
  readonly times: readonly number[];
  readonly last: number;
  readonly progress: Progress;
}

/** The record's schedule is missing or differs from this leader's. */
export interface ScheduleChange {
  readonly kind: 'changed';
  readonly progress: Progress;
}

/** A job's schedule, as pure functions. Each returned `progress` is the state after the step. */
export interface JobScheduler {
  next(record: JobRecord, now: ClockReading): Wait | DueRun | MissedTimes | ScheduleChange;
  /** Returns the next scheduled time after the given one. */
  after(scheduledAt: number): number;
  /**
   * Returns the scheduled times up to `untilMs` that are skipped because of a pause or restore, if
   * any.
   */
  skipUntil(
    record: JobRecord,
    untilMs: number,
    why: 'paused' | 'restored',
  ): MissedTimes | undefined;
  /** Returns the time of a run that was requested. The later runs remain as scheduled. */
  requested(record: JobRecord, now: ClockReading): DueRun | Wait;
}
