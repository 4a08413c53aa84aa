import type { SendBudget } from '../../send-budget.ts';

export interface SendQuotaOptions {
  /**
   * Limit on one connection's unread bytes. Above it, responses are queued without being encoded.
   */
  readonly bytesMax: number;
  /** The budget shared by all connections. At its limit, range responses are refused. */
  readonly all: SendBudget;
}

/** Limits the response bytes of one connection that its client has not read yet. */
export class SendQuota {
  readonly #options: SendQuotaOptions;
  /** Waiting writes in order, at most one per stream. */
  readonly #waiting = new Set<() => void>();
  #unreadBytes = 0;
  #progressAt = 0;

  constructor(options: SendQuotaOptions) {
    this.#options = options;
  }

  /** Whether the budget shared by all connections still has capacity. */
  get isOpen(): boolean {
    return !this.#options.all.isUsedUp;
  }

  /** The unread bytes of all connections. */
  get all(): SendBudget {
    return this.#options.all;
  }

  /** False if a response must wait until the client has read earlier responses. */
  get isFree(): boolean {
    return this.#unreadBytes < this.#options.bytesMax && this.#waiting.size === 0;
  }

  /**
   * Queues `write` until the connection is under its limit. It must call {@link hold}
   * synchronously.
   */
  whenFree(write: () => void): void {
    this.#waiting.add(write);
  }

  forget(write: () => void): void {
    this.#waiting.delete(write);
  }

  /**
   * Counts bytes as unread.
   * @param now the current `performance.now()`.
   */
  hold(bytes: number, now: number): void {
    if (this.#unreadBytes === 0) this.#progressAt = now;
    this.#unreadBytes += bytes;
    this.#options.all.add(bytes);
  }

  release(bytes: number, now: number): void {
    this.#progressAt = now;
    this.#unreadBytes -= bytes;
    this.#options.all.release(bytes);
    for (const write of this.#waiting) {
      if (this.#unreadBytes >= this.#options.bytesMax) return;
      this.#waiting.delete(write);
      write();
    }
  }

  /**
   * Returns how long the client has read none of its pending responses; 0 if no response is
   * pending.
   */
  stalledMs(now: number): number {
    return this.#unreadBytes === 0 ? 0 : now - this.#progressAt;
  }
}
