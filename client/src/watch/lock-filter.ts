import { isQueueKeyOf } from '../../protocol/index.ts';
import { keyId } from '../kv/key-value.ts';
import type { WatchEvent } from './watch.ts';

export interface LockFilterOption {
  /**
   * Excludes the queue entries of locks and elections. A lock named `orders` stores its entries
   * under `orders/`, so every use of the lock would otherwise look like a configuration change
   * under that prefix. Default false.
   */
  readonly withoutLocks?: boolean | undefined;
}

/**
 * Returns a predicate that recognizes events for lock queue entries. It must see all of one watch's
 * events, in order.
 */
export function lockFilter({ withoutLocks }: LockFilterOption): (event: WatchEvent) => boolean {
  if (withoutLocks !== true) return () => false;
  // Remember the entries, because only put events carry the lease that identifies them.
  const entries = new Set<string>();
  return ({ type, kv }) => {
    const { wireKey, lease } = kv;
    const id = keyId(wireKey);
    if (type === 'delete') return entries.delete(id);
    const last = typeof wireKey === 'string' ? wireKey.slice(wireKey.lastIndexOf('/') + 1) : '';
    const isEntry = lease !== '0' && isQueueKeyOf(lease, last);
    if (isEntry) entries.add(id);
    else entries.delete(id);
    return isEntry;
  };
}
