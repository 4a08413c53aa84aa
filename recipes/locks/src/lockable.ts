import type { Client } from '@lockstep/client';
import {
  checkedOptions,
  checkedValues,
  invalid,
  keepOpen,
  type OptionRules,
  optionRule as rule,
} from '@lockstep/client/internal';
import { type LockRequest, tryLock, waitForLock } from './acquisition.ts';
import type { Lock, Ownership } from './lock.ts';
import { type LockSpec, lockSpecsOf } from './lock-spec.ts';
import { measuredWait, type WaitDetails } from './measured-wait.ts';
import { runsOf } from './reentry.ts';
import { type RunLimit, runLimitRules, runTask, type Task } from './run-task.ts';
import { type LockLeaseOptions, type SessionSource, sessionSource } from './session-source.ts';

export interface AcquireOptions {
  /** Aborts the wait. */
  readonly signal?: AbortSignal | undefined;
  /** The maximum wait in milliseconds. By default, the wait only ends with the session. */
  readonly timeoutMs?: number | undefined;
  /**
   * Called with the position in the queue (1 is next) when waiting begins, and when the client directly ahead leaves the
   * queue. Not called when other clients leave, because each waiting client only watches the one directly ahead.
   */
  readonly onQueued?: ((position: number) => void) | undefined;
}

export interface TryOptions {
  readonly signal?: AbortSignal | undefined;
}

export type RunOptions = AcquireOptions & RunLimit;

const tryRules: OptionRules<TryOptions> = { signal: rule.signal };
const acquireRules: OptionRules<AcquireOptions> = {
  ...tryRules,
  timeoutMs: rule.orText({
    ...rule.ms,
    must: `${rule.ms.must}; to acquire without waiting, use tryAcquire`,
  }),
  onQueued: rule.function,
};

/**
 * The base class of all locks. Clients acquire a lock in the order of their requests.
 *
 * A client puts at most 100 of its waits into the queue of one lock, so that a burst does not slow
 * the cluster. Further waits line up inside the process, where other processes can overtake them.
 * `onQueued`, `inspect` and the search for deadlocks see only the waits in the queue.
 */
export abstract class Lockable<
  Held extends Lock = Lock,
  Options extends TryOptions = Record<never, never>,
> {
  abstract readonly name: string;
  protected readonly session: SessionSource;
  #acquireRules: OptionRules | undefined;

  /** @param session with a client, its locks share a session that it opens and closes. */
  constructor(session: SessionSource | Client, options?: LockLeaseOptions) {
    this.session = sessionSource(session, options);
  }

  static sessionOf(lock: Lockable): SessionSource {
    return lock.session;
  }

  /** The additional options of this kind of lock. */
  protected get ownOptionNames(): OptionRules {
    return {};
  }

  /** Returns the queues to enter. */
  abstract [lockSpecsOf](options?: Options): readonly LockSpec[];
  protected abstract hold(ownership: Ownership): Held;

  /**
   * Acquires the lock, and waits for it if necessary. A free lock costs one round trip. On an error, leaves the queue. If the
   * session was lost, all its locks share a new one. If it is lost during the wait, a lock that was made with a client enters the
   * queue again.
   * @throws DeadlineError after `timeoutMs`; the signal's reason; LeaseLostError if the session of the lock is lost; LockLostError
   * if the queue entry is deleted; ReentryError after 10 s if a task that holds the lock awaits this wait; DeadlockError after 8 s if tasks
   * wait for each other; ClosedError if the client or the session is closed; any error of a write.
   */
  async acquire(given: AcquireOptions & Options = {} as AcquireOptions & Options): Promise<Held> {
    this.#acquireRules ??= { ...acquireRules, ...this.ownOptionNames };
    const request = this.#request(checkedOptions('acquire()', given, this.#acquireRules));
    return await measuredWait(request, () => waitForLock(request));
  }

  /** Acquires the lock without waiting. Resolves with undefined if it is not free. */
  async tryAcquire(given: Options = {} as Options): Promise<Held | undefined> {
    const options = checkedOptions('tryAcquire()', given, { ...tryRules, ...this.ownOptionNames });
    const request = this.#request(options);
    return await measuredWait(request, () => tryLock(request));
  }

  /**
   * Acquires the lock, runs a task, and releases the lock: `run(({ signal, token, txn }) => ...)`.
   * If the lock is lost during the task, `signal` and `lost` abort, and `run` throws a
   * LockLostError even if the task succeeds. `signal` also aborts when the client is being closed:
   * the task keeps the lock until it has finished, for at most the `drainMs` of `client.close()`.
   *
   * A DeadlineError has `waitedFor`: `lock` or `store` after `timeoutMs`, and `task` after `maxMs`.
   * Without `timeoutMs`, the call waits through an outage. The exception is a client that has no
   * lease yet: its call fails like a write. So a worker that calls `run` in a loop should log each
   * error and continue, unless the error is a ClosedError.
   * @throws the errors of {@link acquire}; the error of the task; LockLostError, with the error of the task as `cause`, or its
   * return value as `result`.
   */
  async run<Result>(
    task: Task<Held, Result>,
    options: RunOptions & Options = {} as RunOptions & Options,
  ): Promise<Result> {
    const limit = checkedRun('run()', task, options);
    const waited = this.#keepOpen();
    let lock: Held;
    try {
      lock = await this.acquire(withoutLimit(options));
    } finally {
      waited?.();
    }
    return await runTask(lock, this[lockSpecsOf](), task, limit);
  }

  /**
   * Like {@link run}, but only if the lock is free.
   * @returns undefined if it is not, otherwise an object with the result of the task.
   */
  async tryRun<Result>(
    task: Task<Held, Result>,
    options: RunLimit & Options = {} as RunLimit & Options,
  ): Promise<{ readonly result: Result } | undefined> {
    const limit = checkedRun('tryRun()', task, options);
    const lock = await this.tryAcquire(withoutLimit(options)).finally(this.#keepOpen());
    return lock && { result: await runTask(lock, this[lockSpecsOf](), task, limit) };
  }

  /** Tasks may have started a wait without awaiting it, such as for a mail. A client that is being closed lets it finish too. */
  #keepOpen(): (() => void) | undefined {
    const { client } = this.session;
    const around = runsOf(client);
    if (around.length === 0) return undefined;
    return keepOpen(client, () => around.some((run) => run.awaitsCaller()));
  }

  #request(options: AcquireOptions & Options): LockRequest<Held> & WaitDetails {
    const { name, session: source } = this;
    const { signal, timeoutMs, onQueued } = options;
    const claims = this[lockSpecsOf](options);
    const kind = (claims.length === 1 ? claims[0]?.kind : undefined) ?? 'several';
    const hold = (ownership: Ownership): Held => this.hold(ownership);
    return { client: source.client, source, name, kind, claims, signal, timeoutMs, onQueued, hold };
  }
}

function checkedRun(what: string, task: unknown, options: RunLimit): RunLimit {
  if (typeof task === 'function') return checkedValues(what, options, runLimitRules);
  throw invalid(`the task is of type ${typeof task}; it must be a function`);
}

/** Returns the options for the wait, to which `maxMs` is unknown. */
function withoutLimit<Options extends RunLimit>(options: Options): Options {
  const isPlain = typeof options === 'object' && options !== null && options.maxMs === undefined;
  return isPlain ? options : { ...options, maxMs: undefined };
}
