/** Limits the response bytes of one connection that its client has not read yet. */
export class SendQuota {
  readonly #bytesMax: number;
  /** Waiting writes in order, at most one per stream. */
  readonly #waiting = new Set<() => void>();
  #unreadBytes = 0;
  /** The size of the responses that are being sent in parts. */
  #reservedBytes = 0;
  #progressAt = 0;

  /** @param bytesMax above this limit, responses are queued without being encoded. */
  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** False if a response must wait until the client has read earlier responses. */
  get isFree(): boolean {
    return this.#hasRoom && this.#waiting.size === 0;
  }

  get #hasRoom(): boolean {
    return Math.max(this.#unreadBytes, this.#reservedBytes) < this.#bytesMax;
  }

  /**
   * Queues `write` until the connection is under its limit. It must call {@link hold} or
   * {@link reserve} synchronously.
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
  }

  release(bytes: number, now: number): void {
    this.#progressAt = now;
    this.#unreadBytes -= bytes;
    this.#resume();
  }

  /** Counts a response whose parts aren't encoded yet, or ends that if the number is negative. */
  reserve(bytes: number): void {
    this.#reservedBytes += bytes;
    if (bytes < 0) this.#resume();
  }

  #resume(): void {
    for (const write of this.#waiting) {
      if (!this.#hasRoom) return;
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
