import type { KeyValue } from '../model.ts';
import type { WatchSource } from './watch-spec.ts';

/** Where delivery resumes: a revision, and the number of its parts already delivered. */
export interface WatchPosition {
  readonly revision: number;
  readonly part: number;
}

/** The events of a revision, or one part of a revision that is too large for a single batch. */
export interface EventPart {
  readonly at: WatchPosition;
  readonly events: readonly KeyValue[];
  /** True if the revision has further parts. */
  readonly more: boolean;
  readonly next: WatchPosition;
}

export function isBefore(left: WatchPosition, right: WatchPosition): boolean {
  if (left.revision !== right.revision) return left.revision < right.revision;
  return left.part < right.part;
}

/** Reads the event log in parts, from a position on. */
export class EventReader {
  readonly #log: WatchSource['events'];
  readonly #partSize: number;
  #next: WatchPosition;
  #index: number;

  /** @param partSize the maximum number of events per part. */
  constructor(log: WatchSource['events'], start: WatchPosition, partSize: number) {
    this.#log = log;
    this.#partSize = partSize;
    this.#next = start;
    this.#index = log.positionOf(start.revision) + start.part * partSize;
  }

  /** The position of the part that {@link read} returns next. */
  get next(): WatchPosition {
    return this.#next;
  }

  /** The log position of the next event. */
  get index(): number {
    return this.#index;
  }

  /** Continues at the start of a later revision. */
  seek(revision: number): void {
    this.#index = this.#log.positionOf(revision);
    this.#next = { revision, part: 0 };
  }

  /**
   * Moves past whole revisions that have no watched key, but not past the latest one. Returns how
   * many events it looked at, which is at most `eventsMax`.
   */
  skipUnwatched(watched: { has(key: string): boolean }, eventsMax: number): number {
    const log = this.#log;
    const from = this.#index;
    const end = Math.min(log.length - 1, from + eventsMax);
    let at = from;
    while (at < end && !watched.has(log.at(at).key)) at++;
    const seen = at - from;
    if (seen === 0) return 0;
    const revision = log.at(at).modRevision;
    while (at > from && log.at(at - 1).modRevision === revision) at--;
    if (at > from) {
      this.#index = at;
      this.#next = { revision, part: 0 };
    }
    return seen;
  }

  /** Returns undefined at the end of the log. */
  read(): EventPart | undefined {
    const log = this.#log;
    if (this.#index >= log.length) return undefined;
    const revision = log.at(this.#index).modRevision;
    const at = { revision, part: revision === this.#next.revision ? this.#next.part : 0 };
    const end = Math.min(log.length, this.#index + this.#partSize);
    const events: KeyValue[] = [];
    while (this.#index < end && log.at(this.#index).modRevision === revision) {
      events.push(log.at(this.#index++));
    }
    const more = this.#index < log.length && log.at(this.#index).modRevision === revision;
    this.#next = more ? { revision, part: at.part + 1 } : { revision: revision + 1, part: 0 };
    return { at, events, more, next: this.#next };
  }
}
