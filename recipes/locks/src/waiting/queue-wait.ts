/** The wait for a lock that is not free. */

import type { LockSpec } from '../lock-spec.ts';
import type { QueueEntry, TurnOptions } from '../queue/queue-entry.ts';
import { type LockWait, waitWithDeadlockCheck } from './deadlock.ts';
import type { PhaseEvent } from './request-phases.ts';

interface QueueWait extends LockWait {
  readonly onQueued: ((position: number) => void) | undefined;
  /** True if a semaphore had free capacity, but another client joined its queue first. */
  readonly wasFree: boolean;
  dispatch(event: PhaseEvent): void;
}

/** Resolves when every entry holds its lock. */
export async function waitInQueues(wait: QueueWait): Promise<void> {
  const { specs, entries, deadline, wasFree } = wait;
  // Try for the permit before waiting. There is probably still capacity, and counting the queue is
  // cheaper than watching it.
  if (wasFree && (await tryAdmitSingle(specs, entries, deadline.signal))) return;
  await waitWithDeadlockCheck(waitForTurns(wait), wait);
}

/** Admits the entry of a single-lock request, if it doesn't have to wait. */
async function tryAdmitSingle(
  [spec, ...more]: readonly LockSpec[],
  [entry]: readonly QueueEntry[],
  signal: AbortSignal,
): Promise<boolean> {
  if (more.length > 0 || entry === undefined) return false;
  return (await spec?.tryAdmit?.(entry, signal)) === true;
}

function waitForTurns(wait: QueueWait): Promise<unknown> {
  const { specs, entries, deadline, onQueued } = wait;
  const { signal } = deadline;
  const positions = entries.map(() => 0);
  const report = (at: number, position: number): void => {
    const reported = Math.max(...positions);
    positions[at] = position;
    const highest = Math.max(...positions);
    if (highest !== reported && highest > 0) onQueued?.(highest);
  };
  return Promise.all(
    entries.map(async (entry, at) => {
      const options: TurnOptions = {
        signal,
        onQueued: onQueued && ((place) => report(at, place)),
        onBlocked: () => wait.dispatch({ kind: 'block', entry }),
      };
      const unblocked = (): void => wait.dispatch({ kind: 'unblock', entry });
      await (specs[at]?.admit?.(entry, options, unblocked) ??
        entry.waitForTurn(options).then(unblocked));
      positions[at] = 0;
    }),
  );
}
