import { type Client, DeniedError, type WatchSelector } from '@lockstep/client';
import { affectsOneQueue, type QueueState, readQueueState } from '@lockstep/election/internal';
import { LockQueues, type QueueId } from '@lockstep/locks/internal';
import { readableRanges } from '../auth/readable-ranges.ts';
import { type Answer, type Context, printableText } from '../framework/index.ts';
import { holderName } from './holder-name.ts';

const concurrentReads = 50;
const holdersShown = 3;

interface ActiveLock extends QueueState {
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
  const unread = queues.list().filter(({ kind }) => kind !== 'job');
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
    return { name, kind, ...(await readQueueState(client, { name, kind })) };
  } catch (error) {
    if (!affectsOneQueue(error)) throw error;
    return { name, kind, holders: [], waiting: [], error: error.message };
  }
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

function holdersText(holders: QueueState['holders']): string {
  const names = holders.slice(0, holdersShown).map(holderName).join(', ') || 'nobody';
  const more = holders.length - holdersShown;
  return more > 0 ? `${names} and ${more} more` : names;
}
