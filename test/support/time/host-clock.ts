import type { Clock } from '@lockstep/client';

/**
 * The clock of a simulated host. Its wall clock differs from the others, and its process can be
 * paused.
 */
export class HostClock implements Clock {
  readonly #clock: Clock;
  /** How far the wall clock is ahead of the others. */
  aheadMs: number;
  #isPaused = false;
  #late: (() => void)[] = [];

  constructor(clock: Clock, aheadMs = 0) {
    this.#clock = clock;
    this.aheadMs = aheadMs;
  }

  now(): number {
    return this.#clock.now();
  }

  wall(): number {
    return this.#clock.wall() + this.aheadMs;
  }

  random(): number {
    return this.#clock.random();
  }

  after(ms: number, run: () => void): () => void {
    let isCanceled = false;
    const end = (): void => {
      if (isCanceled) return;
      if (this.#isPaused) this.#late.push(end);
      else run();
    };
    const cancel = this.#clock.after(ms, end);
    return () => {
      isCanceled = true;
      cancel();
    };
  }

  /** Delays all timers, or runs the delayed ones. */
  pause(is: boolean): void {
    this.#isPaused = is;
    if (is) return;
    const late = this.#late;
    this.#late = [];
    for (const run of late) run();
  }
}
