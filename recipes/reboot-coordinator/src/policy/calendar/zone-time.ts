import { findOffsetChange } from '@lockstep/client/internal/base';
import { PolicyError } from '../policy-error.ts';

/** A local time, as the milliseconds since 1970 at which UTC has the same date and time. */
export type WallTime = number;

export const minuteMs = 60_000;
export const hourMs = 60 * minuteMs;
export const dayMs = 24 * hourMs;

/** An upper bound for any UTC offset, including historical offsets across the date line. */
const offsetMsMax = 16 * hourMs;

/** The maximum number of cached days: about 20 years. */
const offsetsMax = 8_000;

/** Instances by lowercase name. Contains only valid names, so the size is limited. */
const zones = new Map<string, Zone>();

/**
 * Suggested daylight saving time zones for abbreviations that aren't IANA names, or that name a
 * zone without it.
 */
const dstZones: ReadonlyMap<string, string> = new Map([
  ['EST', 'America/New_York'],
  ['EDT', 'America/New_York'],
  ['CDT', 'America/Chicago'],
  ['MST', 'America/Denver'],
  ['MDT', 'America/Denver'],
  ['PDT', 'America/Los_Angeles'],
  ['BST', 'Europe/London'],
  ['WEST', 'Europe/Lisbon'],
  ['CEST', 'Europe/Berlin'],
  ['EEST', 'Europe/Athens'],
  ['AEST', 'Australia/Sydney'],
  ['AEDT', 'Australia/Sydney'],
]);

/**
 * Converts between local time and UTC. A local time that is skipped when daylight saving time
 * begins is converted to the end of the gap. A repeated local time has a first and a last
 * occurrence.
 */
export class Zone {
  readonly #format: Intl.DateTimeFormat;
  /**
   * UTC offsets at midnight UTC, by day since 1970. Cached because `Intl` calls dominate the cost.
   */
  readonly #offsets = new Map<number, number>();

  /** @throws {PolicyError} if the name is not an IANA time zone. */
  static named(name: string): Zone {
    const key = name.toLowerCase();
    const zone = zones.get(key) ?? new Zone(name);
    zones.set(key, zone);
    return zone;
  }

  private constructor(name: string) {
    const known = dstZones.get(name.toUpperCase());
    const unknown = `${JSON.stringify(name)} is not a valid time zone; use ${known ?? 'an IANA name, such as Europe/Berlin or UTC'}`;
    // Reject offsets such as +02:00, because only some JavaScript engines accept them.
    if (!/^[A-Za-z]/.test(name)) throw new PolicyError(unknown);
    try {
      this.#format = new Intl.DateTimeFormat('en-US', {
        timeZone: name,
        calendar: 'gregory',
        numberingSystem: 'latn',
        hourCycle: 'h23',
        year: 'numeric',
        month: 'numeric',
        day: 'numeric',
        hour: 'numeric',
        minute: 'numeric',
        second: 'numeric',
      });
    } catch {
      throw new PolicyError(unknown);
    }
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

  #occurrencesOf(time: WallTime): readonly [first: number, last: number] {
    const before = this.#offsetAt(time - offsetMsMax);
    const after = this.#offsetAt(time + offsetMsMax);
    if (before === after) return [time - before, time - before];
    const matches = (offset: number): boolean => this.#offsetAt(time - offset) === offset;
    if (matches(before)) return [time - before, time - (matches(after) ? after : before)];
    if (matches(after)) return [time - after, time - after];
    const change = findOffsetChange((at) => this.#offsetAt(at), time - after, time - before);
    return [change, change];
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
    const parts = this.#format.formatToParts(at);
    const part = (type: Intl.DateTimeFormatPartTypes): number =>
      Number(parts.find((each) => each.type === type)?.value);
    const [year, month, day] = [part('year'), part('month'), part('day')];
    const shown = Date.UTC(year, month - 1, day, part('hour'), part('minute'), part('second'));
    return shown - Math.floor(at / 1_000) * 1_000;
  }
}
