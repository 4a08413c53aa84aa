import { performance } from 'node:perf_hooks';

/** Only writes up to this size are measured and predicted. Larger ones are rare and take longer. */
const bytesMax = 64 * 1024;
/** The weight of the latest write in the moving average. */
const weight = 1 / 16;

/** The average duration of recent writes to a disk. */
export class WriteLatency {
  readonly #monotonicMs: () => number;
  #averageMs: number | undefined;

  constructor(monotonicMs: () => number = () => performance.now()) {
    this.#monotonicMs = monotonicMs;
  }

  /** Returns whether a write of this size will probably take less than `ms`. */
  isWithin(ms: number, bytes: number): boolean {
    return this.#averageMs !== undefined && this.#averageMs < ms && bytes <= bytesMax;
  }

  /** Starts timing a write. Call the returned function when it completes. */
  started(bytes: number): () => void {
    if (bytes > bytesMax) return () => {};
    const startMs = this.#monotonicMs();
    return () => {
      const tookMs = this.#monotonicMs() - startMs;
      const averageMs = this.#averageMs ?? tookMs;
      this.#averageMs = averageMs + weight * (tookMs - averageMs);
    };
  }
}
