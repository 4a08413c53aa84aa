import { RequestError } from '@lockstep/client/internal/protocol';

/** A write that has waited longer is rejected, because its client may have given up. */
const waitMsMax = 3_000;
/** The limit for writes that arrive during an overload. Most are retries with little time left. */
const overloadedWaitMsMax = 300;
/**
 * The queue's pace is that of the fastest of this many recent writes, so one slow write sheds
 * nothing.
 */
const paceSamples = 4;

interface Waiter {
  readonly sinceMs: number;
  admit(): void;
  reject(error: Error): void;
}

export function overloadError(): RequestError {
  return new RequestError(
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
  /** Set from when the queue overflows until it is idle. */
  #isOverloaded = false;

  constructor(monotonicMs: () => number) {
    this.#monotonicMs = monotonicMs;
  }

  get isBusy(): boolean {
    return this.#isBusy;
  }

  /** @throws RequestError (rejects) `too_many_requests`, in which case `write` was not called. */
  async run<Reply>(sinceMs: number, write: () => Promise<Reply>): Promise<Reply> {
    if (this.#isOverloaded && this.#waiters.length >= this.#writesWithin(overloadedWaitMsMax))
      throw overloadError();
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
      if (next === undefined) {
        this.#isOverloaded = false;
        return;
      }
      this.#isBusy = this.#monotonicMs() - next.sinceMs <= waitMsMax;
      if (this.#isBusy) next.admit();
      else next.reject(overloadError());
    }
    for (const waiter of this.#waiters.splice(this.#writesWithin(waitMsMax))) {
      this.#isOverloaded = true;
      waiter.reject(overloadError());
    }
  }

  #writesWithin(ms: number): number {
    return Math.ceil(ms / Math.min(...this.#recentMs));
  }
}
