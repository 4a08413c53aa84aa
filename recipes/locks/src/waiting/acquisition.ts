/** Acquires a lock: gets a session, enters the queues, waits if that is necessary, and holds the entries. */
import {
  type CallOptions,
  type Client,
  type Compare,
  DeadlineError,
  LeaseLostError,
  pause,
  type Session,
} from '@lockstep/client';
import { closedErrorMapper, isOutage } from '../errors.ts';
import type { Ownership } from '../lock.ts';
import type { LockSpec } from '../lock-spec.ts';
import { shedError, TimedWait } from '../overload/timed-wait.ts';
import { admit } from '../overload/waiter-throttle.ts';
import { abandon, leave, QueueEntry } from '../queue/queue-entry.ts';
import { removeStaleEntries } from '../queue/stale-entry.ts';
import { waitInQueues } from './queue-wait.ts';
import type { SessionSource } from './session-source.ts';
import { noDeadline, WaitDeadline, type WaitEnds } from './wait-deadline.ts';

/** One call of `acquire` or `tryAcquire`. */
export interface LockRequest<Held> {
  readonly client: Client;
  readonly source: SessionSource;
  readonly name: string;
  readonly specs: readonly LockSpec[];
  readonly signal: AbortSignal | undefined;
  readonly timeoutMs: number | undefined;
  readonly onQueued: ((position: number) => void) | undefined;
  hold(ownership: Ownership): Held;
}

/** Resolves when the lock is held. For errors, see `Lockable.acquire`. */
export async function waitForLock<Held>(request: LockRequest<Held>): Promise<Held> {
  const { client, source, name, specs, signal, timeoutMs } = request;
  const beganAt = client.clock.now();
  const what = `the lock ${JSON.stringify(name)}`;
  const timed = (timeoutMs ?? signal) === undefined ? undefined : new TimedWait(request, beganAt);
  const ends = {
    signal,
    timeoutMs,
    beganAt,
    what,
    holder: timed?.holder.bind(timed),
    outlastsClosing: true,
  };
  for (let isFirst = true; ; isFirst = false) {
    if (timed?.rejoinAt !== undefined) await waitOutsideQueue(client, ends, timed.rejoinAt);
    const explain = closedErrorMapper(client);
    const deadline = new WaitDeadline({ client }, ends);
    const admission = admit(client, name, specs);
    let lock: Held | undefined;
    try {
      if (admission.turn !== undefined) {
        deadline.queued();
        timed?.heldBack(deadline);
        await Promise.race([admission.turn, deadline.untilEnded()]);
        timed?.admitted();
      }
      const session = deadline.openSession(source) ?? (await deadline.currentSession(source));
      const entries = await enqueueAndWait(request, session, deadline, timed);
      if (deadline.signal.aborted || deadline.isTooLate)
        return await abandonAndReject(entries, deadline);
      lock = request.hold(ownershipOf(session, specs, entries));
      return lock;
    } catch (error) {
      if (error === shedError) continue;
      // Retry through an outage while time remains. A first attempt without a timeout fails
      // instead, because the endpoints may be wrong.
      const hasTime = timeoutMs === undefined ? !isFirst : client.clock.now() - beganAt < timeoutMs;
      const outlastsOutage = hasTime && signal?.aborted !== true;
      if (!shouldRetry(error, source, outlastsOutage))
        throw withCallerStack(explain(error), signal);
    } finally {
      admission.leave(lock !== undefined);
      timed?.stop();
      deadline.stop(lock !== undefined);
    }
  }
}

/**
 * Parks a waiter that left the queue because of load shedding until `rejoinAt`. It still fails only
 * when it times out or its signal aborts.
 */
async function waitOutsideQueue(client: Client, ends: WaitEnds, rejoinAt: number): Promise<void> {
  const deadline = new WaitDeadline({ client }, ends);
  deadline.queued();
  try {
    if (rejoinAt === Infinity) await deadline.untilEnded();
    await pause(client.clock, rejoinAt - client.clock.now(), deadline.signal);
    deadline.signal.throwIfAborted();
  } catch (error) {
    throw withCallerStack(error, ends.signal);
  } finally {
    deadline.stop();
  }
}

/**
 * Gives a timeout error the caller's stack. It was created in a timer, so its own stack doesn't
 * show who was waiting.
 */
function withCallerStack(error: unknown, signal: AbortSignal | undefined): unknown {
  if (error instanceof DeadlineError && error !== signal?.reason)
    Error.captureStackTrace?.(error, withCallerStack);
  return error;
}

/** Resolves with undefined if the lock is not free. */
export async function tryLock<Held>(request: LockRequest<Held>): Promise<Held | undefined> {
  const { client, source, name, specs } = request;
  const ends = { signal: request.signal, timeoutMs: undefined, what: name, outlastsClosing: true };
  for (;;) {
    const explain = closedErrorMapper(client);
    const deadline = new WaitDeadline({ client }, ends);
    try {
      const { signal } = deadline;
      const session = await deadline.currentSession(source);
      await removeAllStale(session, specs, { signal });
      const entries = await takeIfFree(session, specs, signal);
      if (entries === undefined) return undefined;
      if (deadline.isTooLate) return await abandonAndReject(entries, deadline);
      return request.hold(ownershipOf(session, specs, entries));
    } catch (error) {
      if (!shouldRetry(error, source, false)) throw explain(error);
    } finally {
      deadline.stop();
    }
  }
}

/**
 * Returns whether to retry a failed attempt on the next session, which is safe because no lock was
 * held.
 */
function shouldRetry(error: unknown, source: SessionSource, outlastsOutage: boolean): boolean {
  if (source.outlastsLoss !== true) return false;
  // Outage errors are safe to retry. An AmbiguousError comes from a lease grant, and any such lease
  // just expires. An early DeadlineError comes from a single call.
  return error instanceof LeaseLostError || (outlastsOutage && isOutage(error));
}

/** Joins the queues, and resolves when none of the entries is blocked. */
async function enqueueAndWait(
  { client, specs, onQueued }: LockRequest<unknown>,
  session: Session,
  deadline: WaitDeadline,
  timed: TimedWait | undefined,
): Promise<readonly QueueEntry[]> {
  const call = { signal: deadline.signal, timeoutMs: noDeadline };
  call.signal.throwIfAborted();
  if (specs.some(({ stale }) => stale !== undefined)) await removeAllStale(session, specs, call);
  // A semaphore has an additional condition, its limit. Checking it first saves two round trips.
  const hasLimit = specs.some(({ admit }) => admit !== undefined);
  const conditions = hasLimit ? await conditionsOf(specs, call, true) : undefined;
  const entries = await (hasLimit
    ? QueueEntry.takeOrQueue(session, specs, conditions, call)
    : QueueEntry.take(session, specs, call));
  if (entries.some(({ hasTurn }) => !hasTurn)) {
    const wasFree = conditions !== undefined;
    await waitInQueues({ client, specs, entries, deadline, onQueued, wasFree, timed });
  }
  return entries;
}

async function removeAllStale(
  session: Session,
  specs: readonly LockSpec[],
  call: CallOptions,
): Promise<void> {
  for (const { stale } of specs) {
    if (stale !== undefined) await removeStaleEntries(session, stale, call);
  }
}

/** Returns the conditions for taking all the locks without waiting, or undefined if one is taken. */
async function conditionsOf(
  specs: readonly LockSpec[],
  call: CallOptions,
  willWait: boolean,
): Promise<readonly Compare[] | undefined> {
  const conditions = await Promise.all(specs.map((spec) => spec.free(call, willWait)));
  return conditions.includes(undefined) ? undefined : conditions.flatMap((each) => each ?? []);
}

async function takeIfFree(
  session: Session,
  specs: readonly LockSpec[],
  signal: AbortSignal,
): Promise<readonly QueueEntry[] | undefined> {
  const conditions = await conditionsOf(specs, { signal }, false);
  if (conditions === undefined) return undefined;
  // If the conditions fail, join the queue and check the position instead of retrying. Any new key
  // below the name fails them, so a retry might never succeed.
  const entries = await QueueEntry.takeOrQueue(session, specs, conditions, { signal });
  if (entries.every(({ hasTurn }) => hasTurn)) return entries;
  try {
    const turns = entries.map(
      (entry, at) => specs[at]?.tryAdmit?.(entry, signal) ?? entry.isNext(signal),
    );
    if (!(await Promise.all(turns)).includes(false)) return entries;
    await leave(entries);
    return undefined;
  } catch (error) {
    abandon(entries);
    throw error;
  }
}

/**
 * Leaves the queues, then rejects when the wait ends, which is at the latest when the client
 * closes.
 */
function abandonAndReject(entries: readonly QueueEntry[], deadline: WaitDeadline): Promise<never> {
  abandon(entries);
  return deadline.untilEnded();
}

/** @throws LeaseLostError if the lease of the session has expired. */
function ownershipOf(
  session: Session,
  specs: readonly LockSpec[],
  entries: readonly QueueEntry[],
): Ownership {
  try {
    session.assertValid();
  } catch (error) {
    // Try once to delete the entries, which only saves the handover delay. They expire with the
    // lease anyway.
    leave(entries).catch(() => {});
    throw error;
  }
  const guards = entries.map((entry, at) => specs[at]?.guard?.(entry) ?? entry.condition);
  return { session, places: entries, guards };
}
