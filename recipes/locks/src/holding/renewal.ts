import type { Session } from '@lockstep/client';
import {
  type HoldOptions,
  inBackground,
  type LeaseHold,
  LinkedController,
  noEntries,
  whenAborted,
  whenSessionsEnd,
} from '@lockstep/client/internal';
import { jobTaskOfCaller, type RunningTask } from '../tasks/job-task-limit.ts';

/**
 * How many TTLs a holder without a time limit can delay its successor if it may have stopped
 * working: one that was told of its loss, or a leader whose event loop is blocked.
 */
export const overstayTtlsMax = 6;

/** What a holder that was told of its loss may still be doing. */
interface Loss {
  /** False for a lock from `acquire` or `campaign`, which may never be released. */
  readonly hasTask: boolean;
  /** Deletes the entries once the renewal has run out. */
  withdraw(): void;
}

/**
 * Keeps a held lock's entries alive when its session can't, and decides for how long. The lease
 * renewer enforces the limit, because timers can't fire while a task blocks the event loop.
 *
 * A time limit, the holder's own or that of the job whose task took the lock, ends the renewal one
 * TTL later. Without one, a loss ends it after {@link overstayTtlsMax} TTLs.
 */
export class Renewal {
  readonly #session: Session;
  readonly #hold: LeaseHold;
  readonly #isJob: boolean;
  /** The job task that took the lock, until that task ends. */
  #jobTask: RunningTask | undefined;
  /** Created on first use, because most locks have nothing to clean up. */
  #cleanups: (() => void)[] | undefined;
  #cancelExpiry: (() => void) | undefined;
  /** When the holder reaches its own `maxMs`, by the monotonic clock. */
  #endsAt = Infinity;
  #loss: Loss | undefined;
  /** When the default limit of a lost lock runs out, once it applies. */
  #overstayEndsAt: number | undefined;
  isOver = false;

  constructor(session: Session, token: number, options: HoldOptions = {}) {
    this.#session = session;
    this.#hold = session.hold(token, options);
    this.#isJob = options.claim !== undefined;
    this.#jobTask = this.#isJob ? undefined : jobTaskOfCaller();
    if (this.#jobTask === undefined) return;
    this.#update();
    holdForJobTask(session);
    const stopListening = whenAborted(this.#jobTask.over, () => {
      this.#jobTask = undefined;
      this.#update();
    });
    this.whenOver(stopListening);
  }

  /** Sets the holder's time limit, counting from now. */
  limit(maxMs: number): void {
    this.#endsAt = this.#session.client.clock.now() + maxMs;
    this.#update();
  }

  /** Called when the holder has been told that the lock is lost, but may still be working. */
  noteLoss(loss: Loss): void {
    const { client, endedBy } = this.#session;
    // Nothing renews the lease of a closed session or client, so no timer may remain.
    if (endedBy === 'close' && !this.#isJob) return this.end();
    this.#loss = loss;
    this.#update();
    if (!this.#isJob) this.whenOver(whenSessionsEnd(client, () => this.end()));
  }

  /** Calls `run` when the renewal ends, or immediately if it already has. */
  whenOver(run: () => void): void {
    if (this.isOver) return run();
    this.#cleanups ??= [];
    this.#cleanups.push(run);
  }

  /** Returns how long the holder may continue if the event loop stays blocked. */
  remainingMs(): number {
    return Math.floor(this.#hold.remainingMs() - this.#session.marginMs);
  }

  /** See {@link LeaseHold.isClaimed}. */
  isClaimed(): boolean {
    return this.#hold.isClaimed();
  }

  end(): void {
    this.isOver = true;
    this.#cancelExpiry?.();
    for (const run of this.#cleanups?.splice(0) ?? []) run();
    this.#hold.release();
  }

  /** Ends once the holder has deleted its entries, so that the renewer doesn't get there first. */
  endAfter(deleting: Promise<unknown>): void {
    this.limit(0);
    const end = (): void => this.end();
    deleting.then(end, end);
  }

  #update(): void {
    const { client, ttlMs, handoverDelayMs } = this.#session;
    const limitEndsAt = Math.min(this.#endsAt, this.#jobTask?.endsAt ?? Infinity) + ttlMs;
    if (this.#isOverstaying())
      this.#overstayEndsAt ??= client.clock.now() + overstayTtlsMax * ttlMs;
    const until = Math.min(limitEndsAt, this.#overstayEndsAt ?? Infinity) + handoverDelayMs;
    this.#hold.endAt(until);
    // Give the renewer a TTL to delete the entries first.
    if (this.#loss !== undefined && !this.#isJob) this.#expireAt(until + ttlMs, this.#loss);
  }

  #isOverstaying(): boolean {
    if (this.#loss === undefined || this.#endsAt !== Infinity || this.#isJob) return false;
    // A job reports a task that doesn't end, so the tasks within it need no default limit.
    return !(this.#jobTask !== undefined && this.#loss.hasTask);
  }

  /** Frees a lost hold that has run out, because its holder may never release it. */
  #expireAt(time: number, { withdraw }: Loss): void {
    this.#cancelExpiry?.();
    if (this.isOver || time === Infinity) return;
    const { clock } = this.#session.client;
    this.#cancelExpiry = inBackground(() =>
      clock.after(Math.max(0, time - clock.now()), () => {
        this.end();
        withdraw();
      }),
    );
  }
}

/** Keeps a session alive until the caller's job task ends, so that its locks find a fresh lease. */
export function holdForJobTask(session: Session): void {
  const task = jobTaskOfCaller();
  if (task === undefined || task.sessions.has(session)) return;
  task.sessions.add(session);
  const hold = session.hold(noEntries);
  hold.endAt(task.endsAt + session.ttlMs + session.handoverDelayMs);
  const end = new LinkedController(task.over, session.lost);
  whenAborted(end.signal, () => {
    end.unlink();
    hold.release();
  });
}
