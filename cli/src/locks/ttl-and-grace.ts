import { durationMs, UsageError } from '../framework/index.ts';

export interface LockTimeOptions {
  readonly ttl: string;
  readonly grace?: string;
}

export interface LockTimes {
  /** The TTL of the lease, in seconds. */
  readonly ttl: number;
  /** Margin before the lease expires at which the lock is treated as lost. */
  readonly marginMs: number;
  /** Time between SIGTERM and SIGKILL. */
  readonly graceMs: number;
}

const ttlMin = 2;
const graceMsDefault = 5_000;

/**
 * Derives the lock's timing from --ttl and --grace. The margin covers the grace period and clock
 * drift, so that the command has exited before another client can acquire the lock.
 * @throws UsageError if less than half of the TTL is left for renewals: one late renewal would lose
 * the lock.
 */
export function lockTimes(options: LockTimeOptions, runsCommand: boolean): LockTimes {
  const ttlMs = durationMs(options.ttl, '--ttl');
  const ttl = ttlMs / 1_000;
  if (!Number.isInteger(ttl) || ttl < ttlMin) {
    throw new UsageError(
      `--ttl is "${options.ttl}"; it must be a whole number of seconds, ${ttlMin} or more`,
    );
  }
  if (!runsCommand) {
    if (options.grace === undefined) return { ttl, marginMs: driftMs(ttl), graceMs: 0 };
    throw new UsageError('--grace requires a command after "--"');
  }
  const graceMs =
    options.grace === undefined
      ? Math.min(graceMsDefault, ttlMs / 4)
      : durationMs(options.grace, '--grace');
  if (!graceFitsTtl(ttl, graceMs)) {
    let enough = ttl + 1;
    while (!graceFitsTtl(enough, graceMs)) enough++;
    const most = ttlMs / 2 - driftMs(ttl);
    throw new UsageError(
      `--grace ${options.grace} is too long for --ttl ${options.ttl}: half of the TTL is reserved for ` +
        'renewals, and the command must exit before another client can acquire ' +
        `the lock. Use --ttl ${enough} or more, or --grace ${most}ms or less`,
    );
  }
  return { ttl, marginMs: driftMs(ttl) + graceMs, graceMs };
}

function graceFitsTtl(ttl: number, graceMs: number): boolean {
  return driftMs(ttl) + graceMs <= (ttl * 1_000) / 2;
}

/** Returns the allowance for clock drift, which equals a session's default `marginMs`. */
function driftMs(ttl: number): number {
  return Math.max(500, ttl * 100);
}

export interface Clocks {
  readonly now: () => number;
  readonly wall: () => number;
}

const systemClocks: Clocks = { now: () => performance.now(), wall: () => Date.now() };
const sampleMs = 200;

/**
 * Tracks how much of the grace period is left once the lock is lost. If the loss is detected late,
 * as after the process or host was suspended, the delay is subtracted, because the lease expires
 * regardless.
 */
export class GraceWindow {
  readonly #graceMs: number;
  readonly #remainingMs: () => number;
  readonly #clocks: Clocks;
  readonly #timer: NodeJS.Timeout;
  /**
   * The time until which the lock is known to be held, on the monotonic clock and the wall clock.
   */
  #until = { now: 0, wall: 0 };

  /** @param remainingMs returns how long the lock is still known to be held, or 0. */
  constructor(graceMs: number, remainingMs: () => number, clocks = systemClocks) {
    this.#graceMs = graceMs;
    this.#remainingMs = remainingMs;
    this.#clocks = clocks;
    this.sample();
    // Sample regularly, because `remainingMs` returns 0 once the lock is lost, and `leftMs` needs
    // the last value before that.
    this.#timer = setInterval(() => this.sample(), sampleMs);
  }

  sample(): void {
    const left = this.#remainingMs();
    if (left <= 0) return;
    const { now, wall } = this.#clocks;
    this.#until = { now: now() + left, wall: wall() + left };
  }

  leftMs(): number {
    const { now, wall } = this.#clocks;
    const late = Math.max(now() - this.#until.now, wall() - this.#until.wall, 0);
    return Math.max(this.#graceMs - late, 0);
  }

  close(): void {
    clearInterval(this.#timer);
  }
}
