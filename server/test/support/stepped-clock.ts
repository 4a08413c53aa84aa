import type { Cancel, Clock } from '../../src/ports.ts';

interface Repeated {
  readonly periodMs: number;
  readonly run: () => void;
  dueAt: number;
}

/** A clock that advances only on request, and runs promises and deferred functions after each step. */
export class SteppedClock implements Clock {
  #now = 0;
  #deferred: (() => void)[] = [];
  readonly #repeated = new Set<Repeated>();

  monotonicMs(): number {
    return this.#now;
  }

  every(periodMs: number, run: () => void): Cancel {
    const repeated = { periodMs, run, dueAt: this.#now + periodMs };
    this.#repeated.add(repeated);
    return () => this.#repeated.delete(repeated);
  }

  defer(run: () => void): void {
    this.#deferred.push(run);
  }

  /** Runs promises and deferred functions until none is left. */
  async settle(): Promise<void> {
    do {
      for (const run of this.#deferred.splice(0)) run();
      // Each turn of the event loop runs all promises that are due.
      await new Promise<void>((resolve) => setImmediate(resolve));
    } while (this.#deferred.length > 0);
  }

  async advance(ms: number): Promise<void> {
    const end = this.#now + ms;
    for (;;) {
      const [next] = [...this.#repeated].sort((one, other) => one.dueAt - other.dueAt);
      if (next === undefined || next.dueAt > end) break;
      this.#now = Math.max(this.#now, next.dueAt);
      next.dueAt += next.periodMs;
      next.run();
      await this.settle();
    }
    this.#now = end;
    await this.settle();
  }
}
