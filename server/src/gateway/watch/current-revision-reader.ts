/**
 * Reads the cluster's revision. Callers share requests, but never one already in flight, whose
 * answer might predate a write that the caller has seen.
 */
export class CurrentRevisionReader {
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
