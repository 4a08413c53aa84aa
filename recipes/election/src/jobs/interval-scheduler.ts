import { type JobRecord, type PeriodProgress, wasBusyAt } from './job-record.ts';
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

export interface IntervalOptions {
  readonly everyMs: number;
  readonly missed: MissedRuns;
}

/**
 * Starts a run once per interval. Runs are dropped only with `skip` or after a restore; otherwise
 * they start late.
 */
export class IntervalScheduler implements JobScheduler {
  readonly #options: IntervalOptions;

  constructor(options: IntervalOptions) {
    this.#options = options;
  }

  next(
    record: JobRecord,
    { wallMs, sinceStartMs }: ClockReading,
  ): Wait | DueRun | MissedTimes | ScheduleChange {
    const { everyMs, missed } = this.#options;
    const { progress, phase } = record;
    const due: DueRun = { kind: 'due', scheduledAt: wallMs, progress: this.#progressFrom(wallMs) };
    if (phase.kind === 'new') return due;
    if (progress.kind !== 'period' || progress.everyMs !== everyMs) {
      const { startedAt } = progress.kind === 'period' ? progress : phase.run;
      return { kind: 'changed', progress: this.#progressFrom(startedAt) };
    }
    const ms = (progress.skipped + 1) * everyMs - sinceStartMs;
    if (ms > 0) return { kind: 'wait', ms };
    if (missed !== 'skip' || phase.kind === 'running') return due;
    const count = 1 + Math.floor(-ms / everyMs);
    return count > 1 || wasBusyAt(record, nextIntervalAt(progress)) ? skip(progress, count) : due;
  }

  after(scheduledAt: number): number {
    return scheduledAt + this.#options.everyMs;
  }

  skipUntil(
    { progress }: JobRecord,
    untilMs: number,
    why: 'paused' | 'restored',
  ): MissedTimes | undefined {
    if (why === 'paused' || progress.kind !== 'period') return undefined;
    const lateMs = untilMs - nextIntervalAt(progress);
    return lateMs < 0 ? undefined : skip(progress, 1 + Math.floor(lateMs / progress.everyMs));
  }

  requested({ progress }: JobRecord, { wallMs }: ClockReading): DueRun {
    return { kind: 'due', scheduledAt: wallMs, progress };
  }

  #progressFrom(startedAt: number): PeriodProgress {
    return { kind: 'period', everyMs: this.#options.everyMs, startedAt, skipped: 0 };
  }
}

export function nextIntervalAt({ startedAt, skipped, everyMs }: PeriodProgress): number {
  return startedAt + (skipped + 1) * everyMs;
}

function skip(progress: PeriodProgress, count: number): MissedTimes {
  const timeOf = (at: number): number => nextIntervalAt(progress) + at * progress.everyMs;
  return {
    kind: 'missed',
    times: Array.from({ length: Math.min(count, missedMax) }, (_, at) => timeOf(at)),
    last: timeOf(count - 1),
    progress: { ...progress, skipped: progress.skipped + count },
  };
}
