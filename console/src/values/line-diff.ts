import type { ByteString, WireBytes } from '@lockstep/client/protocol';
import { diffArrays } from 'diff';
import { bytesOf, preview, textPreview, valuePreview } from '../page/previews.ts';
import { lineBreak } from './line-breaks.ts';
import { detectFormat, formatValue } from './value-format.ts';

/** Unchanged lines to show around a change. */
const contextLines = 1;
/**
 * The maximum edit distance, which limits the time a diff takes. Values that differ more are shown
 * as fully replaced.
 */
const editsMax = 400;
/** Unchanged characters to keep before the change in a long line. */
const contextCharsMax = 60;
const charactersMax = 400;

export interface DiffLine {
  /** A gap stands for unchanged lines. */
  readonly kind: 'same' | 'removed' | 'added' | 'gap';
  /** The text before, in and after the part that differs from the other version of the line. */
  readonly parts: readonly [string, string, string];
}

/**
 * Returns a line diff of two values as they are displayed, so compact JSON is indented first.
 * `before` or `after` is undefined if the key doesn't exist.
 */
export function changedLines(
  before: ByteString | undefined,
  after: ByteString | undefined,
): DiffLine[] {
  const [old, recent] = [linesOf(before), linesOf(after)];
  const runs = diffArrays(old, recent, { maxEditLength: editsMax }) ?? [
    { value: old, removed: true, added: false },
    { value: recent, removed: false, added: true },
  ];
  if (!runs.some(({ added, removed }) => added || removed)) return [];
  return runs.flatMap(({ value, added, removed }, at): DiffLine[] => {
    if (!added && !removed) return contextAround(value, at > 0, at < runs.length - 1);
    const other = runs[added ? at - 1 : at + 1];
    const isPaired = (other?.added || other?.removed) && other.value.length === value.length;
    return value.map((text, line) => ({
      kind: added ? 'added' : 'removed',
      parts: partsOf(text, isPaired ? other.value[line] : undefined),
    }));
  });
}

function linesOf(value: ByteString | undefined): string[] {
  if (value === undefined) return [];
  const shown = formatValue(value, detectFormat(value));
  const lines = ('text' in shown ? shown.text : '').split(lineBreak);
  return lines.length > 1 && lines.at(-1) === '' ? lines.slice(0, -1) : lines;
}

function contextAround(
  lines: readonly string[],
  isAfterChange: boolean,
  isBeforeChange: boolean,
): DiffLine[] {
  const same = (text: string): DiffLine => ({ kind: 'same', parts: partsOf(text, undefined) });
  const [first, last] = [isAfterChange ? contextLines : 0, isBeforeChange ? contextLines : 0];
  if (lines.length <= first + last) return lines.map(same);
  const gap: DiffLine[] =
    isAfterChange && isBeforeChange ? [{ kind: 'gap', parts: ['⋯', '', ''] }] : [];
  return [
    ...lines.slice(0, first).map(same),
    ...gap,
    ...lines.slice(lines.length - last).map(same),
  ];
}

function partsOf(text: string, other: string | undefined): DiffLine['parts'] {
  const cut = (part: string, max: number) => (part.length > max ? `${part.slice(0, max)}…` : part);
  if (other === undefined) return [cut(text, charactersMax), '', ''];
  const [start, end] = changedSpan(text, other);
  const lead =
    start > contextCharsMax
      ? `…${text.slice(start - contextCharsMax, start)}`
      : text.slice(0, start);
  return [lead, cut(text.slice(start, end), charactersMax), cut(text.slice(end), contextCharsMax)];
}

/** Returns the span in which one text differs from another, extended to whole words. */
function changedSpan(text: string, other: string): readonly [number, number] {
  const common = Math.min(text.length, other.length);
  let [start, rest] = [0, 0];
  while (start < common && text[start] === other[start]) start++;
  while (rest < common - start && text.at(-1 - rest) === other.at(-1 - rest)) rest++;
  const word = /[\p{L}\p{N}\p{Cs}]/u;
  const [lowest, least] = [Math.max(0, start - 20), Math.max(0, rest - 20)];
  while (start > lowest && word.test(text.charAt(start - 1))) start--;
  while (rest > least && word.test(text.charAt(text.length - rest))) rest--;
  return [start, text.length - rest];
}

/**
 * Summarizes each value in one line. For long texts, includes only the fields or lines that differ.
 */
export function changedParts(
  before: WireBytes | undefined,
  after: WireBytes | undefined,
): readonly [string | undefined, string | undefined] {
  if (typeof before === 'string' && typeof after === 'string' && before !== after) {
    const isShort = Math.max(before.length, after.length) <= 24;
    return isShort
      ? [valuePreview(before), valuePreview(after)]
      : [changedFields(before, after), changedFields(after, before)];
  }
  const line = (value: WireBytes | undefined) =>
    typeof value === 'string' ? valuePreview(value) : value && preview(bytesOf(value));
  return [line(before), line(after)];
}

function changedFields(text: string, other: string): string {
  const [start, end] = changedSpan(text, other);
  const lead = /[^,{[\n]*$/.exec(text.slice(Math.max(0, start - 24), start))?.[0] ?? '';
  const rest = /^[^,}\]\r\n]*/.exec(text.slice(end, end + 24))?.[0] ?? '';
  return textPreview((lead + text.slice(start, end) + rest).trim()) || '…';
}
