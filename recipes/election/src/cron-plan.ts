import type { Clock } from '@lockstep/client';
import { CronSchedule } from './cron-schedule.ts';
import {
  type JobPlan,
  type MissedRuns,
  missedMax,
  type Obstacle,
  type Start,
  type Step,
  type Wait,
  type Write,
} from './job-plan.ts';
import type { JobRecord } from './job-record.ts';

export interface CronOptions {
  readonly schedule: CronSchedule;
  readonly startWithinMs: number;
  readonly missed: MissedRuns;
}

/** The wall clock may be set while the leader waits. */
const waitMsMax = 60_000;
/** A larger difference between the clocks of two leaders is reported. */
const clockDifferenceMsMax = 60_000;

/** A record with the fields of a cron expression. */
type CronRecord = JobRecord & { readonly scheduledAt: number };

/** Starts a run at each time of a cron expression, or records that the time was missed. */
export class CronPlan implements JobPlan {
  readonly #clock: Clock;
  readonly #options: CronOptions;
  readonly #onClockDifference: (aheadMs: number) => void;
  #hasReportedClock = false;

  constructor(clock: Clock, options: CronOptions, onClockDifference: (aheadMs: number) => void) {
    this.#clock = clock;
    this.#options = options;
    this.#onClockDifference = onClockDifference;
  }

  next(record: JobRecord): Step {
    const wallMs = this.#clock.wall();
    const due = this.#due(record, wallMs, undefined);
    if (typeof due !== 'number') return due;
    return {
      kind: 'start',
      record: { ...record, startedAt: wallMs, scheduledAt: due },
      scheduledAt: due,
      startedAt: wallMs,
    };
  }

  behind(obstacle: Obstacle, record: JobRecord): Wait | Write {
    const due = this.#due(record, this.#clock.wall(), obstacle);
    return typeof due === 'number' ? { kind: 'wait', ms: 0 } : due;
  }

  /** Returns the scheduled time whose run may start, or what comes first. */
  #due(found: JobRecord, wallMs: number, obstacle: Obstacle | undefined): number | Wait | Write {
    const { schedule } = this.#options;
    const { scheduledAt = wallMs } = found;
    const record = { ...found, scheduledAt };
    // After a change of the expression, the times of the old one count until now.
    const isChanged = found.schedule !== schedule.text;
    const times = isChanged ? CronSchedule.from(found.schedule ?? '') : schedule;
    const next = times?.next(scheduledAt) ?? Infinity;
    if (times !== undefined && next <= wallMs) {
      const until = this.#missedUntil(times, { next, wallMs, obstacle, record });
      if (next <= until) return withMissed(times, record, until);
      return !isChanged || schedule.has(next) ? next : withMissed(times, record, next);
    }
    if (isChanged) {
      const own = {
        schedule: schedule.text,
        scheduledAt: Math.max(scheduledAt, wallMs),
        everyMs: undefined,
      };
      return { kind: 'write', record: { ...found, ...own } };
    }
    this.#checkClock(scheduledAt - wallMs);
    return { kind: 'wait', ms: Math.min(waitMsMax, next - wallMs) };
  }

  /** Returns the time until which all runs that are due are missed. */
  #missedUntil(
    times: CronSchedule,
    {
      next,
      wallMs,
      obstacle,
      record,
    }: { next: number; wallMs: number; obstacle: Obstacle | undefined; record: JobRecord },
  ): number {
    const { startWithinMs, missed } = this.#options;
    if (obstacle === 'pause') return Math.min(wallMs, record.resumedAt ?? wallMs);
    const tooLate = wallMs - startWithinMs - 1;
    if (missed === 'each') return tooLate;
    const latest = times.latest(wallMs, next);
    if (missed === 'latest') return Math.max(tooLate, latest - 1);
    const wasBusy = obstacle === 'run' || next < (record.lastRun?.endedAt ?? 0);
    return wasBusy || latest > next ? wallMs : tooLate;
  }

  requested(record: JobRecord): Start | Wait {
    const wallMs = this.#clock.wall();
    const { scheduledAt: last = wallMs } = record;
    // Each run has its own time.
    const scheduledAt = Math.max(wallMs, last + 1);
    const next = this.#options.schedule.next(last);
    if (next !== undefined && next <= scheduledAt) return { kind: 'wait', ms: next - wallMs };
    return {
      kind: 'start',
      record: { ...record, startedAt: wallMs, scheduledAt },
      scheduledAt,
      startedAt: wallMs,
    };
  }

  #checkClock(aheadMs: number): void {
    if (aheadMs <= clockDifferenceMsMax || this.#hasReportedClock) return;
    this.#hasReportedClock = true;
    this.#onClockDifference(aheadMs);
  }
}

/** Records the runs that were due until a time, so that they are reported. */
function withMissed(times: CronSchedule, record: CronRecord, until: number): Write {
  const missed: number[] = [];
  let due = times.next(record.scheduledAt);
  for (; due !== undefined && due <= until && missed.length < missedMax; due = times.next(due))
    missed.push(due);
  const isCut = due !== undefined && due <= until;
  const scheduledAt = isCut ? until : (missed.at(-1) ?? until);
  return { kind: 'write', record: { ...record, scheduledAt, missed } };
}
