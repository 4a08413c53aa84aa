/** The wait for a lock that is not free. */

import { untilTurnOrDeadlock, type Wait } from './deadlock.ts';
import type { LockSpec } from './lock-spec.ts';
import { abandon, type QueueEntry, type TurnOptions } from './queue-entry.ts';

interface QueueWait extends Wait {
  readonly onQueued: ((position: number) => void) | undefined;
  /** True if a semaphore had room, but another client has entered its queue first. */
  readonly wasFree: boolean;
}

/** Resolves when all entries have their turn. On an error, leaves the queues. */
export async function waitInQueues(wait: QueueWait): Promise<void> {
  const { claims, entries, deadline, onQueued, wasFree } = wait;
  const { signal } = deadline;
  try {
    // There is probably still room, and counting the queue is cheaper than watching it.
    if (wasFree && (await admitsOnly(claims, entries, signal))) return;
    deadline.queued();
    await untilTurnOrDeadlock(waitForTurns(claims, entries, { signal, onQueued }), wait);
  } catch (error) {
    deadline.end(error);
    abandon(entries);
    throw error;
  }
}

/** Admits the entry of a single claim, if that needs no wait. */
async function admitsOnly(
  [claim, ...more]: readonly LockSpec[],
  [entry]: readonly QueueEntry[],
  signal: AbortSignal,
): Promise<boolean> {
  if (more.length > 0 || entry === undefined) return false;
  return (await claim?.tryAdmit?.(entry, signal)) === true;
}

function waitForTurns(
  claims: readonly LockSpec[],
  entries: readonly QueueEntry[],
  { signal, onQueued }: TurnOptions,
): Promise<unknown> {
  const positions = entries.map(() => 0);
  const report = (at: number, position: number): void => {
    const reported = Math.max(...positions);
    positions[at] = position;
    const highest = Math.max(...positions);
    if (highest !== reported && highest > 0) onQueued?.(highest);
  };
  return Promise.all(
    entries.map(async (entry, at) => {
      const options: TurnOptions = { signal, onQueued: onQueued && ((place) => report(at, place)) };
      await (claims[at]?.admit?.(entry, options) ?? entry.waitForTurn(options));
      positions[at] = 0;
    }),
  );
}
