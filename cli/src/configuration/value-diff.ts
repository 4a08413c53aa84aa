/// <reference lib="es2026.json" />
import type { WatchEvent } from '@lockstep/client';
import { describedFolder } from '@lockstep/client/internal/protocol';
import { isInexact } from '@lockstep/config/internal';
import { colorsOf, type Io, printable, printableText, textOf } from '../framework/index.ts';

const charactersMax = 100;
const changedLinesMax = 10;
const changedItemsMax = 20;

export interface ChangedLines {
  /** The number of the first changed line, from 1. */
  readonly first: number;
  readonly removed: readonly string[];
  readonly added: readonly string[];
}

/** Returns a change in the history: its revision, time and author, and its values. */
export function formatHistoryEvent(io: Io, event: WatchEvent, keysOnly: boolean): string {
  const { kv, prevKv, type, revision } = event;
  const { bold } = colorsOf(io);
  const what = type === 'delete' ? 'deleted' : kv.version === 1 ? 'created' : 'changed';
  const value = type === 'delete' ? undefined : kv.valueBytes;
  const { writtenAt, author } = kv;
  const when = writtenAt === undefined ? '' : `, ${formatTime(writtenAt)}`;
  const who = author === undefined ? '' : ` by ${printableText(author)}`;
  const isTypeMetadata = describedFolder(textOf(kv.keyBytes) ?? '') !== undefined;
  const values = keysOnly
    ? []
    : isTypeMetadata
      ? ['    (document metadata: property order and value types)']
      : valueRows(io, prevKv?.valueBytes, value);
  return `${[`${bold(`revision ${revision}`)} ${what} ${printable(kv.keyBytes)}${when}${who}`, ...values].join('\n')}\n`;
}

function formatTime(time: Date): string {
  return time.toISOString().replace('.000Z', 'Z');
}

/**
 * Returns the diff lines for a value: the old and new value, or only the parts that changed.
 * `before` or `after` is undefined if the key doesn't exist.
 */
export function valueRows(
  io: Io,
  before: Uint8Array | undefined,
  after: Uint8Array | undefined,
): string[] {
  const { green, red } = colorsOf(io);
  const hasBoth = before !== undefined && after !== undefined;
  const items = hasBoth ? changedItems(before, after) : undefined;
  if (items !== undefined)
    return items.map((row) =>
      (row.startsWith('-') ? red : row.startsWith('+') ? green : String)(`    ${row}`),
    );
  const lines = hasBoth ? changedLines(before, after) : undefined;
  const removed = lines?.removed ?? (before === undefined ? [] : [formatValue(before)]);
  const added = lines?.added ?? (after === undefined ? [] : [formatValue(after)]);
  return [
    ...(lines === undefined ? [] : [`    line ${lines.first}:`]),
    ...removed.map((text) => red(`    - ${text}`)),
    ...added.map((text) => green(`    + ${text}`)),
  ];
}

/**
 * Formats short text with its control characters escaped. For a long or binary value, returns only
 * the size.
 */
export function formatValue(value: Uint8Array): string {
  if (value.length === 0) return '(empty)';
  return shortText(value) ?? `(${value.length} ${value.length === 1 ? 'byte' : 'bytes'})`;
}

/**
 * Returns the lines from the first to the last change of a longer text. Returns undefined if both
 * values are short, or if these lines are many, long or not text.
 */
export function changedLines(before: Uint8Array, after: Uint8Array): ChangedLines | undefined {
  if (shortText(before) !== undefined && shortText(after) !== undefined) return undefined;
  const [old, recent] = [linesOf(before), linesOf(after)];
  if (old === undefined || recent === undefined) return undefined;
  const common = Math.min(old.length, recent.length);
  let start = 0;
  while (start < common && old[start] === recent[start]) start++;
  let end = 0;
  while (end < common - start && old.at(-1 - end) === recent.at(-1 - end)) end++;
  const removed = old.slice(start, old.length - end);
  const added = recent.slice(start, recent.length - end);
  const lines = [...removed, ...added];
  if (lines.length > changedLinesMax) return undefined;
  if (lines.some((line) => line.length > charactersMax)) return undefined;
  return { first: start + 1, removed: removed.map(printableText), added: added.map(printableText) };
}

/**
 * Returns the items in which two long lists or objects differ, such as `- [3] "db-4"`. Returns
 * undefined for other values, or if only the formatting differs.
 */
export function changedItems(before: Uint8Array, after: Uint8Array): string[] | undefined {
  if (shortText(before) !== undefined && shortText(after) !== undefined) return undefined;
  const [old, recent] = [before, after].map(parseNested);
  if (old === undefined || recent === undefined) return undefined;
  const rows = [...itemRows(old, recent, '')];
  const rest = rows.length - changedItemsMax;
  return rows.length === 0
    ? undefined
    : [...rows.slice(0, changedItemsMax), ...(rest > 0 ? [`and ${rest} more`] : [])];
}

function parseNested(value: Uint8Array): object | undefined {
  try {
    const read: unknown = JSON.parse(textOf(value) ?? '', keepDigits);
    // `JSON.stringify` throws if the value is nested too deeply to compare.
    return isNested(read) && JSON.stringify(read) ? read : undefined;
  } catch {
    return undefined;
  }
}

function keepDigits(_: string, value: unknown, context?: { source?: string }): unknown {
  const json = String(context?.source);
  return typeof value === 'number' && isInexact(json) ? JSON.rawJSON(json) : value;
}

function isNested(value: unknown): value is object {
  return typeof value === 'object' && value !== null && !JSON.isRawJSON(value);
}

function* itemRows(old: unknown, recent: unknown, path: string): Generator<string> {
  const row = (sign: string, at: string, value: unknown): string =>
    `${sign} ${printableText(at)} ${formatValue(Buffer.from(JSON.stringify(value)))}`;
  if (Array.isArray(old) && Array.isArray(recent)) {
    const [was, is] = [old, recent].map((list) => list.map((item) => JSON.stringify(item))) as [
      string[],
      string[],
    ];
    const common = Math.min(was.length, is.length);
    let [start, end] = [0, 0];
    while (start < common && was[start] === is[start]) start++;
    while (end < common - start && was.at(-1 - end) === is.at(-1 - end)) end++;
    if (was.length === is.length) {
      for (let at = start; at < was.length - end; at++)
        yield* itemRows(old[at], recent[at], `${path}[${at}]`);
      return;
    }
    const [inOld, inRecent] = [was, is].map(
      (list) => new Set(list.slice(start, list.length - end)),
    );
    for (let at = start; at < was.length - end; at++)
      if (!inRecent?.has(was[at] ?? '')) yield row('-', `${path}[${at}]`, old[at]);
    for (let at = start; at < is.length - end; at++)
      if (!inOld?.has(is[at] ?? '')) yield row('+', `${path}[${at}]`, recent[at]);
  } else if (isNested(old) && isNested(recent) && !Array.isArray(old) && !Array.isArray(recent)) {
    const [was, is] = [new Map(Object.entries(old)), new Map(Object.entries(recent))];
    for (const name of new Set([...was.keys(), ...is.keys()]))
      yield* itemRows(was.get(name), is.get(name), `${path}.${name}`);
  } else if (old !== recent) {
    if (old !== undefined) yield row('-', path, old);
    if (recent !== undefined) yield row('+', path, recent);
  }
}

function shortText(value: Uint8Array): string | undefined {
  // Skip decoding a value that must be too long: a UTF-8 character has at most 4 bytes.
  if (value.length > 4 * charactersMax || textOf(value) === undefined) return undefined;
  const escaped = printable(value);
  return escaped.length <= charactersMax ? escaped : undefined;
}

/** Returns the lines of a text with their line breaks. */
function linesOf(value: Uint8Array): string[] | undefined {
  return textOf(value)?.split(/(?<=\n)/);
}
