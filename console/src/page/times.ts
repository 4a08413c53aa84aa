import { countText } from './quantities.ts';

export function secondsText(seconds: number): string {
  if (seconds < 120) return `${Math.max(0, Math.round(seconds))} s`;
  if (seconds < 7200) return `${Math.round(seconds / 60)} min`;
  if (seconds < 172_800) return `${Math.round(seconds / 3600)} h`;
  return `${Math.round(seconds / 86_400)} d`;
}

export function millisecondsText(ms: number): string {
  return ms < 1000 ? `${countText(ms)} ms` : `${countText(Number((ms / 1000).toPrecision(3)))} s`;
}

export function clockText(time: Date): string {
  return time.toLocaleTimeString('en-GB');
}

/** Formats an age such as "5 min ago", rounding down as people usually do. */
export function agoText(ms: number): string {
  const minutes = Math.floor(ms / 60_000);
  if (minutes < 1) return 'just now';
  if (minutes < 60) return `${minutes} min ago`;
  return minutes < 48 * 60
    ? `${Math.floor(minutes / 60)} h ago`
    : `${countText(Math.floor(minutes / 1440))} days ago`;
}

const dateTimeFields = {
  day: 'numeric',
  month: 'short',
  hour: '2-digit',
  minute: '2-digit',
  second: '2-digit',
} as const;
const thisYearFormat = new Intl.DateTimeFormat('en-GB', { weekday: 'short', ...dateTimeFields });
const otherYearFormat = new Intl.DateTimeFormat('en-GB', { year: 'numeric', ...dateTimeFields });

/** Formats a date and time in the browser's time zone. @param time Unix milliseconds. */
export function formatTime(time: number, now = Date.now()): string {
  const isThisYear = new Date(time).getFullYear() === new Date(now).getFullYear();
  return (isThisYear ? thisYearFormat : otherYearFormat).format(time);
}
