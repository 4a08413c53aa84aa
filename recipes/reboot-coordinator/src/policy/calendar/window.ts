import { PolicyError } from '../policy-error.ts';
import { type Day, type Days, type Ordinal, weekdayNames } from './days.ts';
import { dayMs, hourMs, minuteMs, type WallTime, zoneNamed } from './zone-time.ts';

/** A parsed window or blackout, in local time. */
export interface Window {
  readonly text: string;
  /** The IANA time zone at the end of the text, if any. */
  readonly timeZone?: string | undefined;
  readonly when: Hours | Period;
}

/** A time span that recurs on certain days. */
export interface Hours {
  readonly days: Days;
  /** Milliseconds since midnight. `to` is more than 24 hours if the span ends on the next day. */
  readonly from: number;
  readonly to: number;
}

/** A single time span with its own dates. */
export interface Period {
  readonly from: WallTime;
  readonly to: WallTime;
}

const ordinals = ['1st', '2nd', '3rd', '4th', '5th', 'last'];
const shortNames = weekdayNames.map((name) => name.slice(0, 3));
const weekdayList = [...shortNames.slice(1), shortNames[0]].join(', ');

/**
 * Reads a window or a blackout:
 *
 * | text                                   | meaning                                                     |
 * | -------------------------------------- | ----------------------------------------------------------- |
 * | `Mon..Fri 02:00-04:00`                 | on these days of each week; `Fri..Mon` includes the weekend |
 * | `Sat,Sun 22:00-06:00`                  | until 06:00 on the next day                                 |
 * | `daily 02:00-04:00`                    | each day                                                    |
 * | `Sun 00:00-24:00`                      | the whole day                                               |
 * | `1st Sun 02:00-04:00`                  | on the first Sunday of each month                           |
 * | `2nd,last Tue 01:00-03:00`             | on the second and the last Tuesday; `5th` may skip months   |
 * | `day 1,15 02:00-04:00`                 | on the 1st and the 15th; `31` skips shorter months          |
 * | `day last 02:00-04:00`                 | on the last day of each month                               |
 * | `2026-12-24 02:00-04:00`               | once                                                        |
 * | `2026-12-20..2027-01-02 00:00-24:00`   | at these hours on each day of the range, inclusive          |
 * | `2026-12-24 18:00 .. 2026-12-27 08:00` | without interruption                                        |
 *
 * An IANA time zone may follow: `Mon..Fri 02:00-04:00 Europe/Berlin`. Day names may be written in
 * full (`Monday`) and in any case. Lists and ranges can be combined (`Mon..Wed,Fri`). The end of a
 * time span is exclusive.
 *
 * All times are local to the time zone. When daylight saving time begins, a skipped time is treated
 * as the end of the gap, so a window may be shorter on that day, or absent. When daylight saving
 * time ends, a repeated time is treated as its first occurrence at the beginning of a window and as
 * its last occurrence at the end.
 *
 * @throws {PolicyError} if the text is invalid; the message has a valid example.
 */
export function parseWindow(text: string): Window {
  return readWindow(text, 'window');
}

/** Implements {@link parseWindow}. Error messages begin with `noun`. */
export function readWindow(text: string, noun: string): Window {
  try {
    return { text, ...read(text) };
  } catch (error) {
    if (!(error instanceof PolicyError)) throw error;
    throw new PolicyError(`${noun} ${JSON.stringify(text)}: ${error.message}`);
  }
}

function read(text: string): Omit<Window, 'text'> {
  // Callers may pass unchecked JSON.
  if (typeof text !== 'string') throw new PolicyError('must be a string');
  const words = text
    .trim()
    .replace(/\s*-\s*/g, '-')
    // Do not join the hours to the preceding word, even after a stray comma.
    .replace(/\s*(,|\.\.)\s*(?!\d+:)/g, '$1')
    .split(/\s+/);
  const hoursAt = words.findIndex((word) => word.includes(':'));
  if (hoursAt < 0)
    throw new PolicyError('missing a time range; expected something like Mon..Fri 02:00-04:00');
  const hours = words[hoursAt] ?? '';
  const isPeriod = /\.\.\d+-/.test(hours);
  const restAt = isPeriod ? hoursAt + 2 : hoursAt + 1;
  const [zone, ...others] = words.slice(restAt);
  if (zone !== undefined && others.length > 0) {
    const extra = JSON.stringify([zone, ...others].join(' '));
    throw new PolicyError(`unexpected ${extra}: only a time zone may follow the time range`);
  }
  const when = isPeriod
    ? periodOf(words.slice(0, restAt))
    : hoursOf(words.slice(0, hoursAt), hours);
  if (zone === undefined) return { when };
  zoneNamed(zone);
  return { timeZone: zone, when };
}

/** Parses `2026-12-24 18:00..2026-12-27 08:00`. */
function periodOf(words: readonly string[]): Period {
  const parts = words.flatMap((word) => word.split('..'));
  const [firstDate, firstTime, lastDate, lastTime, ...others] = parts;
  if (!firstDate || !firstTime || !lastDate || !lastTime || others.length > 0) {
    throw new PolicyError('invalid period; use the format 2026-12-24 18:00 .. 2026-12-27 08:00');
  }
  const from = dateOf(firstDate) * dayMs + timeOf(firstTime);
  const to = dateOf(lastDate) * dayMs + timeOf(lastTime);
  if (to < from) throw new PolicyError('ends before it starts');
  if (to === from) throw new PolicyError('starts and ends at the same time');
  return { from, to };
}

function hoursOf(days: readonly string[], hours: string): Hours {
  const [begin, end, ...others] = hours.split('-');
  if (!begin || !end || others.length > 0) {
    throw new PolicyError(
      `${JSON.stringify(hours)} is not a valid time range; use the format 02:00-04:00`,
    );
  }
  const [from, to] = [timeOf(begin), timeOf(end)];
  if (from === dayMs) throw new PolicyError('cannot start at 24:00; use 00:00 on the next day');
  if (from === to)
    throw new PolicyError(`${hours} is an empty range; use 00:00-24:00 for a whole day`);
  return { days: daysOf(days), from, to: to < from ? to + dayMs : to };
}

function timeOf(text: string): number {
  const [, hour, minute] = /^(\d{1,2}):(\d{2})$/.exec(text) ?? [];
  const time = Number(hour) * hourMs + Number(minute) * minuteMs;
  if (!(time <= dayMs) || Number(minute) > 59) {
    throw new PolicyError(`${JSON.stringify(text)} is not a valid time; use 00:00 to 24:00`);
  }
  return time;
}

function daysOf(words: readonly string[]): Days {
  const [first, second, third] = words;
  if (first === undefined) {
    throw new PolicyError('missing the days; for every day, put "daily" before the time range');
  }
  if (third !== undefined) {
    throw new PolicyError(
      `${JSON.stringify(words.join(' '))} is not a valid list of days; separate days with commas, as in Mon,Tue`,
    );
  }
  if (first.toLowerCase() === 'day') return { every: 'month', dates: datesOfMonth(second) };
  if (second !== undefined) {
    return { every: 'month', ordinals: ordinalsOf(first), weekdays: weekdaysOf(second) };
  }
  if (/^\d{4}-/.test(first)) return datesBetween(first);
  const weekdays = first.toLowerCase() === 'daily' ? [0, 1, 2, 3, 4, 5, 6] : weekdaysOf(first);
  return { every: 'week', weekdays };
}

function weekdaysOf(list: string): number[] {
  return list.split(',').flatMap((item) => {
    const [from, to] = endsOf(item, weekdayOf);
    return Array.from({ length: ((to - from + 7) % 7) + 1 }, (_, at) => (from + at) % 7);
  });
}

function weekdayOf(text: string): number {
  const name = text.toLowerCase();
  const isIt = (each: string): boolean => each.toLowerCase() === name;
  const weekday = Math.max(shortNames.findIndex(isIt), weekdayNames.findIndex(isIt));
  if (weekday >= 0) return weekday;
  throw new PolicyError(
    `${JSON.stringify(text)} is not a valid day; use one of ${weekdayList}, "daily", or a day of the month such as "day 1"`,
  );
}

function ordinalsOf(list: string): Ordinal[] {
  return list.split(',').map((text) => {
    const ordinal = ordinals.indexOf(text.toLowerCase());
    if (ordinal >= 0) return ordinal === 5 ? 'last' : ordinal + 1;
    throw new PolicyError(
      `${JSON.stringify(text)} is not one of ${ordinals.join(', ')}; to list several days, separate them with commas, as in Mon,Tue`,
    );
  });
}

function datesOfMonth(list: string | undefined): Ordinal[] {
  if (list === undefined)
    throw new PolicyError(
      'missing a day of the month after "day"; use "day 1" or "day last", for example',
    );
  return list.split(',').flatMap((item): Ordinal[] => {
    if (item.toLowerCase() === 'last') return ['last'];
    const [from, to] = endsOf(item, dateOfMonth);
    if (to < from) throw new PolicyError(`${item} ends before it starts`);
    return Array.from({ length: to - from + 1 }, (_, at) => from + at);
  });
}

function dateOfMonth(text: string): number {
  const date = /^\d{1,2}$/.test(text) ? Number(text) : 0;
  if (date >= 1 && date <= 31) return date;
  throw new PolicyError(
    `${JSON.stringify(text)} is not a valid day of the month; use 1 to 31, or "last" on its own`,
  );
}

function datesBetween(item: string): Days {
  const [first, last] = endsOf(item, dateOf);
  if (last < first) throw new PolicyError(`${item} ends before it starts`);
  return { first, last };
}

function dateOf(text: string): Day {
  const [, year, month, date] = /^(\d{4})-(\d{2})-(\d{2})$/.exec(text) ?? [];
  const at = Date.UTC(Number(year), Number(month) - 1, Number(date));
  // Reject nonexistent dates, which `Date.UTC` rolls over (02-30 to 03-02), and years before 1970,
  // which must be typos.
  if (at >= 0 && new Date(at).toISOString().startsWith(text)) return at / dayMs;
  throw new PolicyError(`${JSON.stringify(text)} is not a valid date; use the format 2026-12-24`);
}

/** Parses `a..b`; `a` alone means `a..a`. */
function endsOf<T>(item: string, read: (text: string) => T): readonly [from: T, to: T] {
  const [from = '', to = from, ...others] = item.split('..');
  if (others.length === 0) return [read(from), read(to)];
  throw new PolicyError(
    `${JSON.stringify(item)} is not a valid range; specify a first and last day, such as Mon..Fri`,
  );
}
