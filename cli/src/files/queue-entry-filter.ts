import type { WatchEvent } from '@lockstep/client';
import { isQueueKeyOf, noLease } from '@lockstep/client/internal/protocol';

/**
 * Returns a predicate that recognizes events for the queue entries of locks and elections,
 * including those of `etcdctl`. It must see all of one watch's events, in order.
 */
export function queueEntryFilter(): (event: WatchEvent) => boolean {
  // Remember the entries, because only put events carry the lease that identifies them.
  const entries = new Set<string>();
  return ({ type, kv: { wireKey, lease } }) => {
    if (typeof wireKey !== 'string') return false;
    if (type === 'delete') return entries.delete(wireKey);
    const last = wireKey.slice(wireKey.lastIndexOf('/') + 1);
    const isEntry = lease !== noLease && isQueueKeyOf(lease, last);
    if (isEntry) entries.add(wireKey);
    else entries.delete(wireKey);
    return isEntry;
  };
}
