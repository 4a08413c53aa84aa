/**
 * Samples a lock's queue when requests give up. A sample names the holder for timeout errors, and
 * shows whether the lock is changing hands.
 */
import type { Client } from '@lockstep/client';
import type { LockSpec } from '../lock-spec.ts';
import { blocksIn } from '../queue/holder-info.ts';
import { type QueueEntry, withdraw } from '../queue/queue-entry.ts';
import { Contention } from './contention.ts';
import {
  blockMarks,
  describeHolder,
  holderAmong,
  type KeyRead,
  nearestKeys,
  oldestKeys,
} from './holder-lookup.ts';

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
export function withdrawAndSample(entries: readonly QueueEntry[], { spec, entry }: Blocker): void {
  const { client, lost } = entry.session;
  Contention.of(client).charge();
  if (lost.aborted || !isDue(client, spec)) return withdraw(entries);
  const removals = entries.flatMap(({ removal }) => removal);
  sample(client, spec, entry, removals).catch(() => withdraw(entries));
}

/** Samples the queue in the background, unless that was done recently. */
export function sampleQueue(client: Client, spec: LockSpec): void {
  // A failed sample only leaves the client without news of the lock.
  if (isDue(client, spec)) sample(client, spec, undefined, []).catch(() => {});
}

/** Reads the holder in the background, unless it was read recently and after `since`. */
export function lookUpHolder({ spec, entry }: Blocker, since: number, signal: AbortSignal): void {
  const { client } = entry.session;
  const contention = Contention.of(client);
  if (!contention.mayLookUp) return;
  const { holder, nextSampleAt } = contention.track(spec);
  const freshAfter = Math.max(since, client.clock.now() - holderFreshMs);
  if (nextSampleAt === Infinity || (holder !== undefined && holder.at > freshAfter)) return;
  contention.charge();
  // If the read fails, the timeout just doesn't name the holder.
  sample(client, spec, entry, [], signal).catch(() => {});
}

/** Describes a holder of one of the locks that was seen after `since`. */
export function knownHolder(
  client: Client,
  specs: readonly LockSpec[],
  since: number,
): string | undefined {
  return specs
    .map((spec) => Contention.of(client).find(spec)?.holder)
    .find((holder) => holder !== undefined && holder.at > since)?.text;
}

function isDue(client: Client, spec: LockSpec): boolean {
  return client.clock.now() >= Contention.of(client).track(spec).nextSampleAt;
}

async function sample(
  client: Client,
  spec: LockSpec,
  entry: QueueEntry | undefined,
  removals: readonly KeyRead[],
  signal?: AbortSignal,
): Promise<void> {
  const { clock } = client;
  const lock = Contention.of(client).track(spec);
  const at = clock.now();
  const watchedFront = spec.front?.();
  // An entry that leaves with nothing ahead of it has had its turn.
  const isLeaving = entry !== undefined && removals.length > 0 && watchedFront === undefined;
  const reads = [oldestKeys(spec, entry), ...(isLeaving ? [nearestKeys(spec, entry)] : [])];
  const marks = blockMarks(spec);
  lock.nextSampleAt = Infinity;
  try {
    const { results } = await client.txn(
      { success: [...marks, ...reads, ...removals] },
      { signal },
    );
    const blockOf = blocksIn(results.slice(0, marks.length).flat());
    const [oldest = [], nearest = []] = results.slice(marks.length);
    const holder = holderAmong(spec, oldest);
    if (holder !== undefined)
      lock.holder = { text: describeHolder(spec, holder, blockOf(holder.key), clock.wall()), at };
    const hadTurn = isLeaving && !nearest.some((kv) => spec.judge(kv) === 'blocks');
    const front = hadTurn ? entry.token : Math.max(holder?.createRevision ?? 0, watchedFront ?? 0);
    lock.policy.roundTripMs = clock.now() - at;
    lock.policy.reached(front, clock.now());
  } finally {
    lock.nextSampleAt = at + sampleIntervalMs;
  }
}
