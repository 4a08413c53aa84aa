import { rangeMessage } from '../core/messages/requests.ts';
import { type Place, PositionFinder, type QueuePosition } from '../core/queue-position.ts';
import { scanAll } from '../service/scan-all.ts';
import type { CallerStore } from '../service/service.ts';
import type { Stamped, TxnOperation } from '../store.ts';

/**
 * Finds an entry's position in a lock queue by reading it and the two keys just ahead of it in each
 * queue. Scans a whole queue only if those keys are not queue entries.
 */
export async function readQueuePosition(
  store: CallerStore,
  place: Place,
): Promise<Stamped<QueuePosition>> {
  // Select keys older than the entry. The bound must be at least 1, since 0 means unbounded.
  const maxCreateRevision = Math.max(1, place.createRevision - 1);
  const newest = {
    limit: 2,
    sortOrder: 'descend',
    sortTarget: 'create',
    maxCreateRevision,
  } as const;
  const reads = [
    ...place.queues.map((queue) => rangeMessage.of(newest, queue)),
    rangeMessage.of({ key: place.key }),
  ];
  const success = reads.map((request): TxnOperation => ({ type: 'range', request }));
  const { results, stamp } = await store.run('kv.txn', { compares: [], success, failure: [] });
  const finder = new PositionFinder(place);
  for (const [at, { reply }] of results.entries()) {
    if (!('kvs' in reply)) continue;
    const isDecided = reply.kvs.map((kv) => finder.take(kv)).includes(true);
    const queue = place.queues[at];
    if (!isDecided && reply.more && queue)
      await scanAll(store, queue, stamp.revision, (kv) => finder.take(kv));
  }
  return { ...finder.queuePosition, stamp };
}
