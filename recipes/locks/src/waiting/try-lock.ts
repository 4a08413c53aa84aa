/** Acquires a lock only if it is free. */
import type { Session } from '@lockstep/client';
import { closedErrorMapper } from '../errors.ts';
import type { LockSpec } from '../lock-spec.ts';
import { leave, QueueEntry, withdraw } from '../queue/queue-entry.ts';
import {
  conditionsOf,
  type LockRequest,
  ownershipOf,
  removeAllStale,
  shouldRetry,
  withdrawAndReject,
} from './lock-request.ts';
import { WaitDeadline } from './wait-deadline.ts';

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
      if (deadline.isTooLate) return await withdrawAndReject(entries, deadline);
      return request.hold(ownershipOf(session, specs, entries));
    } catch (error) {
      if (!shouldRetry(request, error, false)) throw explain(error);
    } finally {
      deadline.stop();
    }
  }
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
    withdraw(entries);
    throw error;
  }
}
