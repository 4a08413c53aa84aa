import { TableError } from '@lockstep/client/protocol';

/** A write that has waited longer is rejected, because its client may have given up. */
const waitMsMax = 3_000;
/** The queue's pace is that of the fastest of this many recent writes, so one slow write sheds nothing. */
const paceSamples = 4;

interface Waiter {
  readonly sinceMs: number;
  admit(): void;
  reject(error: Error): void;
}

export function overloadError(): TableError {
  return new TableError(
    'too_many_requests',
    'schema validation cannot keep up with the writes to this folder; combine them into a transaction or an import',
  );
}

/**
 * Runs the writes to one folder serially, because each would make the others' validation stale.
 * Writes that can't get their turn in time are rejected early, while their clients still listen.
 */
export class FolderQueue {
  readonly #monotonicMs: () => number;
  readonly #waiters: Waiter[] = [];
  readonly #recentMs: number[] = Array(paceSamples).fill(0);
  #isBusy = false;

  constructor(monotonicMs: () => number) {
    this.#monotonicMs = monotonicMs;
  }

  get isBusy(): boolean {
    return this.#isBusy;
  }

  /** @throws TableError (rejects) `too_many_requests`, in which case `write` was not called. */
  async run<Reply>(sinceMs: number, write: () => Promise<Reply>): Promise<Reply> {
    await new Promise<void>((admit, reject) => {
      this.#waiters.push({ sinceMs, admit, reject });
      this.#advance();
    });
    const beganMs = this.#monotonicMs();
    try {
      return await write();
    } finally {
      this.#recentMs.shift();
      this.#recentMs.push(this.#monotonicMs() - beganMs);
      this.#isBusy = false;
      this.#advance();
    }
  }

  #advance(): void {
    while (!this.#isBusy) {
      const next = this.#waiters.shift();
      if (next === undefined) return;
      this.#isBusy = this.#monotonicMs() - next.sinceMs <= waitMsMax;
      if (this.#isBusy) next.admit();
      else next.reject(overloadError());
    }
    const reachable = Math.ceil(waitMsMax / Math.min(...this.#recentMs));
    for (const waiter of this.#waiters.splice(reachable)) waiter.reject(overloadError());
  }
}
