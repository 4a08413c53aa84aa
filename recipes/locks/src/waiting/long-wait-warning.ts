import type { Client } from '@lockstep/client';
import { warn } from '@lockstep/client/internal';
import { HeldLocks } from '../holding/held-locks.ts';
import { runsOfCaller } from '../tasks/task-context.ts';

/** For each client and lock name, the number of ongoing long waits that share a warning. */
const sharedWarnings = new WeakMap<Client, Map<string, number>>();

/**
 * Warns of a possible deadlock if the caller holds, or may hold, a lock. Concurrent waits for the
 * same lock share one warning.
 * @returns a function to call when the wait ends; undefined if there was nothing to warn of.
 */
export function warnOfLongWait(
  client: Client,
  wanted: string,
  waitedMs: number,
): (() => void) | undefined {
  const task = runsOfCaller().findLast(({ locks }) => locks.length > 0)?.locks[0]?.name;
  const held = task ?? HeldLocks.withoutTask(client, waitedMs);
  if (held === undefined) return undefined;
  const waits = sharedWarnings.get(client) ?? new Map<string, number>();
  const others = waits.get(wanted) ?? 0;
  sharedWarnings.set(client, waits.set(wanted, others + 1));
  if (others === 0) {
    const holder = task === undefined ? 'this client' : 'the calling task';
    warn(
      `still waiting for the lock ${JSON.stringify(wanted)} after ${waitedMs / 1_000} s while ${holder} holds ${JSON.stringify(held)}; ` +
        'this is a deadlock if the holders are waiting for each other or for this call',
      'LOCKSTEP_POSSIBLE_DEADLOCK',
    );
  }
  return () => {
    const left = (waits.get(wanted) ?? 1) - 1;
    if (left === 0) waits.delete(wanted);
    else waits.set(wanted, left);
  };
}
