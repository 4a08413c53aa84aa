/** Works out what each connection's live watches receive for a revision. */
import type { WatchBatch } from '../model.ts';
import type { BatchMaker } from './batch-maker.ts';
import type { GroupMember, WatchGroup } from './watch-group.ts';

/** The watches of one connection that receive the same batch. The arrays are never modified. */
export interface Delivery<Watch> {
  readonly batch: WatchBatch;
  readonly ids: readonly number[];
  readonly watches: readonly Watch[];
}

export type StreamDeliveries<Stream, Watch> = readonly [Stream, readonly Delivery<Watch>[]];

/** @param matching the groups that match the revision, with the indexes of their events. */
export function deliveriesToGroups<Stream, Watch extends GroupMember<Stream>>(
  matching: ReadonlyMap<WatchGroup<Stream, Watch>, readonly number[]>,
  batches: BatchMaker,
): StreamDeliveries<Stream, Watch>[] {
  const [first] = matching;
  // Usually just one group matches, and it has already sorted its watches by connection.
  if (matching.size === 1 && first !== undefined) {
    const [group, positions] = first;
    const batch = batches.for(group.spec, positions);
    if (batch === undefined) return [];
    const targets: StreamDeliveries<Stream, Watch>[] = [];
    group.forEach((stream, ids, watches) => {
      targets.push([stream, [{ batch, ids, watches }]]);
    });
    return targets;
  }
  const receivers = new Map<WatchBatch, Watch[]>();
  for (const [group, positions] of matching) {
    const batch = batches.for(group.spec, positions);
    if (batch === undefined) continue;
    const others = receivers.getOrInsert(batch, []);
    group.forEach((_stream, _ids, watches) => {
      for (const watch of watches) others.push(watch);
    });
  }
  return deliveriesToWatches(receivers);
}

export function deliveriesToWatches<Stream, Watch extends GroupMember<Stream>>(
  receivers: ReadonlyMap<WatchBatch, readonly Watch[]>,
): StreamDeliveries<Stream, Watch>[] {
  const byStream = new Map<Stream, { batch: WatchBatch; ids: number[]; watches: Watch[] }[]>();
  for (const [batch, watches] of receivers) {
    for (const watch of watches) {
      const deliveries = byStream.get(watch.stream);
      const last = deliveries?.at(-1);
      if (last?.batch === batch) {
        last.ids.push(watch.id);
        last.watches.push(watch);
        continue;
      }
      const delivery = { batch, ids: [watch.id], watches: [watch] };
      if (deliveries === undefined) byStream.set(watch.stream, [delivery]);
      else deliveries.push(delivery);
    }
  }
  return [...byStream];
}

/** Roughly what an event's revisions and field names add to its key and value. */
const eventOverheadBytes = 128;
const sizes = new WeakMap<WatchBatch, number>();

/** Estimates the size of a batch when it is sent. */
export function estimatedBytes(batch: WatchBatch): number {
  let bytes = sizes.get(batch);
  if (bytes === undefined) {
    bytes = 0;
    for (const { kv, prevKv } of batch.events)
      bytes += eventOverheadBytes + kv.key.length + kv.value.length + (prevKv?.value.length ?? 0);
    sizes.set(batch, bytes);
  }
  return bytes;
}
