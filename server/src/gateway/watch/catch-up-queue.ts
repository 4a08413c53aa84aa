import type { Clock } from '../../io-interfaces.ts';
import type { ClientWatch } from './client-watch.ts';
import type { EventBatchCache } from './event-batch-cache.ts';

const eventsPerIteration = 2_000;
const eventsPerWatch = 200;

/** Delivers logged events to lagging watches, round-robin, until they catch up. */
export class CatchUpQueue {
  readonly #clock: Clock;
  readonly #batches: EventBatchCache;
  readonly #watches = new Set<ClientWatch>();
  #isScheduled = false;

  constructor(clock: Clock, batches: EventBatchCache) {
    this.#clock = clock;
    this.#batches = batches;
  }

  add(watch: ClientWatch): void {
    this.#watches.add(watch);
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#clock.defer(() => this.#work());
  }

  #work(): void {
    this.#isScheduled = false;
    let left = eventsPerIteration;
    for (const watch of this.#watches) {
      this.#watches.delete(watch);
      const events = this.#deliver(watch);
      left -= 1 + events;
      if (events >= eventsPerWatch) this.add(watch);
      if (left <= 0) break;
    }
    const [next] = this.#watches;
    if (next !== undefined) this.add(next);
  }

  /**
   * Delivers buffered events to one watch. Returns how many it read, or 0 if the watch has caught
   * up or can't take more.
   */
  #deliver(watch: ClientWatch): number {
    let count = 0;
    while (count < eventsPerWatch) {
      if (watch.feed !== undefined || !watch.canReceive || !watch.owner.sink.ready()) return 0;
      const feed = watch.topic.feedAt(watch.next);
      const revision = feed.log.at(watch.next);
      if (revision === undefined) {
        feed.join(watch);
        return 0;
      }
      const batches = this.#batches.of(revision, watch.request);
      const batch = batches[watch.part];
      count += batch?.events.length ?? revision.events.length;
      if (batch === undefined) watch.next = revision.revision + 1;
      else if (batch.more) watch.part++;
      else watch.delivered(revision.revision);
      if (batch !== undefined) watch.owner.sink.events([watch.id], batch);
    }
    return count;
  }
}
