import type { FeedEventLog } from './feed-event-log.ts';

export interface LogLimits {
  readonly logBytesMax: number;
  readonly totalBytesMax: number;
}

/** Limits the memory that the feeds' event logs use, individually and in total. */
export class EventLogBudget {
  readonly #limits: LogLimits;
  readonly #logs = new Set<FeedEventLog>();

  constructor(limits: LogLimits) {
    this.#limits = limits;
  }

  get bytes(): number {
    let sum = 0;
    for (const { bytes } of this.#logs) sum += bytes;
    return sum;
  }

  add(log: FeedEventLog): void {
    this.#logs.add(log);
  }

  delete(log: FeedEventLog): void {
    this.#logs.delete(log);
  }

  /** Trims a log to its size limit. Call this after it has grown. */
  limit(log: FeedEventLog): void {
    log.shrinkTo(this.#limits.logBytesMax);
  }

  /** Halves the largest logs until all fit. */
  limitTotal(): void {
    let excess = this.bytes - this.#limits.totalBytesMax;
    if (excess <= 0) return;
    for (const log of [...this.#logs].sort((one, other) => other.bytes - one.bytes)) {
      const before = log.bytes;
      log.shrinkTo(before / 2);
      excess -= before - log.bytes;
      if (excess <= 0) return;
    }
  }
}
