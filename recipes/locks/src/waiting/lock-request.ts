/** A request for a lock, and the steps that `acquire` and `tryAcquire` share. */
import {
  type CallOptions,
  type Client,
  type Compare,
  LeaseLostError,
  type Session,
} from '@lockstep/client';
import { DroppedError, isOutage } from '../errors.ts';
import type { Ownership } from '../lock.ts';
import type { LockSpec } from '../lock-spec.ts';
import { type QueueEntry, withdraw } from '../queue/queue-entry.ts';
import type { SessionSource } from '../queue/session-source.ts';
import { removeStaleEntries } from '../queue/stale-entry.ts';
import type { WaitDeadline } from './wait-deadline.ts';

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

/**
 * Returns whether to retry a failed attempt, which is safe because no lock was held.
 */
export function shouldRetry(
  { source, signal }: LockRequest<unknown>,
  error: unknown,
  outlastsOutage: boolean,
): boolean {
  if (signal?.aborted) return false;
  if (source.outlastsLoss !== true)
    return error instanceof DroppedError && source.remainingMs() > 0;
  // Outage errors are safe to retry. An AmbiguousError comes from a lease grant, and any such lease
  // just expires. An early DeadlineError comes from a single call.
  return error instanceof LeaseLostError || (outlastsOutage && isOutage(error));
}

export async function removeAllStale(
  session: Session,
  specs: readonly LockSpec[],
  call: CallOptions,
): Promise<void> {
  for (const { stale } of specs) {
    if (stale !== undefined) await removeStaleEntries(session, stale, call);
  }
}

/**
 * Returns the conditions for taking all the locks without waiting, or undefined if one is taken.
 */
export async function conditionsOf(
  specs: readonly LockSpec[],
  call: CallOptions,
  willWait: boolean,
): Promise<readonly Compare[] | undefined> {
  const conditions = await Promise.all(specs.map((spec) => spec.free(call, willWait)));
  return conditions.includes(undefined) ? undefined : conditions.flatMap((each) => each ?? []);
}

/**
 * Leaves the queues, then rejects when the wait ends, which is at the latest when the client
 * closes.
 */
export function withdrawAndReject(
  entries: readonly QueueEntry[],
  deadline: WaitDeadline,
): Promise<never> {
  withdraw(entries);
  return deadline.untilEnded();
}

/** @throws LeaseLostError if the lease of the session has expired. */
export function ownershipOf(
  session: Session,
  specs: readonly LockSpec[],
  entries: readonly QueueEntry[],
): Ownership {
  try {
    session.assertValid();
  } catch (error) {
    withdraw(entries);
    throw error;
  }
  const guards = entries.map((entry, at) => specs[at]?.guard?.(entry) ?? entry.condition);
  return { session, places: entries, guards };
}
