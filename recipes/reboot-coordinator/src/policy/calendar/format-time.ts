import type { Calendar } from '../records/policy-settings.ts';
import { weekdayNames } from './days.ts';
import { parseWindow } from './window.ts';
import { zoneNamed } from './zone-time.ts';

/**
 * Later times are clamped to this one, because a long duration in a policy can exceed the range of
 * a `Date`.
 */
const lastShownAt = Date.UTC(9999, 11, 30);

/** Returns `Mon 2026-12-21 02:00 Europe/Berlin`. */
export function localTimeText(at: number, timeZone: string): string {
  const time = new Date(zoneNamed(timeZone).wallTimeAt(Math.min(at, lastShownAt))).toISOString();
  const weekday = weekdayNames[new Date(time).getUTCDay()] ?? '';
  return `${weekday.slice(0, 3)} ${time.slice(0, 10)} ${time.slice(11, 16)} ${timeZone}`;
}

/**
 * Returns the time zone for messages about these calendars: that of the first one with a zone or a
 * window. Default UTC.
 */
export function displayTimeZone(calendars: readonly Calendar[]): string {
  for (const { timeZone, windows = [], blackouts = [] } of calendars) {
    const texts = timeZone === undefined ? [...windows, ...blackouts] : [];
    const named = timeZone ?? texts.map((text) => parseWindow(text).timeZone).find(Boolean);
    if (named !== undefined || windows.length > 0) return named ?? 'UTC';
  }
  return 'UTC';
}

/** Returns the time zones that a calendar names, also in its windows. */
export function zonesOf({ timeZone, windows = [], blackouts = [] }: Calendar = {}): string[] {
  const own = [...windows, ...blackouts].map((text) => parseWindow(text).timeZone);
  return [...new Set([timeZone, ...own])].filter((zone) => zone !== undefined);
}
