import type { Session } from '@lockstep/client';
import {
  type HoldOptions,
  type LeaseHold,
  LinkedController,
  noEntries,
  whenAborted,
} from '@lockstep/client/internal';
import { jobTaskOfCaller, type RunningTask } from '../tasks/job-task-limit.ts';

/**
 * How many TTLs a holder without a time limit can delay its successor if it may have stopped
 * working: a task that was told of its loss, or a leader whose event loop is blocked.
 */
export const overstayTtlsMax = 6;

/**
 * Keeps a held lock's entries alive when its session can't, and decides for how long. The lease
 * renewer enforces the limit, because timers can't fire while a task blocks the event loop.
 *
 * A time limit, the holder's own or that of the job whose task took the lock, ends the renewal one
 * TTL later.
 */
export class Renewal {
  readonly #session: Session;
  readonly #hold: LeaseHold;
  readonly #isJob: boolean;
  /** The job task that took the lock, until that task ends. */
  #jobTask: RunningTask | undefined;
  #stopListening: (() => void) | undefined;
  /** When the holder reaches its own `maxMs`, by the monotonic clock. */
  #endsAt = Infinity;
  #isLost = false;
  isOver = false;

  constructor(session: Session, token: number, options: HoldOptions = {}) {
    this.#session = session;
    this.#hold = session.hold(token, options);
    this.#isJob = options.claim !== undefined;
    this.#jobTask = this.#isJob ? undefined : jobTaskOfCaller();
    if (this.#jobTask === undefined) return;
    this.#update();
    holdForJobTask(session);
    this.#stopListening = whenAborted(this.#jobTask.over, () => {
      this.#jobTask = undefined;
      this.#update();
    });
  }

  /** Sets the holder's time limit, counting from now. */
  limit(maxMs: number): void {
    this.#endsAt = this.#session.client.clock.now() + maxMs;
    this.#update();
  }

  /** Called when the holder's task has been told that the lock is lost, but is still running. */
  noteLoss(): void {
    this.#isLost = true;
    this.#update();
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
    this.#stopListening?.();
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
    const endsAt = Math.min(this.#endsAt, this.#jobTask?.endsAt ?? Infinity);
    // A job reports a task that doesn't end, so neither it nor its locks need a default limit.
    const isInJob = this.#isJob || this.#jobTask !== undefined;
    const isOverstaying = this.#isLost && endsAt === Infinity && !isInJob;
    const until = isOverstaying ? client.clock.now() + overstayTtlsMax * ttlMs : endsAt + ttlMs;
    this.#hold.endAt(until + handoverDelayMs);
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
