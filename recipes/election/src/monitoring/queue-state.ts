import { type Client, DeniedError, InvalidError } from '@lockstep/client';
import {
  inspectMutex,
  inspectRwLock,
  inspectSemaphore,
  type LockHolder,
  NoLimitError,
  type PermitHolder,
  type RwLockHolder,
} from '@lockstep/locks';
import type { QueueId } from '@lockstep/locks/internal';
import type { ElectionCandidate } from '../candidate.ts';
import { inspectElection } from '../election.ts';

/** A holder or waiter of a lock or semaphore, or a candidate in an election. */
export type QueueClient = LockHolder | PermitHolder | RwLockHolder | ElectionCandidate;

export interface QueueState {
  /** For an election, its leader. */
  readonly holders: readonly QueueClient[];
  /** In queue order. */
  readonly waiting: readonly QueueClient[];
  /** Present for a semaphore, as is `limit`. */
  readonly inUse?: number;
  readonly limit?: number;
}

/** Reads the clients of any kind of lock, or an election's or job's candidates. */
export async function readQueueState(client: Client, { name, kind }: QueueId): Promise<QueueState> {
  if (kind === 'semaphore') return inspectSemaphore(client, name);
  if (kind === 'rwlock') return inspectRwLock(client, name);
  if (kind === 'election' || kind === 'job') {
    const { leader, waiting } = await inspectElection(client, name);
    return { holders: leader === undefined ? [] : [leader], waiting };
  }
  const { holder, waiting } = await inspectMutex(client, name);
  return { holders: holder === undefined ? [] : [holder], waiting };
}

/** Returns whether a read failed because of the queue itself, so that others can still be read. */
export function affectsOneQueue(error: unknown): error is Error {
  return (
    (error instanceof DeniedError && error.code === 'permission_denied') ||
    error instanceof InvalidError ||
    error instanceof NoLimitError
  );
}
