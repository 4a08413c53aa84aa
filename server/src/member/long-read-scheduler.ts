import type { Clock } from '../io-interfaces.ts';

/** How many paused reads resume per event loop iteration. Each runs for up to a millisecond. */
const stepsPerIteration = 8;

/**
 * Long reads waiting for their next step. Only a few resume per event loop iteration, in FIFO
 * order. Node accepts one connection per iteration, so long iterations would add up to long delays
 * for new connections.
 */
export class LongReadScheduler {
  readonly #clock: Pick<Clock, 'defer'>;
  readonly #waiting: (() => void)[] = [];

  constructor(clock: Pick<Clock, 'defer'>) {
    this.#clock = clock;
  }

  add(resume: () => void): void {
    if (this.#waiting.push(resume) === 1) this.#clock.defer(this.#resumeSome);
  }

  readonly #resumeSome = (): void => {
    const due = this.#waiting.splice(0, stepsPerIteration);
    if (this.#waiting.length > 0) this.#clock.defer(this.#resumeSome);
    for (const resume of due) resume();
  };
}
