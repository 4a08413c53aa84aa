import { counterStart } from '../base/counter-start.ts';
import type { Events, KeyValue } from '../model.ts';
import { eventOf, type StoredEvent } from './deletion.ts';

const chunkLength = 1024;

export type EventChunks = (readonly (StoredEvent | undefined)[])[];

/**
 * All writes since the compaction point, sorted by revision and order within the request. Watches
 * read past events here. An event is a reference to the version that the write created.
 *
 *   chunks  [ 1024 events ][ 1024 events ][ 37 events ]     appended at the end, dropped at the front
 *           ^ firstPosition                        ^ length
 *
 * The position of an event is the number of all earlier events, dropped ones included, so it never
 * changes.
 */
export class EventLog {
  /** Dropped events at the front of the first chunk are undefined. */
  #chunks: (StoredEvent | undefined)[][] = [];
  #first = counterStart.value;
  #droppedChunks = Math.floor(this.#first / chunkLength);
  #length = this.#first;
  /** The number of events appended so far, including those not yet published. */
  #written = this.#first;

  get firstPosition(): number {
    return this.#first;
  }

  get length(): number {
    return this.#length;
  }

  /** The event is visible after {@link publish}. */
  append(event: StoredEvent): void {
    let last = this.#chunks[this.#chunks.length - 1];
    if (last === undefined || this.#written % chunkLength === 0) {
      last = Array.from<undefined>({ length: this.#written % chunkLength });
      this.#chunks.push(last);
    }
    last.push(event);
    this.#written++;
  }

  publish(): void {
    this.#length = this.#written;
  }

  /** `position` must be at least {@link firstPosition}. */
  at(position: number): KeyValue {
    const chunk = this.#chunks[Math.floor(position / chunkLength) - this.#droppedChunks];
    return eventOf(chunk?.[position % chunkLength] as StoredEvent);
  }

  /**
   * Returns the last `count` events, published or not, without copying them. They can be read until
   * they are compacted.
   */
  last(count: number): Events {
    return new EventSpan(this, this.#written - count, count);
  }

  /**
   * Returns the position of the first remaining event at or after `revision`; `length` if there is
   * none.
   */
  positionOf(revision: number): number {
    let low = this.#first;
    let high = this.#length;
    while (low < high) {
      // Positions only grow, so they outgrow the 32 bits of a shift.
      const middle = low + Math.floor((high - low) / 2);
      if (this.at(middle).modRevision < revision) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /**
   * Returns the published events from `position` on. Later appends and drops don't affect them.
   * This is cheap, because full chunks are shared.
   */
  chunksFrom(position: number): EventChunks {
    const chunks: EventChunks = [];
    for (
      let start = position - (position % chunkLength);
      start < this.#length;
      start += chunkLength
    ) {
      const chunk = this.#chunks[start / chunkLength - this.#droppedChunks] ?? [];
      const [from, to] = [Math.max(0, position - start), this.#length - start];
      chunks.push(from === 0 && to >= chunkLength ? chunk : chunk.slice(from, to));
    }
    return chunks;
  }

  dropBefore(position: number): void {
    const first = Math.min(position, this.#length);
    if (first <= this.#first) return;
    const whole = Math.floor(first / chunkLength) - this.#droppedChunks;
    if (whole > 0) {
      this.#chunks = this.#chunks.slice(whole);
      this.#droppedChunks += whole;
    }
    // Clear the dropped events in the first chunk. The chunk may live on for a long time, and each
    // event can hold a megabyte or more. A view may share the chunk, so replace it with a copy.
    const [oldest] = this.#chunks;
    if (oldest !== undefined)
      this.#chunks[0] = oldest.slice().fill(undefined, 0, first % chunkLength);
    this.#first = first;
  }
}

class EventSpan implements Events {
  readonly length: number;
  readonly #log: EventLog;
  readonly #position: number;

  constructor(log: EventLog, position: number, length: number) {
    this.length = length;
    this.#log = log;
    this.#position = position;
  }

  at(index: number): KeyValue | undefined {
    return index < this.length ? this.#log.at(this.#position + index) : undefined;
  }

  slice(): KeyValue[] {
    const events: KeyValue[] = [];
    for (let at = 0; at < this.length; at++) events.push(this.#log.at(this.#position + at));
    return events;
  }
}
