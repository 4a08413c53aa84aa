import type { KeyValue, WatchEvent } from '../../core/model.ts';
import type { FeedRevision } from './feed-event-log.ts';

/** Estimated memory of an event without its key and value. */
const eventOverheadBytes = 150;

interface RangeProgress {
  /** The last revision whose events were all received. */
  received: number;
  /** All events up to this revision were received; may be a revision without events. */
  passed: number;
  waiting: WatchEvent[];
  waitingBytes: number;
}

/**
 * Merges the events of several upstream watches into whole revisions. A revision is whole when all
 * watches have passed it. The ranges of the watches do not overlap.
 */
export class RevisionMerger {
  readonly #watches: readonly RangeProgress[];
  #lastTakenRevision: number;

  /** @param after the revision before the start of the watches. */
  constructor(watches: number, after: number) {
    this.#lastTakenRevision = after;
    this.#watches = Array.from({ length: watches }, () => ({
      received: after,
      passed: after,
      waiting: [],
      waitingBytes: 0,
    }));
  }

  /** The revision up to which every upstream watch has delivered all its events. */
  get complete(): number {
    return Math.min(...this.#watches.map(({ passed }) => passed));
  }

  /**
   * Adds events of a watch and drops those before its start, which old versions of etcd may send.
   * @param isWhole false if the next response continues the last revision.
   * @returns the revision of an event that is too late, because a later revision was already taken.
   */
  add(watch: number, events: readonly WatchEvent[], isWhole: boolean): number | undefined {
    const part = this.#watches[watch];
    const last = events.at(-1)?.kv.modRevision;
    if (part === undefined || last === undefined) return undefined;
    const added = events.filter(({ kv }) => kv.modRevision > part.received);
    const first = added[0]?.kv.modRevision;
    if (first !== undefined && first <= this.#lastTakenRevision) return first;
    for (const event of added) part.waiting.push(event);
    part.waitingBytes += bytesOfEvents(added);
    part.received = Math.max(part.received, isWhole ? last : last - 1);
    part.passed = Math.max(part.passed, part.received);
    return undefined;
  }

  /**
   * The size of the events of a watch that wait until the other watches have passed their
   * revisions.
   */
  waitingBytes(watch: number): number {
    return this.#watches[watch]?.waitingBytes ?? 0;
  }

  /** The first revision whose events were not all received from the watch. */
  nextOf(watch: number): number {
    return (this.#watches[watch]?.received ?? 0) + 1;
  }

  pass(watch: number, revision: number): void {
    const part = this.#watches[watch];
    if (part !== undefined) part.passed = Math.max(part.passed, revision);
  }

  /** Removes and returns the whole revisions. */
  take(): FeedRevision[] {
    const { complete } = this;
    const byRevision = new Map<number, WatchEvent[]>();
    for (const part of this.#watches) {
      const later = part.waiting.findIndex(({ kv }) => kv.modRevision > complete);
      const taken = part.waiting.splice(0, later === -1 ? part.waiting.length : later);
      part.waitingBytes -= bytesOfEvents(taken);
      for (const event of taken) byRevision.getOrInsert(event.kv.modRevision, []).push(event);
    }
    const whole = [...byRevision]
      .sort(([one], [other]) => one - other)
      .map(([revision, events]) => ({ revision, events, bytes: bytesOfEvents(events) }));
    this.#lastTakenRevision = whole.at(-1)?.revision ?? this.#lastTakenRevision;
    return whole;
  }
}

function bytesOfEvents(events: readonly WatchEvent[]): number {
  const bytesOf = (kv: KeyValue | undefined): number =>
    kv === undefined ? 0 : kv.key.length + kv.value.length;
  return events.reduce(
    (sum, { kv, prevKv }) => sum + eventOverheadBytes + bytesOf(kv) + bytesOf(prevKv),
    0,
  );
}
