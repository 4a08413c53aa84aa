import { turn } from '../../../test/support/time/turn.ts';
import { SimClock, SimTime } from '../../testing/sim-time.ts';

/** A clock that advances only on request, and runs all promises that are due after each step. */
export class SteppedClock extends SimClock {
  readonly #time: SimTime;

  constructor(time = new SimTime()) {
    super(time);
    this.#time = time;
  }

  /** Runs promises and deferred functions until none is left. */
  settle(): Promise<void> {
    return this.advance(0);
  }

  async advance(ms: number): Promise<void> {
    const end = this.#time.now + ms;
    do await turn();
    while ((this.#time.nextAt ?? Number.POSITIVE_INFINITY) <= end && this.#time.step());
    this.#time.moveTo(end);
  }
}
