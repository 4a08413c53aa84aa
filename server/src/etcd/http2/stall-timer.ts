export class StallTimer {
  readonly #onTimeout: () => void;
  #timer: NodeJS.Timeout | undefined;

  constructor(ms: number, onTimeout: () => void) {
    this.#onTimeout = onTimeout;
    this.set(ms);
  }

  /** @param ms milliseconds from now; 0 disables the timer. */
  set(ms: number): void {
    this.stop();
    if (ms > 0) this.#timer = setTimeout(this.#onTimeout, ms);
  }

  restart(): void {
    this.#timer?.refresh();
  }

  stop(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
  }
}
