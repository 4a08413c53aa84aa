import { performance } from 'node:perf_hooks';

/** Larger writes are rare and take longer. */
const bytesMax = 64 * 1024;
/** The share of the latest write in the average. */
const weight = 1 / 16;

/** The average duration of recent writes to a disk. */
export class WriteSpeed {
  readonly #monotonicMs: () => number;
  #averageMs: number | undefined;

  constructor(monotonicMs: () => number = () => performance.now()) {
    this.#monotonicMs = monotonicMs;
  }

  /** Returns whether a write of this size will probably take less than `ms`. */
  isWithin(ms: number, bytes: number): boolean {
    return this.#averageMs !== undefined && this.#averageMs < ms && bytes <= bytesMax;
  }

  /** Returns a function that must be called when the write ends. */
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
