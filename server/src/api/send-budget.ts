import { ByteBudget } from './byte-budget.ts';

/**
 * Responses of at least this size count as large, and are paced. Smaller ones encode in under a
 * millisecond.
 */
export const largeBytes = 64 * 1024;
/** Bytes to send per event loop iteration, which takes a few milliseconds. The rest waits. */
export const iterationBytesMax = 1024 * 1024;
/** Waiting callers to resume per iteration. */
const resumedMax = 64;

/**
 * Limits the memory used by responses and events that clients haven't read yet. Watches and large
 * responses wait while the budget is exhausted, and yield to other requests after each megabyte.
 */
export class SendBudget extends ByteBudget {
  /** The bytes that don't count toward the limit; see {@link SendBudgetShare}. */
  exemptBytes = 0;
  readonly #waiting = new Set<() => void>();
  #iterationBytes = 0;
  /** When this iteration's first bytes were added, by `performance.now()`. */
  #begunAt = 0;
  #isScheduled = false;

  /** Whether the budget is exhausted, so that nothing more is sent until some client reads. */
  override get isUsedUp(): boolean {
    return this.bytes - this.exemptBytes >= this.bytesMax;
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
   * @param isGone whether the client has disconnected, in which case the promise never settles.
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
    // After a full iteration, pause for as long as the sending took, since small requests need
    // several iterations to complete.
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

/**
 * The part of {@link SendBudget} that belongs to one response or connection, which stops sending
 * when it has too many unread bytes. A single revision can be larger than the whole budget, so a
 * share counts for at most half of it.
 */
export class SendBudgetShare {
  readonly #budget: SendBudget;
  #bytes = 0;
  #isClosed = false;

  constructor(all: SendBudget) {
    this.#budget = all;
  }

  /**
   * Counts bytes as unread. Returns a function that releases them, for use as the write callback.
   */
  add(bytes: number): () => void {
    this.change(bytes);
    return () => this.change(-bytes);
  }

  /** Adds unread bytes, or releases them if the number is negative. */
  change(bytes: number): void {
    if (this.#isClosed) return;
    const budget = this.#budget;
    const half = budget.bytesMax / 2;
    budget.exemptBytes += Math.max(0, this.#bytes + bytes - half) - Math.max(0, this.#bytes - half);
    this.#bytes += bytes;
    if (bytes > 0) budget.add(bytes);
    else budget.release(-bytes);
  }

  /**
   * Releases all remaining bytes. Call this when the connection closes, since pending write
   * callbacks may never run.
   */
  close(): void {
    this.change(-this.#bytes);
    this.#isClosed = true;
  }
}
