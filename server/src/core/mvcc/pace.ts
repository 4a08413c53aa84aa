/**
 * Determines when a request pauses. The first pause depends on the number of existing keys alone, so it is the same on
 * all members.
 */
export class Pace {
  readonly #keysPerStep: number;
  #untilPause: number;
  #keys = 0;

  /** @param keysPerStep deleting 500 keys takes one to two milliseconds. */
  constructor(keysPerStep: number, keysInFirstStep = keysPerStep) {
    this.#keysPerStep = keysPerStep;
    this.#untilPause = keysInFirstStep;
  }

  /** True if the request visits so many keys that it may pause. The same on all members when the request is complete. */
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
