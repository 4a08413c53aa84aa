/** What can make a request give up. */
export interface Limits {
  readonly timeoutMs: number | undefined;
  readonly signal: AbortSignal | undefined;
}

const remembered = 8;
/** Waits within this factor of each other count as equally long, since timers can be late. */
const tolerance = 1.25;
/** How many aborts must agree before the next one is predicted, in all and as a share. */
const agreeingMin = 3;
const agreeingShare = 3 / 4;

/** The deadlines that a client's requests for one lock have recently run into. */
export class RecentDeadlines {
  /** The longest of them, or 0. */
  longestMs = 0;
  #latest: readonly { readonly ms: number; readonly isAbort: boolean }[] = [];
  /** How long a request with a new signal is expected to wait before it is aborted. */
  #abortMs: number | undefined;
  readonly #signals = new WeakSet<AbortSignal>();

  /** Returns whether a request that waits for this long outlasts the others. */
  isOutlasted(waitMs: number): boolean {
    return waitMs > withTolerance(this.longestMs);
  }

  addTimeout(ms: number): void {
    this.#add(ms, false);
  }

  addAbort(ms: number): void {
    this.#add(ms, true);
  }

  /** Returns how long a request is expected to wait at most. Call it once for each request. */
  expectedMs({ timeoutMs = Infinity, signal }: Limits): number {
    // A signal that was seen before can't be a request's own timeout.
    if (signal === undefined || this.#signals.has(signal)) return timeoutMs;
    this.#signals.add(signal);
    return Math.min(timeoutMs, this.#abortMs ?? Infinity);
  }

  #add(ms: number, isAbort: boolean): void {
    this.#latest = [...this.#latest, { ms, isAbort }].slice(-remembered);
    const waitsMs = (aborts: boolean): number[] =>
      this.#latest.filter((one) => one.isAbort === aborts).map((one) => one.ms);
    this.#abortMs = commonWaitMs(waitsMs(true));
    this.longestMs = Math.max(this.#abortMs ?? 0, ...waitsMs(false));
  }
}

export function withTolerance(deadlineMs: number): number {
  return Math.ceil(tolerance * deadlineMs);
}

/**
 * A signal doesn't reveal its deadline, but timeouts abort their requests after about the same
 * time, whereas users cancel at any time. Returns that time, if there is one.
 */
function commonWaitMs(waitsMs: readonly number[]): number | undefined {
  const median = waitsMs.toSorted((one, other) => one - other)[waitsMs.length >> 1] ?? 0;
  // A few waits can agree by chance, so they have to agree more closely.
  const spread = 1 + ((tolerance - 1) / 2) * (waitsMs.length / remembered);
  const agreeing = waitsMs.filter((ms) => ms * spread >= median && ms <= median * spread).length;
  return agreeing >= Math.max(agreeingMin, agreeingShare * waitsMs.length) ? median : undefined;
}
