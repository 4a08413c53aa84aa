import type { WatchSpec } from '../model.ts';
import type { EventReader } from './event-reader.ts';
import type { WatchSource } from './watch-spec.ts';

/** The watches of one connection that are catching up. */
export interface CatchingUp {
  readonly watches: Iterable<{ readonly spec: WatchSpec; readonly next: number }>;
  readonly keys: { has(key: string): boolean };
}

/** Looking at this many events or keys costs about as much as delivering one event. */
const stepsPerDelivery = 16;
/** After a lookup that gave up, this many events are scanned for each key that it visited. */
const scansPerWastedStep = 8;

/**
 * Moves a connection's reader past the history that none of its watches needs.
 *
 * There are two ways to find the next change. Scanning the event log costs a step per event, and a
 * lookup in the key index costs a step per watched key. A lookup wins if the watched keys are few
 * and quiet, but nobody knows that in advance. So each lookup is followed by scanning at least as
 * many events as it took steps, which keeps the total within about twice that of the better way.
 */
export class HistorySkipper {
  readonly #sliceEvents: number;
  /** The log positions that are scanned before the next lookup. */
  #scanFrom = 0;
  #scanUntil = 0;

  /** @param sliceEvents how many events a connection may deliver in one turn. */
  constructor(sliceEvents: number) {
    this.#sliceEvents = sliceEvents;
  }

  /** Returns the work done, in delivered events. It is at most one slice's worth. */
  skip(reader: EventReader, source: WatchSource, { watches, keys }: CatchingUp): number {
    const { revision, part } = reader.next;
    // A watch that has received a part of this revision needs its end.
    if (part > 0) return 0;
    const stepsMax = this.#sliceEvents * stepsPerDelivery;
    const { index } = reader;
    if (index >= this.#scanFrom && index < this.#scanUntil) {
      const eventsMax = Math.min(stepsMax, this.#scanUntil - index);
      return reader.skipUnwatched(keys, eventsMax) / stepsPerDelivery;
    }
    if (revision <= source.compactRevision) return 0;
    const eventsLeft = source.events.length - index;
    const { found, steps } = lookUp(source, watches, revision, Math.min(stepsMax, eventsLeft));
    if (found !== undefined && found > revision) reader.seek(found);
    const scans = found === undefined ? steps * scansPerWastedStep : steps;
    this.#scanFrom = reader.index;
    // A lookup also has a fixed cost, which a busy key must not pay for each of its events.
    this.#scanUntil = reader.index + scans + Math.ceil(this.#sliceEvents / stepsPerDelivery);
    return steps / stepsPerDelivery;
  }
}

/**
 * Finds the first revision from `revision` on that one of the watches needs, or the one after the
 * latest. `found` is undefined if that takes more than `stepsMax` steps.
 */
function lookUp(
  source: WatchSource,
  watches: CatchingUp['watches'],
  revision: number,
  stepsMax: number,
): { readonly found: number | undefined; readonly steps: number } {
  let found = source.revision + 1;
  let steps = 0;
  const visit = (changed: number): boolean => {
    found = Math.min(found, changed);
    return ++steps > stepsMax;
  };
  for (const { spec, next } of watches) {
    for (const range of spec.ranges) {
      steps++;
      source.visitNextChanges(range, Math.max(revision, next), visit);
      if (steps > stepsMax) return { found: undefined, steps };
    }
  }
  return { found, steps };
}
