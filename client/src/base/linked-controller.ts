import { whenAborted } from './abort-listener.ts';
import type { Clock } from './clock.ts';

/**
 * An abort controller that also aborts when any of its source signals does. Call `abort` or
 * `unlink` when the work is done, so that the sources release it.
 *
 * It replaces `AbortSignal.any` and `AbortSignal.timeout`. Node retains an `any` signal and its
 * listeners for as long as a source lives, and a `timeout` signal ignores the client's clock.
 */
export class LinkedController {
  readonly #controller = new AbortController();
  readonly #links: (() => void)[] = [];
  readonly signal: AbortSignal = this.#controller.signal;

  constructor(...sources: readonly (AbortSignal | undefined)[]) {
    for (const source of sources) {
      if (source === undefined || this.signal.aborted) continue;
      this.#links.push(whenAborted(source, (reason) => this.abort(reason)));
    }
  }

  /** Also aborts after `ms` milliseconds, with a DOMException named TimeoutError. */
  abortAfter(clock: Pick<Clock, 'after'>, ms: number): this {
    const late = (): void =>
      this.abort(new DOMException(`timed out after ${ms} ms`, 'TimeoutError'));
    if (!this.signal.aborted) this.#links.push(clock.after(ms, late));
    return this;
  }

  abort(reason?: unknown): void {
    this.unlink();
    this.#controller.abort(reason);
  }

  /** Detaches from the sources and cancels the timer without aborting. */
  unlink(): void {
    for (const unlink of this.#links.splice(0)) unlink();
  }

  /** Calls `work` with the signal, and unlinks when the work has ended. */
  async during<Result>(work: (signal: AbortSignal) => Promise<Result>): Promise<Result> {
    try {
      return await work(this.signal);
    } finally {
      this.unlink();
    }
  }
}

/** Unwraps the abort reason from Node's AbortError. Returns other errors unchanged. */
export function reasonBehind(error: unknown): unknown {
  return error instanceof Error && error.name === 'AbortError' ? error.cause : error;
}
