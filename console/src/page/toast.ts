const shownMs = 15_000;

export interface Message {
  readonly text: string;
  readonly isFault?: boolean;
  readonly undo?: (() => void) | undefined;
}

/**
 * A temporary message with the result of the user's last action. Errors stay until they are
 * dismissed.
 */
export class Toast {
  readonly #changed: () => void;
  #message: Message | undefined;
  #timer: ReturnType<typeof setTimeout> | undefined;

  constructor(changed: () => void) {
    this.#changed = changed;
  }

  get message(): Message | undefined {
    return this.#message;
  }

  show(message: Message | undefined): void {
    clearTimeout(this.#timer);
    this.#message = message;
    if (message !== undefined && message.isFault !== true) {
      this.#timer = setTimeout(() => this.show(undefined), shownMs);
    }
    this.#changed();
  }
}
