/**
 * Counts the keys that a request processes, and tells it when to yield to the event loop. The first
 * pause depends only on the number of existing keys, so it is the same on all members.
 */
export class YieldBudget {
  readonly #keysPerStep: number;
  #untilPause: number;
  #keys = 0;

  /** @param keysPerStep the keys processed between pauses. Deleting 500 takes 1 to 2 ms. */
  constructor(keysPerStep: number, keysInFirstStep = keysPerStep) {
    this.#keysPerStep = keysPerStep;
    this.#untilPause = keysInFirstStep;
  }

  /**
   * True if the request has processed enough keys that it may have paused. All members agree on
   * this once the request is complete.
   */
  get isLong(): boolean {
    return this.#keys >= this.#keysPerStep;
  }

  /** Counts a read or written key. Returns true if a pause is due. */
  visit(exists = true): boolean {
    if (exists) this.#keys++;
    if (--this.#untilPause > 0) return false;
    this.#untilPause = this.#keysPerStep;
    return true;
  }
}
