/**
 * Ties locks to a job's task. The worker thread renews all locks that are requested in the task's
 * async context, but only those that the task awaits share its time limit.
 */
import type { Session } from '@lockstep/client';
import { LinkedController, SharedSession, whenAborted } from '@lockstep/client/internal';
import { AsyncLocalStorage } from '#async-context';
import type { SessionSource } from '../queue/session-source.ts';
import { holderOfCaller } from './task-context.ts';

interface JobTask {
  /** The job's own session, whose lease the thread is already renewing. */
  readonly session: Session;
  /**
   * How long the thread renews the task's locks. May be infinite, and is 0 for a job without the
   * thread.
   */
  readonly maxMs: number;
  /** Aborts when the task reaches its time limit. */
  readonly late: AbortSignal;
  /** Aborts when the task has returned or thrown. */
  readonly over: AbortSignal;
}

const lockContext = new AsyncLocalStorage<TaskLocks>();

/**
 * Has the renewal thread keep alive every session on which one call of a job's task requests a
 * lock.
 */
export class TaskLocks {
  readonly #task: JobTask;
  readonly #beganAt: number;
  /** The job's term, whose stack frame awaits the task. */
  readonly #term = holderOfCaller();
  readonly #holds = new Map<Session, Promise<void>>();

  private constructor(task: JobTask) {
    this.#task = task;
    this.#beganAt = task.session.client.clock.now();
  }

  static during<Result>(task: JobTask, work: () => Result): Result {
    return lockContext.run(new TaskLocks(task), work);
  }

  /** Returns the source of the session for a lock that the caller requests now. */
  static sourceFor(given: SessionSource): SessionSource {
    const locks = TaskLocks.#renewedForCaller();
    return locks === undefined ? given : locks.#heldSource(given);
  }

  /**
   * Returns the time limit of the calling task, unless it has passed: cleanup code may still take
   * locks.
   */
  static deadline(): AbortSignal | undefined {
    const locks = TaskLocks.#forCaller();
    return locks === undefined || locks.#task.late.aborted ? undefined : locks.#task.late;
  }

  /**
   * Settles like `work`, and calls `abort` if the calling task awaits the result when it reaches
   * its time limit. Async context alone proves nothing, because queues pass it on to unrelated
   * work.
   */
  static limit<Result>(work: Promise<Result>, abort: (reason: unknown) => void): Promise<Result> {
    const locks = TaskLocks.#forCaller();
    if (locks === undefined || locks.#task.late.aborted) return work;
    let forget = (): void => {};
    const check = async (): Promise<never> => {
      const reason = await new Promise((resolve) => {
        forget = whenAborted(locks.#task.late, resolve);
      });
      if (locks.#term?.awaitsCaller()) abort(reason);
      return new Promise(() => {});
    };
    // Async stack traces lead through a race, but end at a promise with two handlers. This way both
    // the check and the deadlock detection inside `work` can see which tasks await them.
    return Promise.race([work, check()]).finally(() => forget());
  }

  /**
   * Keeps the entries of a lock until the returned controller aborts, even if the session is lost
   * in an outage that its lease survives.
   */
  static keep(session: Session, keys: readonly string[]): AbortController | undefined {
    const locks = TaskLocks.#renewedForCaller();
    if (locks === undefined) return undefined;
    const done = new AbortController();
    for (const key of keys) void locks.#hold(session, { key }, done.signal);
    return done;
  }

  static #forCaller(): TaskLocks | undefined {
    const locks = lockContext.getStore();
    return locks === undefined || locks.#task.over.aborted ? undefined : locks;
  }

  static #renewedForCaller(): TaskLocks | undefined {
    const locks = TaskLocks.#forCaller();
    return locks !== undefined && locks.#task.maxMs > 0 ? locks : undefined;
  }

  #heldSource(given: SessionSource): SessionSource {
    const source = given instanceof SharedSession ? given.forTasks(this.#task.maxMs) : given;
    return {
      client: source.client,
      outlastsLoss: source.outlastsLoss,
      // Returning 0 makes the request call `current`, so that the thread renews the lease before
      // the lock is acquired.
      remainingMs: () => 0,
      current: async () => {
        const session = await source.current();
        // Stop renewing if the session is lost, or the task's next request would wait behind its
        // own stale entry.
        if (!this.#holds.has(session))
          this.#holds.set(session, this.#hold(session, undefined, session.lost));
        await this.#holds.get(session);
        return session;
      },
    };
  }

  async #hold(
    session: Session,
    entry: { key: string } | undefined,
    end: AbortSignal,
  ): Promise<void> {
    const { session: ofJob, maxMs, over } = this.#task;
    if (session === ofJob) return;
    const hold = await session.hold(entry, this.#beganAt + maxMs - ofJob.client.clock.now());
    whenAborted(new LinkedController(over, end).signal, hold.release);
  }
}
