import { whenAborted } from './abort-listener.ts';
import type { Clock } from './clock.ts';

/**
 * A controller that also aborts with the first of its sources. When the work is over, call `abort`
 * or `unlink`, so that the sources forget the controller.
 *
 * It replaces `AbortSignal.any` and `AbortSignal.timeout`. Node keeps a signal of `any` and its
 * listeners for as long as a source lives, and Node 20 can collect a `timeout` before it fires.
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

  /** Leaves the sources and cancels the timer, without an abort. */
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

/** Returns the reason of a signal, which the functions of Node wrap; other errors as they are. */
export function reasonBehind(error: unknown): unknown {
  return error instanceof Error && error.name === 'AbortError' ? error.cause : error;
}
