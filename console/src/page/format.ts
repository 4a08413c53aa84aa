import { AmbiguousError, DeadlineError, DeniedError, UnavailableError } from '@lockstep/client';
import { messageOf } from '@lockstep/client/internal';
import {
  type ByteString,
  bytesFromWire,
  emptyBytes,
  textFromBytes,
  type WireBytes,
} from '@lockstep/client/internal/protocol';

/**
 * Decodes a key or value from its wire format. Those that come from the client are always valid.
 */
export function bytesOf(wire: WireBytes): ByteString {
  return bytesFromWire(wire) ?? emptyBytes;
}

export function preview(value: ByteString, charactersMax = 120): string {
  // Keep four bytes per character, more than is usually needed, because truncation may split a
  // UTF-8 sequence.
  const isTruncated = value.length > charactersMax * 4;
  const begin = (isTruncated ? value.slice(0, charactersMax * 4) : value) as ByteString;
  const text = textFromBytes(begin) ?? (isTruncated ? decodeTruncated(begin) : undefined);
  if (text === undefined) return `0x${hex(begin.slice(0, charactersMax / 2))}`;
  return textPreview(isTruncated ? `${text}…` : text, charactersMax);
}

/** Returns the start of a text as one line. */
export function textPreview(text: string, charactersMax = 120): string {
  const line = escapeInvisible(text.slice(0, charactersMax).replace(/\s+/g, ' '));
  return text.length > charactersMax ? `${line}…` : line;
}

/**
 * Like {@link textPreview}, but marks whitespace around a single-line value, which is rarely
 * intended.
 */
export function valuePreview(text: string, charactersMax = 120): string {
  const isPlain = text.length > charactersMax || /[\r\n]/.test(text.trim());
  return textPreview(isPlain ? text : text.replace(/^\s+|\s+$/g, visualizeSpaces), charactersMax);
}

/** Escapes invisible characters, which any client can write into a name. */
export function nameText(name: string): string {
  return escapeInvisible(name);
}

function visualizeSpaces(spaces: string): string {
  return spaces.replace(/\r?\n/g, '↵').replace(/\s/g, '␣');
}

function decodeTruncated(begin: ByteString): string | undefined {
  for (let cut = 1; cut <= 3; cut++) {
    const text = textFromBytes(begin.slice(0, -cut) as ByteString);
    if (text !== undefined) return text;
  }
  return undefined;
}

// Control characters, text direction marks, and spaces that look like a regular space. Persian
// words and emoji need joiners, so those count as invisible only next to ASCII.
const invisibleChars = /(?! |(?<=\P{ASCII})[\u200c\u200d]\P{ASCII})[\p{Cc}\p{Cf}\p{Z}]/gu;

function escapeInvisible(text: string): string {
  return text.replace(invisibleChars, escapeCharacters);
}

export function escapeCharacters(text: string): string {
  return Array.from(text, (one) => `\\u{${one.codePointAt(0)?.toString(16) ?? ''}}`).join('');
}

export function hex(bytes: string): string {
  return Array.from(bytes, (one) => one.charCodeAt(0).toString(16).padStart(2, '0')).join('');
}

const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB'];

export function bytesText(count: number): string {
  const power = Math.min(units.length - 1, Math.max(0, Math.floor(Math.log2(count || 1) / 10)));
  const amount = count / 1024 ** power;
  return `${power === 0 || amount >= 100 ? Math.round(amount) : amount.toFixed(1)} ${units[power]}`;
}

const numberFormat = new Intl.NumberFormat('en');

export function countText(count: number): string {
  return numberFormat.format(count);
}

export function countOf(count: number, one: string, many = `${one}s`): string {
  return `${countText(count)} ${count === 1 ? one : many}`;
}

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

/** Shortens a 19-digit ID to its last four digits, which are enough to tell IDs apart. */
export function shortId(id: string): string {
  return id.length > 6 ? `…${id.slice(-4)}` : id;
}

/** Returns whether a request failed without effect because the cluster didn't respond. */
export function isOutage(error: unknown): boolean {
  return (
    error instanceof UnavailableError ||
    (error instanceof DeadlineError && error.waitedFor === 'store')
  );
}

/**
 * Converts an error to a sentence.
 * @param action what was attempted, for the message "You are not allowed to ..." if a permission is
 * missing.
 */
export function failureText(error: unknown, action?: string): string {
  if (action !== undefined && error instanceof DeniedError && error.code === 'permission_denied') {
    const why = error.missing ? `you need ${error.missing}` : 'none of your roles permit it';
    return `You are not allowed to ${action}: ${why}.`;
  }
  // The client's own messages name protocol methods and server flags.
  if (error instanceof AmbiguousError)
    return 'The cluster did not confirm the change. It may still take effect, so check before you retry.';
  if (isOutage(error))
    return 'The cluster did not respond because it is unreachable, overloaded or has lost quorum. Try again once it has recovered.';
  const text = messageOf(error);
  // Capitalize the first word, unless it looks like a key name.
  const sentence = text.replace(/^[a-z](?=[a-z]*(?:[ ,]|$))/, (first) => first.toUpperCase());
  return /[.!?]$/.test(sentence) ? sentence : `${sentence}.`;
}
