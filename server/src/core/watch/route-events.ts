import type { WatchBatch } from '../model.ts';
import type { BatchMaker } from './batch-maker.ts';
import type { EventPart } from './event-reader.ts';
import type { GroupMember, WatchGroups } from './watch-group.ts';

interface RoutingContext<Stream, Watch extends GroupMember<Stream>> {
  readonly groups: WatchGroups<Stream, Watch>;
  /** Includes all watches that have received earlier parts of the revision. */
  readonly partial: Iterable<Watch>;
  /**
   * Returns true if the watch still needs these events: it hasn't passed them, and doesn't start
   * later.
   */
  awaits(watch: Watch): boolean;
  batches(): BatchMaker;
}

/**
 * Matches events to watches. Returns each distinct batch with the watches that should receive it.
 */
export function routeEvents<
  Stream,
  Watch extends GroupMember<Stream> & { readonly isPartial: boolean },
>(
  { at, events, more }: EventPart,
  { groups, partial, awaits, batches: make }: RoutingContext<Stream, Watch>,
): ReadonlyMap<WatchBatch, readonly Watch[]> {
  const receivers = new Map<WatchBatch, Watch[]>();
  const matching = groups.matching(events);
  const isLastPart = !more && at.part > 0;
  if (matching === undefined && !isLastPart) return receivers;
  const batches = make();
  const matched = new Set<Watch>();
  const receive = (watch: Watch, batch: WatchBatch): void => {
    matched.add(watch);
    receivers.getOrInsert(batch, []).push(watch);
  };
  for (const [group, positions] of matching ?? []) {
    const batch = batches.for(group.spec, positions);
    if (batch === undefined) continue;
    group.forEach((_stream, _ids, watches) => {
      for (const watch of watches) if (awaits(watch)) receive(watch, batch);
    });
  }
  for (const watch of isLastPart ? partial : []) {
    if (watch.isPartial && awaits(watch) && !matched.has(watch)) receive(watch, batches.end);
  }
  return receivers;
}
