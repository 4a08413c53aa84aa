/**
 * Reads the revision of the cluster. Callers share requests, but not one that was sent before the call: its answer may be
 * older than a write that the caller knows.
 */
export class FreshRevision {
  readonly #read: () => Promise<number>;
  #running: Promise<unknown> = Promise.resolve();
  #next: Promise<number> | undefined;

  constructor(read: () => Promise<number>) {
    this.#read = read;
  }

  read(): Promise<number> {
    this.#next ??= this.#readAfter(this.#running);
    return this.#next;
  }

  async #readAfter(earlier: Promise<unknown>): Promise<number> {
    await earlier;
    this.#next = undefined;
    const reading = this.#read();
    this.#running = reading.catch(() => {});
    return reading;
  }
}
