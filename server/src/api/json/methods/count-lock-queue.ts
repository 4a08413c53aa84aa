import {
  type CountQueueParams,
  prefixEnd,
  type QueueCount,
  shareOf,
} from '@lockstep/client/internal/protocol';
import { scanAll } from '../../../service/scan-all.ts';
import type { CallerStore } from '../../../service/service.ts';
import type { KeyValue, Stamped } from '../../../store.ts';
import { decodeKey } from '../key-value-codec.ts';

interface EntryCount extends QueueCount {
  /** The rule that the entry was counted with, as JSON. */
  readonly rule: string;
}

/**
 * Caches what each queue entry adds to the count. Every new waiter counts the same entries again,
 * and parsing them would take most of the time.
 */
const countCache = new WeakMap<KeyValue, EntryCount>();

/**
 * Protocol [W-47]: counts the lock queue entries that block a waiter, and sums their weights. Reads
 * at a single revision, which is returned in `stamp`.
 */
export async function countQueue(
  store: CallerStore,
  { turn, createRevision }: CountQueueParams,
): Promise<Stamped<QueueCount>> {
  const queues = turn.queues.map((prefix) => decodeKey(prefix, 'queues', 'params.turn'));
  const rule = { queues, kind: turn.kind, clearedBy: turn.clearedBy };
  const json = JSON.stringify(rule);
  const before = createRevision || Number.POSITIVE_INFINITY;
  let [blocking, weight] = [0, 0];
  const take = (kv: KeyValue): void => {
    if (kv.createRevision >= before) return;
    let share = countCache.get(kv);
    if (share?.rule !== json) {
      share = { rule: json, ...shareOf(rule, kv) };
      if (share.weight > 0) countCache.set(kv, share);
    }
    blocking += share.blocking;
    weight += share.weight;
  };
  let stamp = { revision: 0, term: 0 };
  for (const key of new Set(queues))
    stamp = await scanAll(store, { key, rangeEnd: prefixEnd(key) }, stamp.revision, take);
  return { blocking, weight, stamp };
}
