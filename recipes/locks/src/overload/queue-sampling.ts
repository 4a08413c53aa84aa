/** Samples a lock's queue for waiters that are giving up, and records the results in {@link Contention}. */
import type { KeyValue } from '@lockstep/client';
import type { LockSpec } from '../lock-spec.ts';
import { describeHolder, type KeyRead, nearestKeys, oldestKeys } from '../queue/holder-lookup.ts';
import { abandon, type QueueEntry } from '../queue/queue-entry.ts';
import { Contention } from './contention.ts';

/** The lock that a request is waiting for, and its entry in that lock's queue. */
export interface Blocker {
  readonly spec: LockSpec;
  readonly entry: QueueEntry;
}

/**
 * The minimum time between samples of one queue. Every member has to sort the queue for a sample,
 * so most removals under overload skip it.
 */
const sampleIntervalMs = 40;
const holderFreshMs = 1_000;

/** Removes the entries in the background, and samples the queue in the same call. */
export function abandonAndSample(entries: readonly QueueEntry[], blocker: Blocker): void {
  const { spec, entry } = blocker;
  const { client, lost } = entry.session;
  const contention = Contention.of(client);
  const { shedding, nextSampleAt } = contention.track(spec);
  const sentAt = client.clock.now();
  contention.charge();
  if (sentAt < nextSampleAt || lost.aborted) {
    abandon(entries);
    return;
  }
  const idleShare = spec.idleShare?.();
  sample(blocker, [nearestKeys(spec, entry), ...entries.flatMap(({ removal }) => removal)]).then(
    ([nearest = []]) => {
      const hadTurn = !nearest.some((kv) => spec.judge(kv) === 'blocks');
      shedding.recordRemoval(idleShare ?? Number(hadTurn), client.clock.now() - sentAt);
    },
    () => abandon(entries),
  );
}

/** Reads the holder in the background, unless it was read recently and after `since`. */
export function lookUpHolder(blocker: Blocker, since: number, signal: AbortSignal): void {
  const { client } = blocker.entry.session;
  const contention = Contention.of(client);
  if (!contention.mayLookUp) return;
  const { holder, nextSampleAt } = contention.track(blocker.spec);
  const freshAfter = Math.max(since, client.clock.now() - holderFreshMs);
  if (nextSampleAt === Infinity || (holder !== undefined && holder.at > freshAfter)) return;
  contention.charge();
  // If the read fails, the timeout just doesn't name the holder.
  sample(blocker, [], signal).catch(() => {});
}

/** Records the holder, and returns the results of the operations, which share its transaction. */
async function sample(
  { spec, entry }: Blocker,
  operations: readonly KeyRead[],
  signal?: AbortSignal,
): Promise<readonly (readonly KeyValue[])[]> {
  const { client } = entry.session;
  const lock = Contention.of(client).track(spec);
  const at = client.clock.now();
  lock.nextSampleAt = Infinity;
  try {
    const success = [oldestKeys(spec, entry), ...operations];
    const [oldest = [], ...results] = (await client.txn({ success }, { signal })).results;
    const text = describeHolder(spec, oldest, client.clock.wall());
    if (text !== undefined) lock.holder = { text, at };
    return results;
  } finally {
    lock.nextSampleAt = at + sampleIntervalMs;
  }
}
