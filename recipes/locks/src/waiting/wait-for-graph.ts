/** Finds tasks that wait for each other's mutexes, through what they publish in their entries. */
import { type CallOptions, type Client, type KeyValue, op } from '@lockstep/client';
import { kindInQueueKey } from '@lockstep/client/internal';
import { DeadlockError } from '../errors.ts';
import { objectIn } from '../queue/holder-info.ts';
import { isQueueEntry } from '../queue/name.ts';
import type { QueueEntry } from '../queue/queue-entry.ts';

/** Each search request follows up to this many locks, reading the newest waiters of each. */
const locksMax = 16;
const waitsMax = 200;

/**
 * The field in a mutex entry that lists the keys of the held mutexes whose tasks are blocked on
 * this wait.
 */
const awaitedField = 'awaitedUnder';

export interface CycleSearch {
  readonly client: Client;
  /** The entries with which the caller waits. */
  readonly entries: readonly QueueEntry[];
  /** The keys of the mutexes that the caller holds meanwhile. */
  readonly held: readonly string[];
  /** Returns the options of the next call, or throws to end the search. */
  readonly nextCall: () => CallOptions;
}

/**
 * Publishes which mutexes the caller holds while waiting, then follows the wait-for graph: from
 * those mutexes to their waiters, to the mutexes they hold, and so on. All reads use that write's
 * revision, so only the last waiter in a cycle to publish detects it.
 */
export async function findCycle(search: CycleSearch): Promise<DeadlockError | undefined> {
  const { held } = search;
  const entries = search.entries.filter(({ rules }) => rules.kind === 'mutex');
  if (entries.length === 0) return undefined;
  const revision = await publish({ ...search, entries });
  const wanted = new Set(entries.map(({ rules }) => rules.prefix));
  const seen = new Set(held);
  // Start from the held mutexes, except any that the task is also waiting for. That case gets a
  // ReentryError instead.
  let steps = held.filter((key) => !wanted.has(prefixOf(key))).map((key) => ({ key, from: key }));
  while (steps.length > 0) {
    const closing = steps.filter(({ key }) => wanted.has(prefixOf(key)));
    const followed = [...new Set([...closing, ...steps])].slice(0, locksMax);
    const holders = followed.map(({ key }) => key);
    const queues = await readWaiters(search, holders, revision);
    steps = [];
    for (const [at, step] of followed.entries()) {
      const waits = queues[at];
      if (waits === undefined) continue;
      if (closing.includes(step)) return new DeadlockError(lockOf(step.key), lockOf(step.from));
      for (const key of waits.flatMap(heldMutexesIn)) {
        if (!seen.has(key)) steps.push({ key, from: step.from });
        seen.add(key);
      }
    }
  }
  return undefined;
}

async function publish({ client, entries, held, nextCall }: CycleSearch): Promise<number> {
  const success = entries.map(({ key, value, session }) => {
    const text = JSON.stringify({ ...JSON.parse(String(value)), [awaitedField]: held });
    return op.put(key, text, { lease: session.leaseId });
  });
  const compare = entries.map(({ condition }) => condition);
  return (await client.txn({ compare, success }, nextCall())).header.revision;
}

/** Returns the entries behind each holder; undefined for one that no longer exists. */
async function readWaiters(
  { client, nextCall }: CycleSearch,
  holders: readonly string[],
  revision: number,
): Promise<(readonly KeyValue[] | undefined)[]> {
  const newest = {
    revision,
    sortTarget: 'create',
    sortOrder: 'descend',
    limit: waitsMax,
  } as const;
  const success = holders.flatMap((key) => [
    op.range(key, { revision, keysOnly: true }),
    op.range({ prefix: prefixOf(key) }, newest),
  ]);
  const { results } = await client.txn({ success }, nextCall());
  return holders.map((key, at) => {
    if (results[2 * at]?.kvs.length !== 1) return undefined;
    const entries = results[2 * at + 1]?.kvs.filter((kv) =>
      isQueueEntry(kv, prefixOf(key), 'mutex'),
    );
    // An older entry is left over from an early handoff, and waits for nothing.
    const token = results[2 * at]?.kvs[0]?.createRevision ?? 0;
    return entries?.filter(({ createRevision }) => createRevision > token);
  });
}

function heldMutexesIn(kv: KeyValue): readonly string[] {
  const keys = objectIn(kv)[awaitedField];
  return Array.isArray(keys)
    ? keys.filter((key) => typeof key === 'string' && isMutexKey(key))
    : [];
}

/**
 * Only mutexes take part in the search, because other kinds of holder don't block every entry
 * behind them.
 */
export function isMutexKey(key: string): boolean {
  return kindInQueueKey(key.slice(prefixOf(key).length)) === 'mutex';
}

function prefixOf(key: string): string {
  return key.slice(0, key.lastIndexOf('/') + 1);
}

function lockOf(key: string): string {
  return prefixOf(key).slice(0, -1);
}
