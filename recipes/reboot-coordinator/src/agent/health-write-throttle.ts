import type { Clock } from '@lockstep/client';
import type { HealthFailure } from '../policy/records/host-phases.ts';

/**
 * The minimum interval between writes that only change a failure's message, which may differ on
 * every run.
 */
const reasonEveryMs = 10_000;

/** Limits how often a repeated check's result is written to the host's record. */
export class HealthThrottle {
  readonly #clock: Clock;
  #recorded: HealthFailure | undefined;
  #changedAt = Number.NEGATIVE_INFINITY;

  /** @param recorded the failure that the host's record currently has; undefined if healthy. */
  constructor(recorded: HealthFailure | undefined, clock: Clock) {
    this.#recorded = recorded;
    this.#clock = clock;
  }

  /** Returns whether this result should be written to the record now. */
  changeTo(found: HealthFailure | undefined): boolean {
    const now = this.#clock.now();
    const isKnown = found?.why === this.#recorded?.why || now < this.#changedAt + reasonEveryMs;
    if (found?.cause === this.#recorded?.cause && isKnown) return false;
    this.#recorded = found;
    this.#changedAt = now;
    return true;
  }
}
