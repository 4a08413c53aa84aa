import { initialWindow } from './frames.ts';

/** The flow-control window for incoming data on a stream or connection (RFC 9113, 5.2). */
export class ReceiveWindow {
  readonly #size: number;
  #left: number;
  #consumed = 0;

  constructor(size = initialWindow) {
    this.#size = size;
    this.#left = size;
  }

  take(bytes: number): boolean {
    this.#left -= bytes;
    return this.#left >= 0;
  }

  /** Returns the increment for a WINDOW_UPDATE frame; 0 until half of the window is consumed. */
  giveBack(bytes: number): number {
    this.#consumed += bytes;
    if (this.#consumed < this.#size / 2) return 0;
    const more = this.#consumed;
    this.#left += more;
    this.#consumed = 0;
    return more;
  }
}
