import { type MethodName, RequestError } from '@lockstep/client/internal/protocol';
import { exponentialBuckets, Histogram } from '../metrics/histogram.ts';
import type { RequestReading, RequestTotals } from '../metrics/metric-types.ts';

/** Bucket limits in seconds: 0.25 ms to 8 s. */
export const durationBounds = exponentialBuckets(0.00025, 16);

/** The methods of the WebSocket protocol, and the snapshot download. */
export type CountedMethod = MethodName | 'maintenance.snapshot';

class MethodCounts implements RequestReading {
  readonly method: string;
  readonly outcomes = new Map<string, number>();
  readonly seconds = new Histogram(durationBounds);

  constructor(method: string) {
    this.method = method;
  }

  note(outcome: string, tookMs: number): void {
    this.outcomes.set(outcome, (this.outcomes.get(outcome) ?? 0) + 1);
    this.seconds.observe(tookMs / 1000);
  }
}

/**
 * Counts the requests to a member and measures their durations. Unknown methods are not counted,
 * which limits the number of time series.
 */
export class RequestCounts {
  readonly #monotonicMs: () => number;
  readonly #methods = new Map<CountedMethod, MethodCounts>();

  constructor(monotonicMs: () => number) {
    this.#monotonicMs = monotonicMs;
  }

  /** Returns a start time to pass to {@link succeeded} or {@link failed}. */
  now(): number {
    return this.#monotonicMs();
  }

  succeeded(method: CountedMethod, sinceMs: number): void {
    this.#record(method, 'ok', sinceMs);
  }

  failed(method: CountedMethod, sinceMs: number, error: unknown): void {
    this.#record(method, error instanceof RequestError ? error.code : 'internal', sinceMs);
  }

  /** Runs a request, counts its outcome, and returns the result unchanged. */
  run<Outcome>(method: CountedMethod, work: () => Outcome): Outcome {
    const sinceMs = this.now();
    try {
      const outcome = work();
      if (outcome instanceof Promise) {
        // Observe the promise without chaining, so that the caller isn't delayed.
        outcome.then(
          () => this.succeeded(method, sinceMs),
          (error: unknown) => this.failed(method, sinceMs, error),
        );
      } else this.succeeded(method, sinceMs);
      return outcome;
    } catch (error) {
      this.failed(method, sinceMs, error);
      throw error;
    }
  }

  #record(method: CountedMethod, outcome: string, sinceMs: number): void {
    let counts = this.#methods.get(method);
    if (counts === undefined) {
      counts = new MethodCounts(method);
      this.#methods.set(method, counts);
    }
    counts.note(outcome, this.#monotonicMs() - sinceMs);
  }

  /**
   * Returns the duration histogram of all key, lease and watch requests. Operator and console
   * requests are excluded, since they would drown out a quiet cluster's traffic.
   */
  totals(): RequestTotals {
    const counts = new Array<number>(durationBounds.length + 1).fill(0);
    for (const { method, seconds } of this.#methods.values()) {
      if (!/^(kv|lease|watch)\./.test(method)) continue;
      for (const [at, count] of seconds.counts.entries()) counts[at] = (counts[at] ?? 0) + count;
    }
    return { atMs: Math.round(this.#monotonicMs()), counts };
  }

  readings(): readonly RequestReading[] {
    return [...this.#methods.values()];
  }
}
