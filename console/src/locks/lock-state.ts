import type { Client } from '@lockstep/client';
import type { ElectionCandidate, JobStatus } from '@lockstep/election';
import type { LockHolder, PermitHolder, RwLockHolder } from '@lockstep/locks';
import type { QueueId } from '@lockstep/locks/internal/name';
import { shortId } from '../page/format.ts';
import { LazyModule } from '../page/lazy-module.ts';

export const recipes = new LazyModule(() => import('./recipes.ts'));

/** A holder or waiter of a lock, semaphore or election. */
export type LockClient = LockHolder | PermitHolder | RwLockHolder | ElectionCandidate;

export interface LockState {
  /** The kind of lock and its usage, such as `semaphore, 2 of 5 in use`. */
  readonly title: string;
  readonly holders: readonly LockClient[];
  /** The waiters, in queue order. */
  readonly waiting: readonly LockClient[];
  readonly job?: JobStatus | undefined;
}

export function clientText({
  identity,
  process,
  lease,
}: Pick<LockClient, 'identity' | 'process' | 'lease'>): string {
  return identity || process || `unnamed client ${shortId(lease)}`;
}

/** Reads the holders and waiters of a lock, election or job. @throws any read error. */
export async function lockStateOf(client: Client, { name, kind }: QueueId): Promise<LockState> {
  const { inspectElection, inspectMutex, inspectRwLock, inspectSemaphore, jobsNamed } =
    await recipes.load();
  if (kind === 'semaphore') {
    const { inUse, limit, holders, waiting } = await inspectSemaphore(client, name);
    return { title: `semaphore, ${inUse} of ${limit} in use`, holders, waiting };
  }
  if (kind === 'rwlock') {
    const { holders, waiting } = await inspectRwLock(client, name);
    const mode = holders[0]?.mode === 'write' ? 'write' : 'read';
    return { title: `${mode} lock`, holders, waiting };
  }
  // If a Node job and a cron job share the name, show the one that Remove would delete.
  const [job] = kind === 'job' ? await jobsNamed(client, name) : [];
  if (job?.schedule?.kind === 'command') return { title: 'command', holders: [], waiting: [], job };
  if (kind === 'election' || kind === 'job') {
    const { leader, waiting } = await inspectElection(client, name);
    const holders = leader === undefined ? [] : [leader];
    if (kind === 'election') return { title: 'election', holders, waiting };
    return { title: 'periodic job', holders, waiting, job };
  }
  const { holder, waiting } = await inspectMutex(client, name);
  const title = kind === undefined ? 'lock or election' : 'lock';
  return { title, holders: holder === undefined ? [] : [holder], waiting };
}
