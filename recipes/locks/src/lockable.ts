import { type CallOptions, type Client, LeaseLostError, type Session } from '@lockstep/client';
import {
  checkedOptions,
  checkedValues,
  invalid,
  keepOpen,
  type OptionRules,
  optionRule as rule,
} from '@lockstep/client/internal';
import { admit } from './admission.ts';
import { type Claim, claimsOf } from './claim.ts';
import { untilTurnOrDeadlock } from './deadlock.ts';
import { closedErrorHere, isOutage } from './errors.ts';
import type { Lock, Ownership } from './lock.ts';
import { measuredWait } from './measured-wait.ts';
import { abandon, leave, QueueEntry } from './queue-entry.ts';
import { runsOf } from './reentry.ts';
import { type RunLimit, runLimitRules, runTask, type Task } from './run-task.ts';
import { type LockLeaseOptions, type SessionSource, sessionSource } from './session-source.ts';
import { removeStaleEntries } from './stale-entry.ts';
import { noDeadline, WaitDeadline } from './wait-deadline.ts';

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
  #what: string | undefined;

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
  abstract [claimsOf](options?: Options): readonly Claim[];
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
    const options = checkedOptions('acquire()', given, this.#acquireRules);
    const claims = this[claimsOf](options);
    const { timeoutMs, signal } = options;
    const beganAt = this.session.client.clock.now();
    const wait = (): Promise<Held> => this.#wait(claims, options, beganAt);
    const outlastsOutage = (hasWaited: boolean): boolean =>
      signal?.aborted !== true &&
      (timeoutMs === undefined ? hasWaited : this.session.client.clock.now() - beganAt < timeoutMs);
    return await this.#measured(claims, signal, () => this.#persist(wait, outlastsOutage));
  }

  async #wait(
    claims: readonly Claim[],
    { timeoutMs, onQueued, signal: given }: AcquireOptions,
    beganAt: number,
  ): Promise<Held> {
    const { client } = this.session;
    this.#what ??= `the lock ${JSON.stringify(this.name)}`;
    const ends = { signal: given, timeoutMs, beganAt, what: this.#what, outlastsClosing: true };
    const explain = closedErrorHere(client);
    const deadline = new WaitDeadline({ client }, ends);
    const { turn, leave: leaveLine } = admit(client, this.name, claims);
    let isHeld = false;
    try {
      if (turn !== undefined) {
        deadline.queued();
        await Promise.race([turn, deadline.untilEnded()]);
      }
      const { signal } = deadline;
      const session =
        deadline.openSession(this.session) ?? (await deadline.currentSession(this.session));
      const call = { signal, timeoutMs: noDeadline };
      signal.throwIfAborted();
      if (claims.some(({ stale }) => stale !== undefined))
        await removeAllStale(session, claims, call);
      // A semaphore has an additional condition, its limit. Checking it first saves two round trips.
      const triesFirst = claims.some(({ admit }) => admit !== undefined);
      const found = triesFirst ? await takeIfFree(session, claims, call) : 'taken';
      const isFree = found !== 'taken' && found !== 'changed';
      const entries = isFree ? found : await QueueEntry.take(session, claims, call);
      const waits = !isFree && (triesFirst || entries.some(({ hasTurn }) => !hasTurn));
      try {
        // Permits that are requested at the same time need not wait for each other.
        if (waits && !(found === 'changed' && (await admitsOnly(claims, entries, signal)))) {
          deadline.queued();
          const turns = waitForTurns(claims, entries, { signal, onQueued });
          await untilTurnOrDeadlock(turns, { client, claims, entries, deadline });
        }
        signal.throwIfAborted();
      } catch (error) {
        deadline.end(error);
        abandon(entries);
        throw error;
      }
      if (deadline.isTooLate) return await refuse(entries, deadline);
      const lock = this.#toLock(session, claims, entries);
      isHeld = true;
      return lock;
    } catch (error) {
      throw explain(error);
    } finally {
      leaveLine();
      deadline.stop(isHeld);
    }
  }

  /** Acquires the lock without waiting. Resolves with undefined if it is not free. */
  async tryAcquire(given: Options = {} as Options): Promise<Held | undefined> {
    const options = checkedOptions('tryAcquire()', given, { ...tryRules, ...this.ownOptionNames });
    const claims = this[claimsOf](options);
    const { signal } = options;
    const attempt = (): Promise<Held | undefined> => this.#try(claims, signal);
    return await this.#measured(claims, signal, () => this.#persist(attempt));
  }

  async #try(claims: readonly Claim[], given: AbortSignal | undefined): Promise<Held | undefined> {
    const { client } = this.session;
    const ends = { signal: given, timeoutMs: undefined, what: this.name, outlastsClosing: true };
    const explain = closedErrorHere(client);
    const deadline = new WaitDeadline({ client }, ends);
    try {
      const { signal } = deadline;
      const session = await deadline.currentSession(this.session);
      await removeAllStale(session, claims, { signal });
      const found = await takeIfFree(session, claims, { signal });
      // Any new key below the name is a change, so another attempt of the same kind might never succeed.
      const entries = found === 'changed' ? await takeIfNext(session, claims, signal) : found;
      if (entries === 'taken') return undefined;
      if (deadline.isTooLate) return await refuse(entries, deadline);
      return this.#toLock(session, claims, entries);
    } catch (error) {
      throw explain(error);
    } finally {
      deadline.stop();
    }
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
    return await runTask(lock, this[claimsOf](), task, limit);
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
    return lock && { result: await runTask(lock, this[claimsOf](), task, limit) };
  }

  /** Tasks may have started a wait without awaiting it, such as for a mail. A client that is being closed lets it finish too. */
  #keepOpen(): (() => void) | undefined {
    const { client } = this.session;
    const around = runsOf(client);
    if (around.length === 0) return undefined;
    return keepOpen(client, () => around.some((run) => run.awaitsCaller()));
  }

  #measured<Result>(
    claims: readonly Claim[],
    signal: AbortSignal | undefined,
    wait: () => Promise<Result>,
  ): Promise<Result> {
    const [{ kind: only = 'several' } = {}, ...more] = claims;
    const kind = more.length > 0 ? 'several' : only;
    const { client } = this.session;
    const { name } = this;
    return measuredWait({ client, signal, name, kind }, wait);
  }

  /**
   * Repeats an attempt whose session was lost, unless the caller has opened the session: nothing was held.
   * @param outlastsOutage returns whether to repeat it also while no member answers. A first attempt without a time limit is not,
   * because its endpoints may be wrong.
   */
  async #persist<Result>(
    attempt: () => Promise<Result>,
    outlastsOutage?: (hasWaited: boolean) => boolean,
  ): Promise<Result> {
    for (let hasWaited = false; ; hasWaited = true) {
      try {
        return await attempt();
      } catch (error) {
        // An AmbiguousError comes from the grant of a lease that may exist, and then expires. An early DeadlineError is of a call.
        const goesOn =
          error instanceof LeaseLostError || (isOutage(error) && outlastsOutage?.(hasWaited));
        if (!goesOn || this.session.outlastsLoss !== true) throw error;
      }
    }
  }

  /** @throws LeaseLostError if the lease of the session has expired. */
  #toLock(session: Session, claims: readonly Claim[], entries: readonly QueueEntry[]): Held {
    try {
      session.assertValid();
    } catch (error) {
      // No retries: the keys are deleted with the lease anyway. This only avoids a hand-over delay.
      leave(entries).catch(() => {});
      throw error;
    }
    const guards = entries.map((entry, at) => claims[at]?.guard?.(entry) ?? entry.condition);
    return this.hold({ session, places: entries, guards });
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

/** Leaves the queues to other clients, and rejects when the closing client has ended. */
function refuse(entries: readonly QueueEntry[], deadline: WaitDeadline): Promise<never> {
  abandon(entries);
  return deadline.untilEnded();
}

async function removeAllStale(
  session: Session,
  claims: readonly Claim[],
  call: CallOptions,
): Promise<void> {
  for (const { stale } of claims) {
    if (stale !== undefined) await removeStaleEntries(session, stale, call);
  }
}

async function takeIfFree(
  session: Session,
  claims: readonly Claim[],
  call: CallOptions,
): Promise<readonly QueueEntry[] | 'taken' | 'changed'> {
  const conditions = await Promise.all(claims.map((claim) => claim.free(call)));
  if (conditions.includes(undefined)) return 'taken';
  const all = conditions.flatMap((each) => each ?? []);
  return (await QueueEntry.takeIf(session, claims, all, call)) ?? 'changed';
}

/** Enters the queues, and leaves them again if it would have to wait. */
async function takeIfNext(
  session: Session,
  claims: readonly Claim[],
  signal: AbortSignal,
): Promise<readonly QueueEntry[] | 'taken'> {
  const entries = await QueueEntry.take(session, claims, { signal });
  try {
    const turns = entries.map(
      (entry, at) => claims[at]?.tryAdmit?.(entry, signal) ?? entry.isNext(signal),
    );
    if (!(await Promise.all(turns)).includes(false)) return entries;
    await leave(entries);
    return 'taken';
  } catch (error) {
    abandon(entries);
    throw error;
  }
}

/** Admits the entry of a single claim, if that needs no wait. */
async function admitsOnly(
  [claim, ...more]: readonly Claim[],
  [entry]: readonly QueueEntry[],
  signal: AbortSignal,
): Promise<boolean> {
  if (more.length > 0 || entry === undefined) return false;
  return (await claim?.tryAdmit?.(entry, signal)) === true;
}

function waitForTurns(
  claims: readonly Claim[],
  entries: readonly QueueEntry[],
  waiting: {
    readonly signal: AbortSignal;
    readonly onQueued: ((position: number) => void) | undefined;
  },
): Promise<unknown> {
  const { signal, onQueued } = waiting;
  const positions = entries.map(() => 0);
  const report = (at: number, position: number): void => {
    const reported = Math.max(...positions);
    positions[at] = position;
    const highest = Math.max(...positions);
    if (highest !== reported && highest > 0) onQueued?.(highest);
  };
  return Promise.all(
    entries.map(async (entry, at) => {
      const admit = claims[at]?.admit;
      // The first entry in the queue of a semaphore may have to wait for the limit, and then has position 1.
      const head = admit === undefined ? 0 : 1;
      await entry.waitForTurn({
        signal,
        onQueued: onQueued && ((before) => report(at, before + head)),
      });
      if (admit !== undefined) await admit(entry, signal, () => report(at, head));
      positions[at] = 0;
    }),
  );
}
