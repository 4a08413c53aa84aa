import type { WatchBatch, WatchSpec } from '../../core/model.ts';
import { eventFor, optionsKeyOf, passesFilters } from '../../core/watch/watch-spec.ts';
import type { FeedRevision } from './feed-event-log.ts';

const revisionsKept = 256;
/** A revision with more events is delivered in parts, as by a member. */
const eventsPerPart = 1_000;

/**
 * Splits a revision's events into batches. Watches with the same options share the batches, so an
 * API encodes each only once.
 */
export class EventBatchCache {
  readonly #cache = new Map<FeedRevision, Map<string, readonly WatchBatch[]>>();

  /** Returns the parts of the revision for a watch; none if its filters exclude all events. */
  of(revision: FeedRevision, spec: WatchSpec): readonly WatchBatch[] {
    let bySpec = this.#cache.get(revision);
    if (bySpec === undefined) {
      bySpec = new Map();
      this.#cache.set(revision, bySpec);
      const [oldest] = this.#cache.keys();
      if (this.#cache.size > revisionsKept && oldest !== undefined) this.#cache.delete(oldest);
    }
    return bySpec.getOrInsertComputed(optionsKeyOf(spec), () => batchesOf(revision, spec));
  }
}

function batchesOf({ revision, events }: FeedRevision, spec: WatchSpec): readonly WatchBatch[] {
  const seen = events
    .filter(({ kv }) => passesFilters(spec, kv))
    .map(({ kv, prevKv }) => eventFor(spec, kv, () => prevKv));
  const batches: WatchBatch[] = [];
  for (let at = 0; at < seen.length; at += eventsPerPart) {
    const end = at + eventsPerPart;
    batches.push({ revision, events: seen.slice(at, end), more: end < seen.length });
  }
  return batches;
}
