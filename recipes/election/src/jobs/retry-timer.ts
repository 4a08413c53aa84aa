import type { Clock } from '@lockstep/client';
import type { JobKeys } from './job-key-reader.ts';
import { isSameAttempt, type TaskCallState } from './job-step.ts';

/**
 * Times the retries of one term. A record has the time of its retry by the clock of the replica
 * that planned it, which may differ from this one's.
 */
export class RetryTimer {
  readonly #clock: Clock;
  readonly #delayMs: number;
  readonly #token: number;
  /** When the retry that was planned for `retryAt` is due, by this replica's two clocks. */
  #due: { readonly retryAt: number; readonly wall: number; readonly now: number } | undefined;

  /** @param token the term's fencing token. */
  constructor(clock: Clock, retryDelayMs: number, token: number) {
    this.#clock = clock;
    this.#delayMs = retryDelayMs;
    this.#token = token;
  }

  /** Returns the time until the planned retry, which is negative if it is overdue. */
  remainingMs({ record: { phase }, recordRevision }: JobKeys, call: TaskCallState): number {
    if (phase.kind !== 'retrying') return Infinity;
    const { retryAt, run } = phase;
    const [wall, now] = [this.#clock.wall(), this.#clock.now()];
    if (this.#due?.retryAt !== retryAt) {
      // A replica that was standing by when the attempt failed takes over immediately, so it can
      // wait for the whole delay without comparing clocks.
      const isOwn = call.kind === 'ended' && isSameAttempt(call.run, run);
      const wasHandedOver = !isOwn && this.#token < recordRevision;
      const ms = wasHandedOver ? this.#delayMs : Math.min(retryAt - wall, this.#delayMs);
      this.#due = { retryAt, wall: wall + ms, now: now + ms };
    }
    // Only the wall clock advances while the host is suspended, but it can also be set back.
    return Math.min(this.#due.wall - wall, this.#due.now - now);
  }
}
