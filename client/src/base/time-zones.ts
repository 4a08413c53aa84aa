/** A local time, as the milliseconds since 1970 at which UTC has the same date and time. */
export type WallTime = number;

/** The offsets from UTC in milliseconds before and after a time. */
export interface ClockChange {
  readonly before: number;
  readonly after: number;
  readonly at: number;
}

const dayMs = 86_400_000;
/** An upper bound for any UTC offset, including historical offsets across the date line. */
const offsetMsMax = 57_600_000;
/** The maximum number of cached days: about 20 years. */
const offsetsMax = 8_000;

/** Instances by lowercase name. Contains only valid names, so the size is limited. */
const zones = new Map<string, TimeZone>();

/**
 * Converts between local time and UTC. A local time that is skipped when daylight saving time
 * begins is converted to the end of the gap. A repeated local time has a first and a last
 * occurrence.
 */
export class TimeZone {
  readonly #format: Intl.DateTimeFormat;
  /** UTC offsets at midnight UTC, by day since 1970. `Intl` calls would dominate the cost. */
  readonly #offsets = new Map<number, number>();
  #lastChange: ClockChange | undefined;

  /** @throws RangeError if the name is unknown. */
  static named(name: string): TimeZone {
    const key = name.toLowerCase();
    const zone = zones.get(key) ?? new TimeZone(name);
    zones.set(key, zone);
    return zone;
  }

  private constructor(name: string) {
    this.#format = new Intl.DateTimeFormat('en-US', { timeZone: name, timeZoneName: 'longOffset' });
  }

  wallTimeAt(at: number): WallTime {
    return at + this.#offsetAt(at);
  }

  /** Returns the first occurrence of a local time, or the end of the gap if the time is skipped. */
  firstAt(time: WallTime): number {
    return this.#occurrencesOf(time)[0];
  }

  /** Returns the last occurrence of a local time, or the end of the gap if the time is skipped. */
  lastAt(time: WallTime): number {
    return this.#occurrencesOf(time)[1];
  }

  /**
   * Returns the UTC offset change within a day of the given time. If there is none, both offsets
   * are equal.
   */
  changeNear(ms: number): ClockChange {
    const last = this.#lastChange;
    if (last !== undefined && ms - dayMs < last.at && last.at <= ms + dayMs) return last;
    const [early, late] = [Math.floor(ms - dayMs), Math.ceil(ms + dayMs)];
    const [before, after] = [this.#offsetAt(early), this.#offsetAt(late)];
    if (before === after) return { before, after, at: ms };
    this.#lastChange = { before, after, at: this.#changeBetween(early, late) };
    return this.#lastChange;
  }

  #occurrencesOf(time: WallTime): readonly [first: number, last: number] {
    const before = this.#offsetAt(time - offsetMsMax);
    const after = this.#offsetAt(time + offsetMsMax);
    if (before === after) return [time - before, time - before];
    const matches = (offset: number): boolean => this.#offsetAt(time - offset) === offset;
    if (matches(before)) return [time - before, time - (matches(after) ? after : before)];
    if (matches(after)) return [time - after, time - after];
    const change = this.#changeBetween(time - after, time - before);
    return [change, change];
  }

  /** Returns the first millisecond whose offset differs from that at `from`. */
  #changeBetween(from: number, to: number): number {
    const before = this.#offsetAt(from);
    let [early, late] = [from, to];
    while (late - early > 1) {
      const middle = Math.floor((early + late) / 2);
      if (this.#offsetAt(middle) === before) early = middle;
      else late = middle;
    }
    return late;
  }

  /**
   * Returns the UTC offset in milliseconds. The cache assumes that no zone changes its offset twice
   * within one UTC day.
   */
  #offsetAt(at: number): number {
    const day = Math.floor(at / dayMs);
    const offset = this.#offsetAtDay(day);
    return offset === this.#offsetAtDay(day + 1) ? offset : this.#computeOffset(at);
  }

  #offsetAtDay(day: number): number {
    const known = this.#offsets.get(day);
    if (known !== undefined) return known;
    if (this.#offsets.size >= offsetsMax) this.#offsets.clear();
    const offset = this.#computeOffset(day * dayMs);
    this.#offsets.set(day, offset);
    return offset;
  }

  #computeOffset(at: number): number {
    const name = this.#format.formatToParts(at).find(({ type }) => type === 'timeZoneName');
    const [, sign, hours = 0, minutes = 0, seconds = 0] =
      /GMT([+\u2212-])(\d+):(\d+)(?::(\d+))?/.exec(name?.value ?? '') ?? [];
    const offsetMs = ((Number(hours) * 60 + Number(minutes)) * 60 + Number(seconds)) * 1_000;
    return sign === '+' || offsetMs === 0 ? offsetMs : -offsetMs;
  }
}

/** Three-letter names that mean what users expect. */
const unambiguousNames = /^(UTC|UCT|GMT|CET|EET|MET|WET|HST|JST|PST|CAT|EAT|PRC|ROC|ROK)$/i;

/** Abbreviations that `Intl` rejects, or maps to a different zone than users intend. */
const intendedZones: Readonly<Record<string, string>> = {
  AEDT: 'Australia/Sydney',
  AEST: 'Australia/Sydney',
  BST: 'Europe/London',
  CDT: 'America/Chicago',
  CEST: 'Europe/Berlin',
  CST: 'America/Chicago',
  EDT: 'America/New_York',
  EEST: 'Europe/Athens',
  EST: 'America/New_York',
  IST: 'Asia/Kolkata',
  MDT: 'America/Denver',
  MST: 'America/Denver',
  PDT: 'America/Los_Angeles',
  WEST: 'Europe/Lisbon',
};

/** Returns the IANA name of the zone that users usually mean by an abbreviation. */
export function intendedZone(abbreviation: string): string | undefined {
  return intendedZones[abbreviation.toUpperCase()];
}

/** Explains how a misleading time zone name is interpreted. Returns undefined for other names. */
export function whyMisleading(timeZone: string): string | undefined {
  if (!/^[a-z]{3}$/i.test(timeZone) || unambiguousNames.test(timeZone)) return undefined;
  const place = intendedZone(timeZone) ?? 'Europe/Berlin';
  try {
    const used = new Intl.DateTimeFormat('en-US', { timeZone }).resolvedOptions().timeZone;
    const what = used.includes('/') ? used : 'a zone without daylight saving time';
    return `the time zone ${timeZone} is interpreted as ${what}; use an IANA name such as ${place}`;
  } catch {
    return undefined;
  }
}
