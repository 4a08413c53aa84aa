import {
  type CallOptions,
  type Client,
  CompactedError,
  type Compare,
  compare,
  type KeyValue,
  op,
  type ScanOptions,
  TooLargeError,
  WatchCompactedError,
  type WatchEvent,
  type WatchRequest,
} from '@lockstep/client';
import { marksPrefix } from '@lockstep/client/internal';
import { noLease, type QueueKind } from './name.ts';

export interface QueuesRequest extends CallOptions {
  /** Single keys to read at the same revision. */
  readonly also?: readonly string[] | undefined;
  /** Leaves out newer keys. */
  readonly maxCreateRevision?: number | undefined;
  /** Returns true if a queue's newest keys make it unnecessary to read the rest. */
  readonly isEnough?: ((newest: readonly KeyValue[]) => boolean) | undefined;
}

export interface Queues {
  /** The entries of all queues, oldest first. Some other keys may be among them. */
  readonly kvs: readonly KeyValue[];
  readonly also: readonly (KeyValue | undefined)[];
  readonly revision: number;
}

/**
 * How many of a queue's newest keys the first request reads. Longer queues are read with a scan.
 */
export const newestMax = 64;

/** Reads queues at one revision, with a few calls, whatever else is stored below their prefixes. */
export async function readQueues(
  client: Client,
  prefixes: readonly string[],
  request: QueuesRequest = {},
): Promise<Queues> {
  for (;;) {
    try {
      return await readOnce(client, prefixes, request);
    } catch (error) {
      if (!(error instanceof CompactedError)) throw error;
    }
  }
}

/** Adds the prefixes of the queues' `blocked` marks, which {@link readQueues} could leave out. */
export function withMarks(kind: QueueKind, ...queues: readonly string[]): readonly string[] {
  return [...queues, ...queues.map((queue) => marksPrefix('blocked', queue, kind))];
}

async function readOnce(
  client: Client,
  prefixes: readonly string[],
  { also = [], maxCreateRevision, isEnough, signal, timeoutMs }: QueuesRequest,
): Promise<Queues> {
  const call = { signal, timeoutMs };
  const newest = {
    sortTarget: 'create',
    sortOrder: 'descend',
    limit: newestMax,
    maxCreateRevision,
  } as const;
  const singles = also.map((key) => op.range(key));
  const ranges = prefixes.map((prefix) => op.range({ prefix }, newest));
  const { header, results } = await client
    .txn({ success: [...singles, ...ranges] }, call)
    .catch((error: unknown) => {
      if (!(error instanceof TooLargeError)) throw error;
      return client.txn({ success: singles }, call);
    });
  const { revision } = header;
  const queues = prefixes.map(async (prefix, at) => {
    const found = results[singles.length + at];
    if (found !== undefined && (!found.more || isEnough?.(found.kvs) === true)) return found.kvs;
    return scanQueue(client, prefix, { ...call, revision, queueOnly: true });
  });
  const kvs = (await Promise.all(queues))
    .flat()
    .filter(({ createRevision }) => createRevision <= (maxCreateRevision ?? revision))
    .sort((one, other) => one.createRevision - other.createRevision);
  return { kvs, also: also.map((_, at) => results[at]?.kvs[0]), revision };
}

async function scanQueue(
  client: Client,
  prefix: string,
  options: ScanOptions,
): Promise<KeyValue[]> {
  const kvs: KeyValue[] = [];
  for await (const kv of client.scan({ prefix }, options)) if (kv.lease !== noLease) kvs.push(kv);
  return kvs;
}

/**
 * Returns the condition that no key with this prefix was created since `seen` was read. Deletions
 * are ignored.
 */
export function noNewKeys(prefix: string, seen: readonly KeyValue[]): Compare {
  return noKeysAfter(prefix, Math.max(0, ...seen.map(({ createRevision }) => createRevision)));
}

export function noKeysAfter(prefix: string, revision: number): Compare {
  return compare.createRevision({ prefix }, '<', revision + 1);
}

/**
 * Returns the conditions for entering without a wait; undefined if a key in one of the queues
 * blocks.
 */
export async function conditionsIfFree(
  client: Client,
  prefixes: readonly string[],
  blocks: (kv: KeyValue) => boolean,
  call: CallOptions,
): Promise<readonly Compare[] | undefined> {
  const isEnough = (newest: readonly KeyValue[]): boolean => newest.some(blocks);
  const { kvs, revision } = await readQueues(client, prefixes, { ...call, isEnough });
  return kvs.some(blocks) ? undefined : prefixes.map((prefix) => noKeysAfter(prefix, revision));
}

/**
 * Watches until `find` returns a value for the events of a revision.
 * @returns this value; undefined if the watch was compacted, and the keys have to be read again.
 */
export async function watchUntil<Found>(
  client: Client,
  request: WatchRequest,
  find: (events: readonly WatchEvent[]) => Found | undefined,
): Promise<Found | undefined> {
  const watch = client.watch(request);
  const items = watch.items();
  try {
    // Iterate manually and close the watch later. Leaving a `for await` would close it first,
    // delaying the caller's lock.
    for (let next = await items.next(); next.done !== true; next = await items.next()) {
      const found = next.value.type === 'events' ? find(next.value.events) : undefined;
      if (found !== undefined) return found;
    }
  } catch (error) {
    if (!(error instanceof WatchCompactedError)) throw error;
  } finally {
    client.clock.after(0, () => watch.close());
  }
  return undefined;
}
