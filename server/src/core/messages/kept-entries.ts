import { type KeyValue, noLease } from '../model.ts';

/**
 * Frozen with cluster version 8, and therefore a copy of the client's rule. After a change, replicas
 * and replays of the log would delete different keys.
 */
const entryName = /\/[\da-f]{8,16}\.(?:mutex|rwlock|semaphore|election|job)-[\w-]{21}$/;

/** Returns true for a queue entry, which a range delete with `keepsEntries` skips. */
export function isKeptEntry({ key, lease }: Pick<KeyValue, 'key' | 'lease'>): boolean {
  return lease !== noLease && entryName.test(key);
}
