import { type Client, DeadlineError, type Session } from '@lockstep/client';
import { admissionOf, outageOf, whenAborted } from '@lockstep/client/internal';
import type { SessionSource } from '../queue/session-source.ts';
import { isUnderLock } from '../tasks/task-context.ts';

/**
 * Reusable controllers from earlier waits. A new one is cheap in isolation, but on Node 26, 100 lock
 * workers ran about a tenth slower without this pool.
 */
const controllerPool: AbortController[] = [];
const poolSizeMax = 1_000;

function newController(): AbortController {
  const controller = new AbortController();
  // Keep one listener. Otherwise Node deletes a Map entry, and that Map retains memory from earlier
  // waits (see TransientMap).
  controller.signal.addEventListener('abort', () => {}, { once: true });
  return controller;
}

export interface WaitEnds {
  readonly signal: AbortSignal | undefined;
  /** In milliseconds. */
  readonly timeoutMs: number | undefined;
  /** When the timeout started, on the client's monotonic clock. Default: now. */
  readonly beganAt?: number | undefined;
  /** What is being waited for, as named in the timeout error. */
  readonly what: string;
  /** The `lockName` of the timeout error. */
  readonly lockName?: string | undefined;
  /** Returns what a timeout reports now. Default: `lock` after {@link WaitDeadline.queued}. */
  readonly waitedFor?: (() => 'store' | 'lock') | undefined;
  /** Describes the lock's holder for the timeout error, if it is known. */
  readonly holder?: (() => string | undefined) | undefined;
  /**
   * Whether to keep waiting while the client closes, until its sessions end. Running tasks may need
   * the lock, and an unhandled rejection would crash the process. By default, only code that holds
   * a lock keeps waiting.
   */
  readonly outlastsClosing?: boolean | undefined;
}

/**
 * Combines the signal of the caller, a timeout, the loss of the session and the closing of the
 * client. Unlike `AbortSignal.any`, {@link stop} removes the listeners, which would otherwise
 * accumulate on the session.
 */
export class WaitDeadline {
  readonly #ended = controllerPool.pop() ?? newController();
  readonly #cleanups: (() => void)[] = [];
  readonly #isAdmitted: () => boolean;
  #waitsFor: 'store' | 'lock' = 'store';
  #hasTimedOut = false;

  /**
   * @param session may contain just the client if the wait starts before the session is known; see
   * {@link currentSession}.
   */
  constructor(
    { client, lost }: { readonly client: Client; readonly lost?: AbortSignal | undefined },
    ends: WaitEnds,
  ) {
    const isNested = isUnderLock(client);
    this.#isAdmitted = admissionOf(client, isNested ? 'under a task' : 'plain');
    const { signal, timeoutMs, what, outlastsClosing = isNested } = ends;
    this.#endOn(signal);
    this.#endOn(lost);
    if (!outlastsClosing) this.#endOn(client.closing);
    if (timeoutMs === undefined || this.signal.aborted) return;
    const late = (): void => {
      const outage = outageOf(client, timeoutMs);
      const waitedFor = outage === undefined ? (ends.waitedFor?.() ?? this.#waitsFor) : 'store';
      const why =
        waitedFor === 'lock' ? ends.holder?.() : (outage ?? 'the cluster did not respond in time');
      this.#hasTimedOut = true;
      const message = `${what} could not be acquired within ${timeoutMs} ms${why ? `: ${why}` : ''}`;
      const { lockName } = ends;
      const error = new DeadlineError(message, undefined, waitedFor);
      this.end(lockName === undefined ? error : Object.assign(error, { lockName }));
    };
    const { clock } = client;
    const passedMs = ends.beganAt === undefined ? 0 : clock.now() - ends.beganAt;
    this.#cleanups.push(clock.after(Math.max(0, timeoutMs - passedMs), late));
  }

  get signal(): AbortSignal {
    return this.#ended.signal;
  }

  get hasTimedOut(): boolean {
    return this.#hasTimedOut;
  }

  /** Notes that others are ahead in the queue, so that a timeout means that the lock is taken. */
  queued(): void {
    this.#waitsFor = 'lock';
  }

  /**
   * True once the client is closing and the tasks that were running at `close` have finished. Only
   * code that holds a lock may then start another.
   */
  get isTooLate(): boolean {
    return !this.#isAdmitted();
  }

  /**
   * The synchronous fast path of {@link currentSession}. Returns undefined if it would have to
   * wait.
   */
  openSession(source: SessionSource): Session | undefined {
    const session = source.latest ?? source;
    // Only an open session has time remaining, which makes the casts below safe.
    if (session.remainingMs() <= 0 || this.isTooLate) return undefined;
    this.#endOn((session as Session).lost);
    return session as Session;
  }

  /**
   * Returns the session, or its replacement if it was lost. From then on, losing it ends the wait.
   * If {@link isTooLate} is true, blocks until the wait ends.
   * @throws ClosedError if the session was closed; the reason of {@link signal}; any session error.
   */
  async currentSession(source: SessionSource): Promise<Session> {
    const open = this.openSession(source);
    if (open !== undefined) return open;
    const current = await Promise.race([source.current(), this.untilEnded()]);
    this.#endOn(current.lost);
    return this.isTooLate ? this.untilEnded() : current;
  }

  end(reason: unknown): void {
    this.#ended.abort(reason);
  }

  /**
   * Removes the listeners and the timer.
   * @param isUnused true if nothing uses the signal anymore, so that another wait can reuse it.
   */
  stop(isUnused = false): void {
    for (const undo of this.#cleanups) undo();
    if (isUnused && !this.signal.aborted && controllerPool.length < poolSizeMax)
      controllerPool.push(this.#ended);
  }

  #endOn(signal: AbortSignal | undefined): void {
    if (signal !== undefined)
      this.#cleanups.push(whenAborted(signal, (reason) => this.end(reason)));
  }

  /** Rejects with the reason of {@link signal}. */
  untilEnded(): Promise<never> {
    return new Promise((_, reject) => {
      this.#cleanups.push(whenAborted(this.signal, reject));
    });
  }
}
