import type { KeyValue, WatchEvent } from '../../core/model.ts';

/** All events of one revision in the watched ranges. */
export interface FeedRevision {
  readonly revision: number;
  readonly events: readonly WatchEvent[];
  readonly bytes: number;
}

/** A feed's recent events, grouped by revision, from which lagging watches catch up. */
export class FeedEventLog {
  /** The first revision that the log covers. It has every event from there on. */
  first: number;
  bytes = 0;
  #revisions: FeedRevision[] = [];
  /** The number of dropped revisions that are still at the start of the array. */
  #dropped = 0;

  constructor(first: number) {
    this.first = first;
  }

  get length(): number {
    return this.#revisions.length - this.#dropped;
  }

  /** The revision of the last event; one less than `first` if there is none. */
  get last(): number {
    return this.length === 0 ? this.first - 1 : (this.#revisions.at(-1)?.revision ?? 0);
  }

  /** The latest event in the log, if any. */
  get lastEvent(): KeyValue | undefined {
    return this.length === 0 ? undefined : this.#revisions.at(-1)?.events.at(-1)?.kv;
  }

  append(revision: FeedRevision): void {
    this.#revisions.push(revision);
    this.bytes += revision.bytes;
  }

  /** Returns the first revision with events at or after `revision`. */
  at(revision: number): FeedRevision | undefined {
    let low = this.#dropped;
    let high = this.#revisions.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.#revisions[middle] as FeedRevision).revision < revision) low = middle + 1;
      else high = middle;
    }
    return this.#revisions[low];
  }

  dropPreviousValues(revision: number): void {
    const found = this.at(revision);
    if (found?.revision !== revision) return;
    const events = found.events.map((event) => ({ ...event, prevKv: undefined }));
    this.#revisions[this.#revisions.indexOf(found)] = { ...found, events };
  }

  /** Drops the oldest revisions until the log is small enough, but never the latest one. */
  shrinkTo(bytesMax: number): void {
    while (this.bytes > bytesMax && this.length > 1) {
      const oldest = this.#revisions[this.#dropped] as FeedRevision;
      this.#dropped++;
      this.first = oldest.revision + 1;
      this.bytes -= oldest.bytes;
    }
    // Copy the array only once half of it has been dropped, which keeps the amortized cost
    // constant.
    if (this.#dropped * 2 < this.#revisions.length) return;
    this.#revisions = this.#revisions.slice(this.#dropped);
    this.#dropped = 0;
  }

  /** Prepends the revisions of a log that ends where this one starts, or later. */
  prepend(earlier: FeedEventLog): void {
    if (earlier.first >= this.first) return;
    const added = earlier.#revisions
      .slice(earlier.#dropped)
      .filter(({ revision }) => revision < this.first);
    this.#revisions = [...added, ...this.#revisions.slice(this.#dropped)];
    this.#dropped = 0;
    this.bytes += added.reduce((sum, { bytes }) => sum + bytes, 0);
    this.first = earlier.first;
  }
}
