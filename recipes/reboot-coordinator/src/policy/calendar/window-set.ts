import { dayOf, nextMatchingDay } from './days.ts';
import type { Window } from './window.ts';
import { dayMs, type TimeZone, zoneNamed } from './zone-time.ts';

/** A time span in milliseconds since 1970. `to` is exclusive. */
export interface Span {
  readonly from: number;
  readonly to: number;
}

export class Recurrence {
  readonly text: string;
  readonly #when: Window['when'];
  readonly #zone: TimeZone;

  constructor(window: Window, timeZone: string) {
    this.text = window.text;
    this.#when = window.when;
    this.#zone = zoneNamed(window.timeZone ?? timeZone);
  }

  /** Returns the first occurrence that ends after `at`; undefined if none begins before `limit`. */
  spanAfter(at: number, limit: number): Span | undefined {
    const when = this.#when;
    if (!('days' in when)) return this.#spanIf(at, when.from, when.to);
    // A window may begin on the day before `at`; one more day allows for changes of the UTC offset.
    const from = dayOf(this.#zone.wallTimeAt(at)) - 2;
    const last = dayOf(this.#zone.wallTimeAt(limit)) + 1;
    let day = nextMatchingDay(when.days, from, last);
    while (day !== undefined) {
      const span = this.#spanIf(at, day * dayMs + when.from, day * dayMs + when.to);
      if (span !== undefined) return span;
      day = nextMatchingDay(when.days, day + 1, last);
    }
    return undefined;
  }

  #spanIf(endsAfter: number, begin: number, end: number): Span | undefined {
    const to = this.#zone.lastAt(end);
    if (to <= endsAfter) return undefined;
    const from = this.#zone.firstAt(begin);
    return from < to ? { from, to } : undefined;
  }
}

/** A cached search result. Valid until `stretch` ends. */
interface CachedSearch {
  readonly at: number;
  readonly limit: number;
  readonly stretch: Span | undefined;
}

/** A set of windows. Windows that overlap or adjoin are merged into one stretch. */
export class WindowSet {
  readonly recurrences: readonly Recurrence[];
  #last: CachedSearch | undefined;

  constructor(recurrences: readonly Recurrence[]) {
    this.recurrences = recurrences;
  }

  /**
   * Returns the first stretch that ends after `at`; undefined if none begins before `limit`. `from`
   * may be later than the actual beginning if the stretch began before `at`, and `to` earlier than
   * the actual end if the stretch reaches `limit`.
   */
  stretchAfter(at: number, limit: number): Span | undefined {
    const { stretch } = this.#cached(at, limit) ?? this.#search(at, limit);
    return stretch !== undefined && stretch.from < limit ? stretch : undefined;
  }

  #cached(at: number, limit: number): CachedSearch | undefined {
    const last = this.#last;
    if (last === undefined || at < last.at) return undefined;
    const { stretch } = last;
    if (stretch === undefined) return limit <= last.limit ? last : undefined;
    const isWhole = stretch.to < last.limit || limit <= stretch.to;
    return isWhole && at < stretch.to ? last : undefined;
  }

  #search(at: number, limit: number): CachedSearch {
    const spans = this.#spansAfter(at, limit);
    const from = Math.min(...spans.map((span) => span.from));
    const first = spans.find((span) => span.from === from);
    const stretch = first && { from, to: this.#endOf(first.to, limit) };
    this.#last = { at, limit, stretch };
    return this.#last;
  }

  /** Extends `to` across all windows that overlap or adjoin. */
  #endOf(to: number, limit: number): number {
    let end = to;
    while (end < limit) {
      const next = this.#spansAfter(end, limit).filter(({ from }) => from <= end);
      if (next.length === 0) return end;
      end = Math.max(...next.map((span) => span.to));
    }
    return end;
  }

  #spansAfter(at: number, limit: number): Span[] {
    return this.recurrences.flatMap((recurrence) => recurrence.spanAfter(at, limit) ?? []);
  }
}
