import type { Bytes, WatchSelector } from '@lockstep/client';
import { printable } from '../framework/index.ts';

/** Describes the ranges that a user may read, such as `the prefix "app/", the key "lock"`. */
export function describeRanges(ranges: readonly WatchSelector[]): string {
  return [...new Set(ranges.map(describeRange))].join(', ');
}

function describeRange(range: WatchSelector): string {
  const { key, rangeEnd } = range as { readonly key?: Bytes; readonly rangeEnd?: Bytes };
  if (key === undefined) return 'all keys';
  const start = Buffer.from(key);
  if (rangeEnd === undefined) return `the key "${printable(start)}"`;
  const end = Buffer.from(rangeEnd);
  const prefixEnd = start.map((byte, at) => (at === start.length - 1 ? byte + 1 : byte));
  if (end.equals(prefixEnd)) return `the prefix "${printable(start)}"`;
  const isOpen = end.length === 1 && end[0] === 0;
  return `the keys from "${printable(start)}"${isOpen ? ' on' : ` to "${printable(end)}"`}`;
}
