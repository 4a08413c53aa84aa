import type { Clock } from '@lockstep/client';
import type { Red } from '../policy/records/phases.ts';

/** The reason of a red check may differ with each run, and each change is a write. */
const reasonEveryMs = 10_000;

/** The result of a repeated check that the record of a host shows. */
export class ShownCheck {
  readonly #clock: Clock;
  #shown: Red | undefined;
  #changedAt = Number.NEGATIVE_INFINITY;

  /** @param shown what the record has; undefined for green. */
  constructor(shown: Red | undefined, clock: Clock) {
    this.#shown = shown;
    this.#clock = clock;
  }

  /** Returns whether the record must get this result now. */
  changeTo(found: Red | undefined): boolean {
    const now = this.#clock.now();
    const isKnown = found?.why === this.#shown?.why || now < this.#changedAt + reasonEveryMs;
    if (found?.cause === this.#shown?.cause && isKnown) return false;
    this.#shown = found;
    this.#changedAt = now;
    return true;
  }
}
