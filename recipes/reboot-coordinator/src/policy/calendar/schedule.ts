import type { Calendar } from '../records/policy-settings.ts';
import { readWindow } from './window.ts';
import { Recurrence, type Span, WindowSet } from './window-set.ts';
import { dayMs, zoneNamed } from './zone-time.ts';

/** Whether reboots may start at a given time. Times are Unix timestamps in milliseconds. */
export type Opening =
  | {
      readonly isOpen: true;
      /** When the schedule next closes; undefined if that is more than ten years away. */
      readonly until: number | undefined;
    }
  | {
      readonly isOpen: false;
      /** `window` means that no maintenance window is open. */
      readonly because: 'window' | 'blackout';
      /** The current blackout (the one that ends last, if several apply), or else the windows. */
      readonly text: string;
      /** When the schedule next opens; undefined if that is more than ten years away. */
      readonly opensAt: number | undefined;
    };

const yearMs = 365 * dayMs;
const lookaheadMs = 3_653 * dayMs;
/** Enough open periods to cover a month of daily windows. */
const spansMax = 40;
const timeMsMax = Date.UTC(9_000, 0);

/** A cached search result. Valid from `from` until `opening` ends. */
interface CachedOpening {
  readonly from: number;
  readonly limit: number;
  readonly opening: Span | undefined;
}

/** A cached explanation of why the schedule is closed. Valid within `span`. */
interface ClosedReason {
  readonly span: Span;
  readonly because: 'window' | 'blackout';
  readonly text: string;
}

/**
 * The times at which reboots may begin: within any window and outside of all blackouts. Without
 * windows, always outside of blackouts. Results are cached, so reuse the instance while the
 * calendar is unchanged.
 */
export class Schedule {
  /**
   * The window sets that must all be open. A composed schedule has one for each of its parts that
   * has windows.
   */
  readonly #windows: readonly WindowSet[];
  readonly #blackouts: WindowSet;
  #cachedOpening: CachedOpening | undefined;
  #closedReason: ClosedReason | undefined;

  /** @throws {PolicyError} when a window, a blackout or the time zone is invalid. */
  static of({ windows = [], blackouts = [], timeZone = 'UTC' }: Calendar): Schedule {
    zoneNamed(timeZone);
    const coverage = (texts: readonly string[], noun: string): WindowSet =>
      new WindowSet(texts.map((text) => new Recurrence(readWindow(text, noun), timeZone)));
    const within = windows.length === 0 ? [] : [coverage(windows, 'window')];
    return new Schedule(within, coverage(blackouts, 'blackout'));
  }

  static composed(schedules: readonly Schedule[]): Schedule {
    return new Schedule(
      schedules.flatMap((schedule) => schedule.#windows),
      new WindowSet(schedules.flatMap((schedule) => schedule.#blackouts.recurrences)),
    );
  }

  private constructor(windows: readonly WindowSet[], blackouts: WindowSet) {
    this.#windows = windows;
    this.#blackouts = blackouts;
  }

  /**
   * Returns whether the schedule is open at `now`, and when that changes.
   * @throws {RangeError} if `now` is not between the years 1970 and 9000.
   */
  at(now: number): Opening {
    if (!(now >= 0 && now <= timeMsMax)) {
      throw new RangeError(
        `${now} is not a valid time: expected milliseconds since 1970, up to the year 9000`,
      );
    }
    const opening = this.#openingAfter(now);
    const ahead = (at: number): number | undefined => (at < now + lookaheadMs ? at : undefined);
    if (opening !== undefined && opening.from <= now) {
      return { isOpen: true, until: ahead(opening.to) };
    }
    const { because, text } = this.#closedReasonAt(now);
    return { isOpen: false, because, text, opensAt: opening && ahead(opening.from) };
  }

  /** Returns whether the schedule is closed for at least the next ten years. */
  neverOpens(now: number): boolean {
    const opening = this.at(now);
    return !opening.isOpen && opening.opensAt === undefined;
  }

  /** Returns the length of the longest of the next open periods; 0 if there is none. */
  longestOpenMs(now: number): number {
    const limit = limitFrom(now);
    let longestMs = 0;
    // Start a little earlier, so that a period that has already begun counts in full.
    let span = this.#search(now - dayMs, limit);
    for (let left = spansMax; span !== undefined && left > 0; left--) {
      if (span.to > now) longestMs = Math.max(longestMs, span.to - span.from);
      span = this.#search(span.to, limit);
    }
    return longestMs;
  }

  #openingAfter(now: number): Span | undefined {
    const limit = limitFrom(now);
    const known = this.#cachedOpening;
    if (known !== undefined && known.limit === limit && known.from <= now) {
      if (known.opening === undefined || now < known.opening.to) return known.opening;
    }
    const opening = this.#search(now, limit);
    this.#cachedOpening = { from: now, limit, opening };
    return opening;
  }

  /**
   * Finds the current or next open period, by skipping past closed windows and blackouts until none
   * applies.
   */
  #search(now: number, limit: number): Span | undefined {
    let from = now;
    while (from < limit) {
      let earliest = from;
      let to = Number.POSITIVE_INFINITY;
      for (const windows of this.#windows) {
        const stretch = windows.stretchAfter(earliest, limit);
        if (stretch === undefined) return undefined;
        earliest = Math.max(earliest, stretch.from);
        to = Math.min(to, stretch.to);
      }
      const blackout = this.#blackouts.stretchAfter(earliest, limit);
      if (blackout !== undefined && blackout.from <= earliest) earliest = blackout.to;
      else if (blackout !== undefined) to = Math.min(to, blackout.from);
      // If `earliest` is unchanged, everything is open at that time. Otherwise, an entry that was
      // checked before may have closed in between: check all again.
      if (earliest === from) return { from, to };
      from = earliest;
    }
    return undefined;
  }

  #closedReasonAt(now: number): ClosedReason {
    const known = this.#closedReason;
    if (known !== undefined && known.span.from <= now && now < known.span.to) return known;
    const closure = this.#explain(now, limitFrom(now));
    this.#closedReason = closure;
    return closure;
  }

  #explain(now: number, limit: number): ClosedReason {
    let to = limit;
    /**
     * Returns whether the span includes `now`, and shortens the validity of the result to the next
     * boundary of the span.
     */
    const holds = (span: Span | undefined): boolean => {
      if (span === undefined) return false;
      const isNow = span.from <= now;
      to = Math.min(to, isNow ? span.to : span.from);
      return isNow;
    };
    const closed = this.#windows.filter((windows) => !holds(windows.stretchAfter(now, limit)));
    const blackouts = this.#blackouts.recurrences.flatMap((recurrence) => {
      const span = recurrence.spanAfter(now, limit);
      return span !== undefined && holds(span) ? [{ text: recurrence.text, to: span.to }] : [];
    });
    const last = blackouts.toSorted((left, right) => right.to - left.to)[0];
    if (last !== undefined)
      return { span: { from: now, to }, because: 'blackout', text: last.text };
    const texts = closed.map(({ recurrences }) => recurrences.map(({ text }) => text).join(' or '));
    return { span: { from: now, to }, because: 'window', text: texts.join(', and ') };
  }
}

/**
 * Returns a schedule that is open while all given schedules are open, such as those of a group and
 * its fleet. The result has its own cache, so reuse it as well.
 */
export function composeSchedules(...schedules: readonly Schedule[]): Schedule {
  return Schedule.composed(schedules);
}

/**
 * Returns a time ten to eleven years ahead. Rounded up to whole years, so that cached results stay
 * valid.
 */
function limitFrom(now: number): number {
  return Math.ceil((now + lookaheadMs) / yearMs) * yearMs;
}
