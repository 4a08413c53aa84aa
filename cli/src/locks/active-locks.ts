import { type Client, DeniedError, InvalidError, type WatchSelector } from '@lockstep/client';
import { type ElectionCandidate, inspectElection } from '@lockstep/election';
import {
  inspectMutex,
  inspectRwLock,
  inspectSemaphore,
  type LockHolder,
  NoLimitError,
} from '@lockstep/locks';
import { LockQueues } from '@lockstep/locks/internal/lock-queues';
import type { QueueId } from '@lockstep/locks/internal/name';
import { readableRanges } from '../auth/readable-ranges.ts';
import { type Answer, type Context, printableText } from '../framework/index.ts';
import { holderName } from './holder-name.ts';

const concurrentReads = 50;
const holdersShown = 3;

interface HoldersAndWaiters {
  readonly holders: readonly (LockHolder | ElectionCandidate)[];
  readonly waiting: readonly (LockHolder | ElectionCandidate)[];
}

interface ActiveLock extends HoldersAndWaiters {
  readonly name: string;
  readonly kind: string;
  /** Why the holders and waiters are unknown. */
  readonly error?: string;
}

export async function listActiveLocks(context: Context, client: Client): Promise<Answer> {
  try {
    return formatLockList(await activeLocks(client, [{ prefix: '' }]));
  } catch (error) {
    if (!(error instanceof DeniedError)) throw error;
    const ranges = await readableRanges(context, client);
    if (ranges.length === 0) {
      const hint = 'to inspect a single lock, run: lockstep inspect lock NAME';
      throw new DeniedError(error.code, `${error.message}\n  ${hint}`, { cause: error });
    }
    const warnings = ['only the locks you have permission to read are listed'];
    return { ...formatLockList(await activeLocks(client, ranges)), warnings };
  }
}

async function activeLocks(
  client: Client,
  ranges: readonly WatchSelector[],
): Promise<ActiveLock[]> {
  const queues = new LockQueues();
  for (const range of ranges) {
    for await (const chunk of client.scan(range, { keysOnly: true }).chunks()) {
      for (const kv of chunk) queues.add(kv);
    }
  }
  const unread = queues.list(queues.count).filter(({ kind }) => kind !== 'job');
  const locks: ActiveLock[] = [];
  while (unread.length > 0) {
    const reads = unread.splice(0, concurrentReads).map((queue) => readLock(client, queue));
    locks.push(...(await Promise.all(reads)));
  }
  // A lock may have been released since the scan.
  return locks.filter(
    (one) => one.error !== undefined || one.holders.length + one.waiting.length > 0,
  );
}

async function readLock(client: Client, { name, kind = 'unknown' }: QueueId): Promise<ActiveLock> {
  try {
    return { name, kind, ...(await clientsOf(client, { name, kind })) };
  } catch (error) {
    const affectsOnlyThisLock =
      error instanceof DeniedError ||
      error instanceof InvalidError ||
      error instanceof NoLimitError;
    if (!affectsOnlyThisLock) throw error;
    return { name, kind, holders: [], waiting: [], error: error.message };
  }
}

async function clientsOf(client: Client, { name, kind }: QueueId): Promise<HoldersAndWaiters> {
  if (kind === 'semaphore') return inspectSemaphore(client, name);
  if (kind === 'rwlock') return inspectRwLock(client, name);
  if (kind === 'election') {
    const { leader, waiting } = await inspectElection(client, name);
    return { holders: leader === undefined ? [] : [leader], waiting };
  }
  const { holder, waiting } = await inspectMutex(client, name);
  return { holders: holder === undefined ? [] : [holder], waiting };
}

function formatLockList(locks: readonly ActiveLock[]): Answer {
  const rows = locks.map(({ name, kind, holders, waiting, error }) => [
    printableText(name),
    printableText(kind),
    error === undefined ? holdersText(holders) : printableText(error),
    error === undefined ? String(waiting.length) : '',
  ]);
  return {
    json: { locks },
    text: () => (locks.length === 0 ? ['no active locks'] : locks.map(lineOf)),
    table: () => ({ head: ['name', 'kind', 'held by', 'waiting'], rows }),
  };
}

function lineOf({ name, kind, holders, waiting, error }: ActiveLock): string {
  const lock = printableText(`${name} (${kind})`);
  if (error !== undefined) return `${lock}: ${printableText(error)}`;
  const queue = waiting.length > 0 ? `; ${waiting.length} waiting` : '';
  return `${lock}: held by ${holdersText(holders)}${queue}`;
}

function holdersText(holders: HoldersAndWaiters['holders']): string {
  const names = holders.slice(0, holdersShown).map(holderName).join(', ') || 'nobody';
  const more = holders.length - holdersShown;
  return more > 0 ? `${names} and ${more} more` : names;
}
