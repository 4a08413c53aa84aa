import { CronSchedule } from './cron-schedule.ts';
import { type JobRecord, wasBusyAt } from './job-record.ts';
import { missedMax } from './job-results.ts';
import type {
  ClockReading,
  DueRun,
  JobScheduler,
  MissedRuns,
  MissedTimes,
  ScheduleChange,
  Wait,
} from './job-scheduler.ts';

export interface CronOptions {
  readonly schedule: CronSchedule;
  readonly startWithinMs: number;
  readonly missed: MissedRuns;
}

/** The longest single wait, so that the leader notices if the wall clock is changed. */
const waitMsMax = 60_000;

/** The earliest scheduled time that has been neither started nor missed, and its schedule. */
interface Pending {
  readonly times: CronSchedule;
  readonly next: number;
}

/** Starts a run at each time of a cron expression, or records that the time was missed. */
export class CronScheduler implements JobScheduler {
  readonly #options: CronOptions;

  constructor(options: CronOptions) {
    this.#options = options;
  }

  next(record: JobRecord, { wallMs }: ClockReading): Wait | DueRun | MissedTimes | ScheduleChange {
    const { schedule } = this.#options;
    const pending = this.#pending(record);
    if (pending !== undefined && pending.next <= wallMs) {
      const { times, next } = pending;
      const until = this.#missedCutoff(pending, record, wallMs);
      if (next <= until) return missedUntil(pending, until);
      return times === schedule || schedule.has(next)
        ? dueAt(times, next)
        : missedUntil(pending, next);
    }
    if (pending?.times === schedule)
      return { kind: 'wait', ms: Math.min(waitMsMax, pending.next - wallMs) };
    const { progress } = record;
    const until = progress.kind === 'cron' ? Math.max(progress.until, wallMs) : wallMs;
    return { kind: 'changed', progress: { kind: 'cron', schedule: schedule.text, until } };
  }

  after(scheduledAt: number): number {
    return this.#options.schedule.next(scheduledAt) ?? Infinity;
  }

  skipUntil(record: JobRecord, untilMs: number): MissedTimes | undefined {
    const pending = this.#pending(record);
    return pending && pending.next <= untilMs ? missedUntil(pending, untilMs) : undefined;
  }

  requested({ progress }: JobRecord, { wallMs }: ClockReading): DueRun | Wait {
    const { schedule } = this.#options;
    const last = progress.kind === 'cron' ? progress.until : wallMs;
    // Every run needs a unique scheduled time.
    const scheduledAt = Math.max(wallMs, last + 1);
    const next = schedule.next(last) ?? Infinity;
    return next <= scheduledAt ? { kind: 'wait', ms: next - wallMs } : dueAt(schedule, scheduledAt);
  }

  /**
   * Returns the next unhandled scheduled time. If the cron expression has changed, the old schedule
   * still applies up to now.
   */
  #pending({ progress }: JobRecord): Pending | undefined {
    if (progress.kind !== 'cron') return undefined;
    const { schedule } = this.#options;
    const times =
      progress.schedule === schedule.text ? schedule : CronSchedule.from(progress.schedule);
    return times && { times, next: times.next(progress.until) ?? Infinity };
  }

  /** Returns the cutoff up to which due runs count as missed. */
  #missedCutoff({ times, next }: Pending, record: JobRecord, wallMs: number): number {
    const { startWithinMs, missed } = this.#options;
    const tooLate = wallMs - startWithinMs - 1;
    if (missed === 'each') return tooLate;
    const latest = times.latest(wallMs, next);
    if (missed === 'latest') return Math.max(tooLate, latest - 1);
    const wasBusy = record.phase.kind === 'running' || wasBusyAt(record, next);
    return wasBusy || latest > next ? wallMs : tooLate;
  }
}

function dueAt({ text }: CronSchedule, scheduledAt: number): DueRun {
  return {
    kind: 'due',
    scheduledAt,
    progress: { kind: 'cron', schedule: text, until: scheduledAt },
  };
}

function missedUntil({ times, next }: Pending, until: number): MissedTimes {
  const last = times.latest(until, next);
  const missed: number[] = [];
  for (let due = next; due <= last && missed.length < missedMax; due = times.next(due) ?? Infinity)
    missed.push(due);
  const progress = { kind: 'cron', schedule: times.text, until: last } as const;
  return { kind: 'missed', times: missed, last, progress };
}
