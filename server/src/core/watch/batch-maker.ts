import type { KeyValue, WatchBatch, WatchSpec } from '../model.ts';
import type { WatchSource } from './watch-spec.ts';
import { contentKeyOf, eventFor, passesFilters } from './watch-spec.ts';

/**
 * Creates the batches of one revision, or of a part of it. Watches with the same events share one batch, so that an API encodes each
 * distinct batch once.
 */
export class BatchMaker {
  readonly #source: WatchSource;
  readonly #revision: number;
  readonly #events: readonly KeyValue[];
  readonly #more: boolean;
  /** Keyed by the positions of the events and the options that affect their content. */
  readonly #cache = new Map<string, WatchBatch>();
  #end: WatchBatch | undefined;

  /** @param more whether events of the revision follow. */
  constructor(source: WatchSource, revision: number, events: readonly KeyValue[], more = false) {
    this.#source = source;
    this.#revision = revision;
    this.#events = events;
    this.#more = more;
  }

  /**
   * @param positions the indexes of the events that match the ranges of the watch.
   * @returns undefined if the filters of the watch exclude all events.
   */
  for(spec: WatchSpec, positions: readonly number[]): WatchBatch | undefined {
    const seen = positions.filter((at) => passesFilters(spec, this.#events[at] as KeyValue));
    if (seen.length === 0) return undefined;
    const name = `${contentKeyOf(spec)}${seen.join()}`;
    let batch = this.#cache.get(name);
    if (batch === undefined) {
      const events = seen.map((at) => {
        const kv = this.#events[at] as KeyValue;
        return eventFor(spec, kv, () => this.#source.before(kv.key, this.#revision));
      });
      batch = { revision: this.#revision, events, more: this.#more };
      this.#cache.set(name, batch);
    }
    return batch;
  }

  /** Completes a revision for watches that received earlier parts of it. */
  get end(): WatchBatch {
    this.#end ??= { revision: this.#revision, events: [], more: false };
    return this.#end;
  }
}
