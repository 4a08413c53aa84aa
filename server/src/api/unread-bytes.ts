import { ByteBudget } from './byte-budget.ts';

/** It takes less than a millisecond to encode a smaller response. */
export const largeBytes = 64 * 1024;
/** Bytes to send per event loop iteration, which takes a few milliseconds. The rest waits. */
const iterationBytesMax = 1024 * 1024;
/** Waiting callers to resume per iteration. */
const resumedMax = 64;

/**
 * The responses and events that clients have not read yet. Watches and large responses wait while there are too many, and
 * let other requests run after each megabyte.
 */
export class UnreadBytes extends ByteBudget {
  readonly #waiting = new Set<() => void>();
  #iterationBytes = 0;
  /** When this iteration's first bytes were added, by `performance.now()`. */
  #begunAt = 0;
  #isScheduled = false;

  /** Whether the budget is exhausted, so that nothing more is sent until some client reads. */
  get isUsedUp(): boolean {
    return this.bytes >= this.bytesMax;
  }

  get #isFull(): boolean {
    return this.isUsedUp || this.#iterationBytes >= iterationBytesMax;
  }

  override add(bytes: number): void {
    super.add(bytes);
    this.#iterationBytes += bytes;
    if (this.#iterationBytes >= largeBytes) this.#schedule();
  }

  override release(bytes: number): void {
    super.release(bytes);
    if (this.#waiting.size > 0) this.#schedule();
  }

  /** Returns whether more may be sent now. Otherwise calls `retry` later, once. */
  canSend(retry: () => void): boolean {
    if (!this.#isFull) return true;
    this.#waiting.add(retry);
    this.#schedule();
    return false;
  }

  /**
   * Waits for capacity, allowing one large response per event loop iteration. Returns undefined if
   * a response of about `bytes` can be built immediately.
   * @param isGone if it returns true once there is capacity, the promise stays pending.
   */
  capacity(bytes: number, isGone = () => false): Promise<void> | undefined {
    if (bytes < largeBytes) return undefined;
    if (!this.#isFull) {
      this.#claimIteration();
      return undefined;
    }
    return new Promise((resolve) => {
      const retry = (): void => {
        if (isGone() || !this.canSend(retry)) return;
        this.#claimIteration();
        resolve();
      };
      this.canSend(retry);
    });
  }

  #claimIteration(): void {
    this.#iterationBytes = iterationBytesMax;
    this.#schedule();
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#begunAt = performance.now();
    setImmediate(this.#endIteration);
  }

  readonly #endIteration = (): void => {
    // Small requests need several iterations, so pause for as long as the sending took.
    const pauseMs =
      this.#iterationBytes < iterationBytesMax ? 0 : performance.now() - this.#begunAt;
    if (pauseMs > 0 && this.#waiting.size > 0) setTimeout(this.#startIteration, pauseMs);
    else this.#startIteration();
  };

  readonly #startIteration = (): void => {
    this.#isScheduled = false;
    this.#iterationBytes = 0;
    let left = resumedMax;
    for (const retry of this.#waiting) {
      if (this.#isFull || left-- === 0) break;
      this.#waiting.delete(retry);
      retry();
    }
    if (this.#waiting.size > 0 && !this.isUsedUp) this.#schedule();
  };
}

/** The part of {@link UnreadBytes} that belongs to one response or connection. */
export class UnreadShare {
  readonly #all: UnreadBytes;
  #bytes = 0;
  #isClosed = false;

  constructor(all: UnreadBytes) {
    this.#all = all;
  }

  /** Counts bytes until the returned function is called, which is the callback of the write. */
  add(bytes: number): () => void {
    if (this.#isClosed) return () => {};
    this.#bytes += bytes;
    this.#all.add(bytes);
    return () => {
      if (this.#isClosed) return;
      this.#bytes -= bytes;
      this.#all.release(bytes);
    };
  }

  /** Call when the connection closes: the callbacks of pending writes may then never run. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#all.release(this.#bytes);
  }
}
