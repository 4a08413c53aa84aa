import type { Clock } from '@lockstep/client';

/** The reason of a red check may differ with each run, and each change is a write. */
const reasonEveryMs = 10_000;

/** The result of a repeated check that the record of a host shows. */
export class ShownCheck {
  readonly #clock: Clock;
  #why: string | undefined;
  #changedAt = Number.NEGATIVE_INFINITY;

  /** @param why the reason that the record has; undefined for green. */
  constructor(why: string | undefined, clock: Clock) {
    this.#why = why;
    this.#clock = clock;
  }

  /** Returns whether the record must get this result now. */
  changeTo(why: string | undefined): boolean {
    const now = this.#clock.now();
    const staysRed = why !== undefined && this.#why !== undefined;
    if (why === this.#why || (staysRed && now < this.#changedAt + reasonEveryMs)) return false;
    this.#why = why;
    this.#changedAt = now;
    return true;
  }
}
