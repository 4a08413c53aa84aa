import type { Clock } from '../io-interfaces.ts';

/** Schedules the iterations of a member's loop. Iterations never nest. */
export class LoopScheduler {
  readonly #clock: Clock;
  readonly #iterate: () => void;
  #isDue = false;
  #isRunning = false;

  /** @param iterate must not throw. */
  constructor(clock: Clock, iterate: () => void) {
    this.#clock = clock;
    this.#iterate = iterate;
  }

  /** Schedules an iteration after the events that have already arrived. */
  soon(): void {
    if (this.#isDue) return;
    this.#isDue = true;
    this.#clock.defer(() => {
      this.#isDue = false;
      this.now();
    });
  }

  /** Runs an iteration immediately, unless one is already running. */
  now(): void {
    if (this.#isRunning) return;
    this.#isRunning = true;
    this.#iterate();
    this.#isRunning = false;
  }
}
