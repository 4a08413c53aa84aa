/** Starts the calls of one connection in order, although some must wait for their token's check. */
export class CallOrder {
  /** Resolves when the last waiting call has started; undefined if none is waiting. */
  #last: Promise<void> | undefined;

  /**
   * Calls `start` immediately unless an earlier call is waiting.
   * @param start returns a promise if the call must wait. Must not throw or reject.
   */
  add(start: () => Promise<void> | undefined): void {
    const started = this.#last === undefined ? start() : this.#last.then(start);
    if (started === undefined) return;
    this.#last = started;
    void started.then(() => {
      if (this.#last === started) this.#last = undefined;
    });
  }
}
