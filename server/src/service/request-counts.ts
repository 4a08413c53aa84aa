import { type MethodName, RequestError } from '@lockstep/client/internal/protocol';
import { exponentialBuckets, Histogram } from '../metrics/histogram.ts';
import type { RequestReading, RequestTotals } from '../metrics/metric-types.ts';
import { type RequestOrigin, type SlowRequests, slowMs } from './slow-requests.ts';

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
  readonly #slowRequests: SlowRequests | undefined;

  constructor(monotonicMs: () => number, slowRequests?: SlowRequests) {
    this.#monotonicMs = monotonicMs;
    this.#slowRequests = slowRequests;
  }

  /** Returns a start time to pass to {@link succeeded} or {@link failed}. */
  now(): number {
    return this.#monotonicMs();
  }

  /** @param origin lets the request be logged if it was slow. */
  succeeded(method: CountedMethod, sinceMs: number, origin?: RequestOrigin): void {
    this.#record(method, 'ok', sinceMs, origin);
  }

  failed(method: CountedMethod, sinceMs: number, error: unknown, origin?: RequestOrigin): void {
    this.#record(method, error instanceof RequestError ? error.code : 'internal', sinceMs, origin);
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

  #record(
    method: CountedMethod,
    outcome: string,
    sinceMs: number,
    origin: RequestOrigin | undefined,
  ): void {
    const counts = this.#methods.getOrInsertComputed(method, () => new MethodCounts(method));
    const tookMs = this.#monotonicMs() - sinceMs;
    counts.note(outcome, tookMs);
    if (tookMs >= slowMs && origin !== undefined)
      this.#slowRequests?.add({ method, outcome, durationMs: Math.round(tookMs), ...origin });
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
