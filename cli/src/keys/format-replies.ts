import type {
  DeleteReply,
  KeyValue,
  PutReply,
  RangeReply,
  WatchBatch,
  WatchEvent,
} from '@lockstep/client';
import { colorsOf, type Io, lines } from '../framework/index.ts';
import type { GetOptions } from './key-options.ts';

/** Returns an event's documented JSON fields. Its other fields only repeat those of `kv`. */
export function eventJson({ type, kv, prevKv, isInitial }: WatchEvent): object {
  return { type, kv, prevKv, isInitial };
}

/** Returns the raw key and the raw value, each on a line. */
export function pairLines(kv: KeyValue): Uint8Array {
  return lines([kv.keyBytes, kv.valueBytes]);
}

export function getLines(
  { kvs, count }: Pick<RangeReply, 'kvs' | 'count'>,
  { keysOnly, printValueOnly, countOnly }: GetOptions,
): Uint8Array {
  if (countOnly === true) return lines([String(count)]);
  if (keysOnly === true) return lines(kvs.map((kv) => kv.keyBytes));
  if (printValueOnly === true) return lines(kvs.map((kv) => kv.valueBytes));
  return Buffer.concat(kvs.map(pairLines));
}

export function deleteLines(reply: Omit<DeleteReply, 'header'>): Uint8Array {
  return Buffer.concat([lines([String(reply.deleted)]), ...reply.prevKvs.map(pairLines)]);
}

export function keptEntryNotes(replies: readonly object[]): string[] {
  const kept = replies.reduce((sum, one) => sum + ((one as DeleteReply).kept ?? 0), 0);
  if (kept === 0) return [];
  const entries = kept === 1 ? '1 queue entry' : `${kept} queue entries`;
  return [`kept ${entries} of locks, elections or jobs; to free one, run "lockstep unlock NAME"`];
}

export function putLines({ prevKv }: Pick<PutReply, 'prevKv'>): Uint8Array {
  return Buffer.concat([lines(['OK']), ...(prevKv === undefined ? [] : [pairLines(prevKv)])]);
}

/** Formats events like etcdctl. */
export function watchLines(
  io: Io,
  { events }: Pick<WatchBatch, 'events'>,
  keysOnly = false,
): Uint8Array {
  const { green, red } = colorsOf(io);
  const one = (kv: KeyValue): Uint8Array => (keysOnly ? lines([kv.keyBytes]) : pairLines(kv));
  return Buffer.concat(
    events.flatMap(({ type, kv, prevKv }) => [
      lines([type === 'put' ? green('PUT') : red('DELETE')]),
      ...(prevKv === undefined ? [] : [one(prevKv)]),
      one(kv),
    ]),
  );
}

interface TruncatableResult {
  readonly prevKvsOmitted?: boolean;
  readonly more?: boolean;
  readonly kvs?: readonly KeyValue[];
}

/**
 * Returns a note if a write's key-value pairs were omitted because they exceed the response size
 * limit.
 */
export function truncationNotes(results: readonly TruncatableResult[]): string[] {
  const isOmitted = results.some(
    ({ prevKvsOmitted, more, kvs }) => prevKvsOmitted || (more && kvs?.length === 0),
  );
  return isOmitted
    ? ['the request was applied, but the returned keys and values are too large to display']
    : [];
}
