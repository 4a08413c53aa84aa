/** An item that stores its index in {@link OpenCalls}. */
export interface Indexed {
  index: number;
}

/**
 * The open calls, in an unordered array. A Set that changes this often leaves old hash tables
 * behind, which keep finished calls in memory until the next full garbage collection. That cost a
 * sixth of all CPU time.
 */
export class OpenCalls<Call extends Indexed> {
  readonly #calls: Call[] = [];

  add(call: Call): void {
    call.index = this.#calls.length;
    this.#calls.push(call);
  }

  /** Removes a call by moving the last one into its index. Must be called exactly once per call. */
  remove(call: Call): void {
    const last = this.#calls.pop();
    if (last === undefined || last === call) return;
    last.index = call.index;
    this.#calls[call.index] = last;
  }

  /** Returns a copy, since calls may end during a loop. */
  list(): readonly Call[] {
    return [...this.#calls];
  }
}
