import type { Clock } from '@lockstep/client';
import {
  type JobPlan,
  type MissedRuns,
  missedMax,
  type Obstacle,
  type Start,
  type Step,
  type Wait,
} from './job-plan.ts';
import type { JobRecord } from './job-record.ts';

export interface PeriodOptions {
  readonly everyMs: number;
  readonly missed: MissedRuns;
}

/** Starts a run once per period. Only with `skip` is a run left out; otherwise it is late. */
export class PeriodPlan implements JobPlan {
  readonly #clock: Clock;
  readonly #options: PeriodOptions;
  /** The last start by both clocks. The wall clock identifies it in the record. */
  #last: { readonly startedAt: number; readonly ms: number } | undefined;

  constructor(clock: Clock, options: PeriodOptions) {
    this.#clock = clock;
    this.#options = options;
  }

  next(record: JobRecord): Step {
    const { everyMs, missed } = this.#options;
    const { number, startedAt, skipped = 0, lastRun } = record;
    if (number > 0 && (record.everyMs !== everyMs || record.schedule !== undefined)) {
      const own = { everyMs, schedule: undefined, scheduledAt: undefined, skipped: undefined };
      return { kind: 'write', record: { ...record, ...own } };
    }
    const ms = number === 0 ? 0 : this.#untilDue(record);
    if (ms > 0) return { kind: 'wait', ms };
    const due = startedAt + (skipped + 1) * everyMs;
    const count = 1 + Math.floor(-ms / everyMs);
    if (missed === 'skip' && number > 0 && (count > 1 || due < (lastRun?.endedAt ?? 0))) {
      const times = Array.from(
        { length: Math.min(count, missedMax) },
        (_, at) => due + at * everyMs,
      );
      return { kind: 'write', record: { ...record, skipped: skipped + count, missed: times } };
    }
    const now = this.#clock.wall();
    this.#last = { startedAt: now, ms: this.#clock.now() };
    return {
      kind: 'start',
      record: {
        ...record,
        startedAt: now,
        everyMs,
        schedule: undefined,
        scheduledAt: undefined,
        skipped: undefined,
      },
      scheduledAt: now,
      startedAt: now,
    };
  }

  behind(obstacle: Obstacle, record: JobRecord): Wait {
    return {
      kind: 'wait',
      ms: obstacle === 'pause' ? Infinity : Math.max(0, this.#untilDue(record)),
    };
  }

  requested(record: JobRecord): Start {
    const now = this.#clock.wall();
    return { kind: 'start', record, scheduledAt: now, startedAt: now };
  }

  /** Returns at most one period, even if the wall clock of the last leader was ahead. */
  #untilDue({ startedAt, skipped = 0 }: JobRecord): number {
    const { everyMs } = this.#options;
    const nowMs = this.#clock.now();
    if (this.#last?.startedAt !== startedAt) {
      // Another leader has recorded the start, or the own start was not recorded.
      const ms = nowMs - Math.max(skipped * everyMs, this.#clock.wall() - startedAt);
      this.#last = { startedAt, ms };
    }
    return this.#last.ms + (skipped + 1) * everyMs - nowMs;
  }
}
