import type { WatchSelector } from '@lockstep/client';
import {
  arrayFromBytes,
  type ByteString,
  fromKeyEnd,
  prefixEnd,
} from '@lockstep/client/internal/protocol';

/**
 * The keys from `from` (inclusive) to `to` (exclusive). `to` is `fromKeyEnd` for an unbounded
 * range.
 */
export interface KeyRange {
  readonly from: ByteString;
  readonly to: ByteString;
}

/** Returns the lowest key that is greater than `key`. */
export function keyAfter(key: ByteString): ByteString {
  return `${key}\0` as ByteString;
}

export function rangeOf(prefix: ByteString): KeyRange {
  return { from: prefix || keyAfter(prefix), to: prefixEnd(prefix) };
}

export function selectorOf({ from, to }: KeyRange): WatchSelector {
  const key = arrayFromBytes(from);
  return to === keyAfter(from) ? { key } : { key, rangeEnd: arrayFromBytes(to) };
}

/** Returns the parts of `ranges` that are in `within`, in order and without overlaps. */
export function intersectRanges(ranges: readonly KeyRange[], within: KeyRange): KeyRange[] {
  const parts: KeyRange[] = [];
  let start = within.from;
  for (const range of ranges.toSorted((a, b) => (a.from < b.from ? -1 : 1))) {
    // biome-ignore lint/complexity/useMathMinMax: these are strings.
    const from = range.from > start ? range.from : start;
    const endsFirst = within.to === fromKeyEnd || (range.to !== fromKeyEnd && range.to < within.to);
    const to = endsFirst ? range.to : within.to;
    if (to !== fromKeyEnd && from >= to) continue;
    parts.push({ from, to });
    if (to === fromKeyEnd) break;
    start = to;
  }
  return parts;
}
