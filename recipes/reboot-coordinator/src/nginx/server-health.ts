/** Decides what the results of a server's health checks mean for its place in nginx's list. */
import type { PollResult } from './agent-health.ts';
import type { Mark } from './server-list.ts';

/**
 * Every change reloads nginx, and each reload leaves old workers behind for as long as they have
 * open connections. A server that keeps failing therefore has to pass for twice as long each time.
 */
const holdMsMin = 5_000;
const holdMsMax = 5 * 60_000;
/** A server that has been in rotation for this long starts over. */
const stableMs = 10 * 60_000;

export class ServerHealth {
  mark: Mark | undefined;
  /** One failed check is tolerated. */
  #hasMissed = false;
  #holdMs = 0;
  #passingSince: number | undefined;
  #restoredAt = Number.NEGATIVE_INFINITY;

  constructor(mark: Mark | undefined) {
    this.mark = mark;
  }

  record({ kind }: PollResult, now: number): void {
    this.#passingSince = kind === 'serving' ? (this.#passingSince ?? now) : undefined;
    if (kind === 'drained') this.mark = kind;
    else if (kind === 'serving') this.#restoreIfDue(now);
    // A drained host stays drained until it passes a check, because it can't respond while it
    // reboots.
    else if (this.mark === undefined && this.#hasMissed) this.#markFailing(now);
    this.#hasMissed = kind === 'failed';
  }

  #markFailing(now: number): void {
    const isFlapping = now < this.#restoredAt + stableMs;
    this.#holdMs = isFlapping ? Math.min(Math.max(2 * this.#holdMs, holdMsMin), holdMsMax) : 0;
    this.mark = 'failing';
  }

  #restoreIfDue(now: number): void {
    if (this.mark === 'failing') {
      if (now < (this.#passingSince ?? now) + this.#holdMs) return;
      this.#restoredAt = now;
    }
    this.mark = undefined;
  }
}
