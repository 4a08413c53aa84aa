export class StallTimer {
  readonly #late: () => void;
  #timer: NodeJS.Timeout | undefined;

  constructor(ms: number, late: () => void) {
    this.#late = late;
    this.set(ms);
  }

  /** @param ms milliseconds from now; 0 disables the timer. */
  set(ms: number): void {
    this.stop();
    if (ms > 0) this.#timer = setTimeout(this.#late, ms);
  }

  restart(): void {
    this.#timer?.refresh();
  }

  stop(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
  }
}
