import type { Clock } from '../io-interfaces.ts';

/**
 * Each second maps to this many terms, and an election picks one at random. With correct clocks, a
 * term is never reused, even after a disk rollback. With wrong clocks, the chance that two
 * elections share a term is at most 1 in this number.
 */
export const termStepMax = 2 ** 16;
const termsStartMs = Date.UTC(2026, 0);
/**
 * Caps the time used for terms, so that even a wildly wrong clock stays below the term limit in
 * `message-check.ts`.
 */
const termSecondsMax = 2 ** 31;
/** Clock skew up to this amount is ignored. */
const toleranceMs = 10_000;

export function termAt(wallMs: number): number {
  return termStepMax * Math.min(Math.floor((wallMs - termsStartMs) / 1000), termSecondsMax);
}

export interface TimeContext {
  voters(): readonly string[];
  /** The time of the latest write. */
  storedSeconds(): number;
  clockDiffers(memberId: string, aheadMs: number): void;
}

/**
 * The time that a majority of members has reached, so that one wrong clock cannot skew write
 * timestamps.
 */
export class ClusterTime {
  readonly #clock: Clock;
  readonly #context: TimeContext;
  /** For each other member: its wall clock minus the monotonic clock of this one. */
  readonly #offsetsMs = new Map<string, number>();
  readonly #reported = new Set<string>();
  /** The cluster time minus this member's monotonic clock. */
  #shiftMs = 0;

  constructor(clock: Clock, host: TimeContext) {
    this.#clock = clock;
    this.#context = host;
  }

  recordPeerTime(memberId: string, wallMs: number): void {
    this.#offsetsMs.set(memberId, wallMs - this.#clock.monotonicMs());
    this.tick();
  }

  /**
   * Returns the cluster time. A jump in the local clock is ignored until the next tick has compared
   * it with the peers' clocks.
   */
  nowMs(): number {
    return this.#offsetsMs.size === 0
      ? this.#clock.wallMs()
      : this.#clock.monotonicMs() + this.#shiftMs;
  }

  seconds(): number {
    return Math.max(0, Math.floor(this.nowMs() / 1000));
  }

  tick(): void {
    const voters = this.#context.voters();
    for (const id of this.#offsetsMs.keys()) if (!voters.includes(id)) this.#offsetsMs.delete(id);
    const own = this.#clock.wallMs() - this.#clock.monotonicMs();
    const latestFirst = [own, ...this.#offsetsMs.values()].sort((one, other) => other - one);
    const reached = latestFirst[Math.floor(latestFirst.length / 2)] ?? own;
    this.#shiftMs = Math.abs(reached - own) > toleranceMs ? reached : own;
    const differing = this.#clockSkews();
    for (const id of this.#reported) if (!differing.has(id)) this.#reported.delete(id);
    for (const [id, aheadMs] of differing) {
      if (!this.#reported.has(id)) this.#context.clockDiffers(id, aheadMs);
      this.#reported.add(id);
    }
  }

  /** Returns how far ahead of the local clock each skewed peer's clock is. */
  #clockSkews(): Map<string, number> {
    const own = this.#clock.wallMs() - this.#clock.monotonicMs();
    const all = [...this.#offsetsMs].map(([id, offsetMs]) => [id, offsetMs - own] as const);
    return new Map(all.filter(([, aheadMs]) => Math.abs(aheadMs) > toleranceMs));
  }

  problems(nameOf: (memberId: string) => string): string[] {
    const problems = [...this.#clockSkews()].map(([id, aheadMs]) =>
      clockSkewMessage(nameOf(id), aheadMs),
    );
    const timestampProblem = this.timestampProblem();
    return timestampProblem === undefined ? problems : [...problems, timestampProblem];
  }

  /** Returns a warning if new writes would get a timestamp in the future. */
  timestampProblem(): string | undefined {
    const aheadMs = 1000 * this.#context.storedSeconds() - this.nowMs();
    if (aheadMs <= 6 * toleranceMs) return undefined;
    return (
      `an earlier write has a timestamp ${formatDuration(aheadMs)} in the future, and new writes inherit ` +
      'that timestamp. Fix the clocks, and use revisions instead of times. If the clocks are ' +
      'already correct, save a backup and compact at the current revision to discard the history with the bad timestamps'
    );
  }
}

export function clockSkewMessage(name: string, aheadMs: number): string {
  return `the clock on ${name} is ${formatDuration(Math.abs(aheadMs))} ${aheadMs > 0 ? 'ahead of' : 'behind'} this member's clock; synchronize the clocks`;
}

function formatDuration(ms: number): string {
  const seconds = Math.round(ms / 1000);
  if (seconds < 2 * 3_600) return `${seconds} s`;
  return seconds < 2 * 86_400
    ? `${Math.round(seconds / 3_600)} hours`
    : `${Math.round(seconds / 86_400)} days`;
}
