import type { Clock } from '@lockstep/client';
import type { Red } from '../policy/records/phases.ts';

/** A failing check's message may differ on every run, and each change costs a write. */
const reasonEveryMs = 10_000;

/** Limits how often a repeated check's result is written to the host's record. */
export class ShownCheck {
  readonly #clock: Clock;
  #shown: Red | undefined;
  #changedAt = Number.NEGATIVE_INFINITY;

  /** @param shown the result in the record; undefined if healthy. */
  constructor(shown: Red | undefined, clock: Clock) {
    this.#shown = shown;
    this.#clock = clock;
  }

  /** Returns whether this result should be written to the record now. */
  changeTo(found: Red | undefined): boolean {
    const now = this.#clock.now();
    const isKnown = found?.why === this.#shown?.why || now < this.#changedAt + reasonEveryMs;
    if (found?.cause === this.#shown?.cause && isKnown) return false;
    this.#shown = found;
    this.#changedAt = now;
    return true;
  }
}
