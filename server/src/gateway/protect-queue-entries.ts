/** etcd can't skip queue entries in a range delete, so a gateway rejects a range that has one. */
import { RequestError } from '@lockstep/client/internal/protocol';
import { isKeptEntry } from '../core/messages/kept-entries.ts';
import { scanAll } from '../service/scan-all.ts';
import type { KeyRange, KeyValue, Store, TxnOperation } from '../store.ts';
import { isDenied } from './errors.ts';

/** Returns the ranges in which an operation must keep queue entries, in any branch. */
export function protectedRanges({ type, request }: TxnOperation): KeyRange[] {
  if (type === 'txn') return [...request.success, ...request.failure].flatMap(protectedRanges);
  return type === 'deleteRange' && request.keepsEntries ? [request] : [];
}

/**
 * Returns the error for ranges that contain a queue entry. Misses an entry that is created
 * afterward, or that the user may not read.
 */
export async function queueEntryRefusal(
  store: Pick<Store, 'run'>,
  ranges: readonly KeyRange[],
): Promise<RequestError | undefined> {
  let entry: KeyValue | undefined;
  const take = (kv: KeyValue): void => {
    if (isKeptEntry(kv)) entry ??= kv;
  };
  const scans = ranges.map((range) =>
    scanAll(store, range, 0, take, true).catch((error: unknown) => {
      if (!isDenied(error)) throw error;
    }),
  );
  await Promise.all(scans);
  if (entry === undefined) return undefined;
  return new RequestError(
    'unsupported',
    `nothing was deleted: the range contains ${JSON.stringify(entry.key)}, the queue entry of a ` +
      'lock, election or job, which etcd cannot skip. Delete the other keys by name, or free it first with "lockstep unlock NAME"',
  );
}
