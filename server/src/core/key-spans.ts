import type { ByteString } from '@lockstep/client/protocol';
import type { KeyRange } from './model.ts';

/** The keys in [start, end). Without `end`, all keys from `start` on. */
export interface KeySpan {
  readonly start: string;
  readonly end: string | undefined;
}

export function spanOf({ key, rangeEnd }: KeyRange): KeySpan {
  if (rangeEnd === '') return singleKeySpan(key);
  return { start: key, end: rangeEnd === '\0' ? undefined : rangeEnd };
}

/**
 * Returns the span containing only `key`. It ends at the next possible key, `key` plus a zero byte.
 */
export function singleKeySpan(key: ByteString): KeySpan {
  return { start: key, end: `${key}\0` };
}

/** Returns true if each span starts before the other ends. */
export function overlap(left: KeySpan, right: KeySpan): boolean {
  const startsBeforeEnd = (a: KeySpan, b: KeySpan) => b.end === undefined || a.start < b.end;
  return startsBeforeEnd(left, right) && startsBeforeEnd(right, left);
}

/** Merges overlapping and adjacent spans, and sorts them. */
export function mergeSpans(spans: KeySpan[]): readonly KeySpan[] {
  const united: KeySpan[] = [];
  spans.sort(({ start: left }, { start: right }) => (left < right ? -1 : left > right ? 1 : 0));
  for (const { start, end } of spans) {
    const last = united.at(-1);
    if (last === undefined || (last.end !== undefined && last.end < start)) {
      united.push({ start, end });
    } else if (last.end !== undefined && (end === undefined || end > last.end)) {
      united[united.length - 1] = { start: last.start, end };
    }
  }
  return united;
}

/** Finds the span that contains `key`. `spans` must be the result of {@link mergeSpans}. */
export function spanAt(spans: readonly KeySpan[], key: string): KeySpan | undefined {
  let low = 0;
  let high = spans.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    const span = spans[middle];
    if (span === undefined || key < span.start) high = middle;
    else if (span.end !== undefined && key >= span.end) low = middle + 1;
    else return span;
  }
  return undefined;
}
