import type { Session, TxnBuilder } from '@lockstep/client';
import { invalid, messageOf } from '@lockstep/client/internal';
import { type Lock, LockLostError } from '@lockstep/locks';
import { detectLoss } from '@lockstep/locks/internal';
import { ExecutionError } from './errors.ts';

const durationMsMax = 24 * 60 * 60 * 1_000;

/** One or more locks that were acquired together, with the interface of a Redlock lock. */
export class RedlockLock implements AsyncDisposable {
  /** The locked resources, without duplicates. */
  readonly resources: readonly string[];
  /** The lock key for the first resource, which is unique to this acquisition. */
  readonly value: string;
  readonly #session: Session;
  readonly #lock: Lock;
  readonly #lost = new AbortController();
  readonly #ended: (lock: RedlockLock) => void;
  /** When the lock expires, on both clocks; undefined for {@link Redlock.using}. */
  #expiresAt: { readonly now: number; readonly wall: number } | undefined;
  #cancelExpiry: () => void = () => {};
  #isReleased = false;
  #releasing: Promise<boolean> | undefined;

  /** @internal Use `redlock.acquire`. */
  constructor(made: {
    readonly resources: readonly string[];
    readonly session: Session;
    readonly lock: Lock;
    readonly durationMs: number | undefined;
    readonly ended: (lock: RedlockLock) => void;
  }) {
    this.resources = made.resources;
    this.#session = made.session;
    this.#lock = made.lock;
    this.#ended = made.ended;
    this.value = made.lock.key;
    // Bind every public method, so that callers can destructure them.
    this.txn = this.txn.bind(this);
    this.remainingMs = this.remainingMs.bind(this);
    this.assertHeld = this.assertHeld.bind(this);
    this.extend = this.extend.bind(this);
    this.release = this.release.bind(this);
    this.giveUp = this.giveUp.bind(this);
    // On Node 24, `await using` rejects a function that `bind` returned.
    const dispose = this[Symbol.asyncDispose];
    this[Symbol.asyncDispose] = () => dispose.call(this);
    const { lost } = made.lock;
    const lose = (): void => this.#lose(lost.reason);
    if (lost.aborted) lose();
    else lost.addEventListener('abort', lose, { once: true });
    if (made.durationMs !== undefined) this.#setExpiry(made.durationMs);
  }

  /** @internal */
  get session(): Session {
    return this.#session;
  }

  /** The fencing token, which is larger than that of every earlier holder of these resources. */
  get token(): number {
    return this.#lock.token;
  }

  /** Returns a transaction that commits only while all of the locks are held. */
  txn(): TxnBuilder<readonly [], readonly []> {
    return this.#lock.txn();
  }

  /**
   * The wall-clock time until which the locks are guaranteed to be held, in milliseconds since the
   * Unix epoch. It advances with each renewal, and is in the past once the locks are lost.
   */
  get expiration(): number {
    const { clock } = this.#session.client;
    return clock.wall() + this.remainingMs();
  }

  /**
   * Aborts with a LockLostError when the locks may have expired, when their duration has elapsed,
   * or when they are released.
   */
  get lost(): AbortSignal {
    return this.#lost.signal;
  }

  /**
   * Returns how many more milliseconds the locks are guaranteed to be held, or 0 if they are lost.
   * Accurate even if the event loop was blocked.
   */
  remainingMs(): number {
    const left = this.#lock.remainingMs();
    if (this.lost.aborted) return 0;
    const untilExpiry = this.#untilExpiry();
    if (untilExpiry <= 0) this.#expire();
    return this.lost.aborted ? 0 : Math.min(left, untilExpiry);
  }

  /**
   * @throws LockLostError if the locks may have expired. Accurate even if the event loop was
   * blocked.
   */
  assertHeld(): void {
    detectLoss(this);
    this.lost.throwIfAborted();
  }

  /**
   * Extends the locks to `duration` milliseconds from now. The lease TTL does not change, so the
   * locks are still lost in an outage that lasts as long as the `duration` passed to `acquire`.
   * @returns this lock.
   * @throws ExecutionError if the lock is lost or the cluster does not respond.
   * @throws InvalidError if the duration is invalid.
   */
  async extend(duration: number): Promise<this> {
    const durationMs = checkedDuration(duration);
    const { client, leaseId } = this.#session;
    try {
      this.assertHeld();
      if (this.#expiresAt !== undefined) this.#setExpiry(durationMs);
      // Don't await the renewal, whose response can wait for the member's next tick. A read
      // confirms instead that the member has a quorum and the locks are still held.
      client.leases.keepAlive(leaseId, { signal: this.lost }).catch(() => {});
      await this.txn().commit({ signal: this.lost });
      this.assertHeld();
    } catch (error) {
      throw new ExecutionError(`the lock could not be extended: ${messageOf(error)}`, error);
    }
    return this;
  }

  /** Releases the locks. @throws ExecutionError if they were already lost. */
  async release(): Promise<void> {
    const wasLost = !this.#isReleased && this.remainingMs() <= 0;
    this.#isReleased = !wasLost;
    const reason: unknown = wasLost ? this.lost.reason : undefined;
    const held = await this.giveUp();
    if (wasLost || !held) {
      throw new ExecutionError('the lock was lost before it was released', reason);
    }
  }

  /** Releases the locks. Never rejects. @returns false if they were already lost. */
  giveUp(): Promise<boolean> {
    this.#releasing ??= this.#giveUp();
    return this.#releasing;
  }

  /**
   * @internal A `using` routine is only signaled to stop, and keeps its locks until it finishes.
   */
  async quit(): Promise<void> {
    if (this.#expiresAt !== undefined) await this.giveUp();
    else this.#lose(new LockLostError('quit() was called'));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.giveUp();
  }

  async #giveUp(): Promise<boolean> {
    this.#lose(new LockLostError('the lock was released'));
    this.#cancelExpiry();
    const held = await this.#lock.release().catch(() => false);
    await this.#session.close();
    this.#ended(this);
    return held;
  }

  #untilExpiry(): number {
    if (this.#expiresAt === undefined) return Number.POSITIVE_INFINITY;
    const { clock } = this.#session.client;
    const { now, wall } = this.#expiresAt;
    return Math.floor(Math.min(now - clock.now(), wall - clock.wall()));
  }

  #setExpiry(durationMs: number): void {
    const { clock } = this.#session.client;
    this.#expiresAt = { now: clock.now() + durationMs, wall: clock.wall() + durationMs };
    this.#cancelExpiry();
    this.#cancelExpiry = clock.after(durationMs, () => this.#expire());
  }

  /** Like the expiry of a Redis key, except that `lost` aborts before the locks are released. */
  #expire(): void {
    this.#lose(
      new LockLostError('the lock was released: its duration elapsed before it was extended'),
    );
    this.giveUp().catch(() => {});
  }

  /**
   * Aborts `lost` without releasing the locks, because the code that they protect may still be
   * running.
   */
  #lose(reason: unknown): void {
    if (!this.lost.aborted) this.#lost.abort(reason);
  }
}

/** @throws InvalidError if the duration is not positive or exceeds a day. */
export function checkedDuration(duration: number): number {
  if (Number.isFinite(duration) && duration > 0 && duration <= durationMsMax) return duration;
  throw invalid(`duration must be more than 0 ms and at most one day, but got ${duration}`);
}
