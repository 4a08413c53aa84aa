/**
 * Load shedding keeps an overloaded lock from collapsing.
 *
 * Under overload, the waiter at the head of a FIFO queue is always about to give up. If waiters give
 * up faster than a write completes, nearly every turn goes to one that has already left. When a
 * client sees this, its waiters leave at a random moment just before they would give up. That thins
 * out the head of the queue, so those that remain have time to take their turn.
 */
import type { Clock } from '@lockstep/client';

/** The weight of the latest sample in a moving average. */
const smoothing = 1 / 8;
/** A lock is collapsing if it sits idle for more than this share of the time despite a backlog. */
const idleShareMax = 0.25;
/** How long an observation applies. */
const observationTtlMs = 5_000;
/** The length of the shedding window, in write latencies. */
const windowWrites = 10;
/**
 * The rate at which waiters are shed across the window. About one in 20 (e^3) stays until the end.
 */
const decay = 3;
const abortsCompared = 4;

/** Decides when one client sheds its waiters for one lock. */
export class LoadShedder {
  readonly #clock: Clock;
  #idleShare = 0;
  #writeMs: number | undefined;
  #collapsedAt = -Infinity;
  #aborts: readonly { readonly at: number; readonly afterMs: number }[] = [];
  readonly #signals = new WeakSet<AbortSignal>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Records how much of the lock was idle when a waiter gave up, and how long its removal took. */
  recordRemoval(idleShare: number, writeMs: number): void {
    this.#idleShare += smoothing * (idleShare - this.#idleShare);
    this.#writeMs ??= writeMs;
    this.#writeMs += smoothing * (writeMs - this.#writeMs);
    if (this.#idleShare > idleShareMax) this.#collapsedAt = this.#clock.now();
  }

  recordAbort(afterMs: number): void {
    this.#aborts = [...this.#aborts, { at: this.#clock.now(), afterMs }].slice(-abortsCompared);
  }

  /** How long before it would give up a waiter may be shed. */
  get windowMs(): number {
    return windowWrites * (this.#writeMs ?? 0);
  }

  /**
   * A signal doesn't reveal its deadline, but if the latest waits were all aborted after about the
   * same time, the next one probably will be too. Returns that time, or Infinity.
   */
  predictAbortMs(signal: AbortSignal): number {
    // Predict nothing for a reused signal, which can't be a per-request timeout.
    if (this.#signals.has(signal)) return Infinity;
    this.#signals.add(signal);
    const waits = this.#aborts.filter(({ at }) => this.#isRecent(at)).map(({ afterMs }) => afterMs);
    const [shortest, longest] = [Math.min(...waits), Math.max(...waits)];
    const agree = waits.length === abortsCompared && longest - shortest <= this.windowMs;
    return agree ? shortest : Infinity;
  }

  get isActive(): boolean {
    return this.#isRecent(this.#collapsedAt);
  }

  /** Returns how early a queued waiter with `leftMs` to go should leave, or 0 if it should stay. */
  pickLeadMs(windowMs: number, leftMs: number): number {
    const leadMs = windowMs * (1 + Math.log(this.#clock.random()) / decay);
    // Skip the rounding below if a short timeout has truncated the window.
    if (windowMs < this.windowMs) return Math.max(0, leadMs);
    // Leaving on common ticks of the wall clock lets members batch the removals of all clients.
    const tickMs = 2 ** Math.floor(Math.log2(Math.max(1, windowMs / 2)));
    const endsAt = this.#clock.wall() + leftMs;
    return Math.max(0, endsAt - Math.ceil((endsAt - leadMs) / tickMs) * tickMs);
  }

  #isRecent(at: number): boolean {
    return this.#clock.now() - at < observationTtlMs;
  }
}
