import type { ByteString } from '@lockstep/client/protocol';
import { Reader, Writer } from '../base/codec.ts';
import { decodeLatin1, encodeLatin1 } from '../base/latin1.ts';
import { readMessage, writeMessage } from '../messages/log-codec.ts';
import { bytes, count, flag, type Infer, Message } from '../messages/message-schema.ts';
import { keyValueMessage } from '../messages/requests.ts';
import { emptyBytes, isTombstone, type KeyValue } from '../model.ts';
import { keyBytes } from './key-value.ts';

export const pageMessage = new Message({
  key: bytes(),
  /** The number of earlier pages for this key, including dropped ones. */
  index: count(),
  /** The packed versions, oldest first, each in the snapshot encoding but without its key. */
  versions: bytes(),
  count: count(),
  /** The revision and the time of the write that replaced or deleted the last value. */
  endRevision: count(),
  endTime: count(),
  endsDeleted: flag(),
});

/**
 * Consecutive versions of one key. A version packed into a page takes a fifth of the memory that it
 * would as an object.
 */
export type Page = Infer<typeof pageMessage>;

/** A write, and the version that it replaced or deleted. */
export interface Replacement {
  readonly kv: KeyValue;
  readonly prevKv: KeyValue;
}

const { key: _, ...versionFields } = keyValueMessage.shape;
const versionMessage = new Message<Omit<KeyValue, 'key'>>(versionFields);

/** The cluster version whose encoding pages use. */
const pageVersion = 5;
/** A page is full at this size. Until then, each append copies the page. */
const fullPageBytes = 1024;
/** The memory taken by a page's object and string header, measured on Node 20. */
const pageOverheadBytes = 104;
/** The memory taken by the array that holds a key's pages. */
const listOverheadBytes = 48;

/** Reused for all pages. */
const writer = new Writer(2 * fullPageBytes);
const readBuffer = new Uint8Array(2 * fullPageBytes);

/** Returns a key's pages with the replaced versions and deletions appended. */
export function appendReplaced(pages: readonly Page[], writes: readonly Replacement[]): Page[] {
  const last = pages.at(-1);
  const open = last !== undefined && last.versions.length < fullPageBytes ? last : undefined;
  const all = pages.slice(0, open === undefined ? undefined : -1);
  let index = open?.index ?? (last?.index ?? -1) + 1;
  let count = open?.count ?? 0;
  let start = open?.versions ?? emptyBytes;
  writer.reset();
  for (const write of writes) {
    const { kv, prevKv } = write;
    const endsDeleted = isTombstone(kv);
    for (const version of endsDeleted ? [prevKv, kv] : [prevKv]) {
      writeMessage(writer, versionMessage, version, pageVersion);
      count++;
    }
    if (start.length + writer.length < fullPageBytes && write !== writes.at(-1)) continue;
    all.push({
      key: last?.key ?? kv.key,
      index: index++,
      versions: concatFlat(start, writer.written()),
      count,
      endRevision: kv.modRevision,
      endTime: kv.writtenAt,
      endsDeleted,
    });
    writer.reset();
    start = emptyBytes;
    count = 0;
  }
  return all;
}

export type PageEnd = Pick<Page, 'endRevision' | 'endTime'>;

/**
 * Drops the values that were replaced or deleted before `time`. Returns the remaining pages, and
 * the revision and time at which the last dropped value was replaced.
 */
export function dropReplacedBefore(
  pages: readonly Page[],
  time: number,
): { readonly left: readonly Page[]; readonly end: PageEnd | undefined } {
  const first = pages.findIndex(({ endTime }) => endTime >= time);
  const page = pages[first];
  if (page === undefined) return { left: [], end: pages.at(-1) };
  const versions = versionsOf(page);
  const ending = versions.findLast(
    ({ writtenAt }, at) => at > 0 && writtenAt < time && !isTombstone(versions[at - 1] as KeyValue),
  );
  if (ending === undefined) return { left: pages.slice(first), end: pages[first - 1] };
  const kept = versions.slice(versions.indexOf(ending) + Number(isTombstone(ending)));
  writer.reset();
  for (const version of kept) writeMessage(writer, versionMessage, version, pageVersion);
  const cut = { ...page, versions: concatFlat(emptyBytes, writer.written()), count: kept.length };
  return {
    left: [...(kept.length > 0 ? [cut] : []), ...pages.slice(first + 1)],
    end: { endRevision: ending.modRevision, endTime: ending.writtenAt },
  };
}

/**
 * Drops all of a key's archived values. A final tombstone is kept, because without it the key would
 * appear never to have existed.
 */
export function withoutValues(pages: readonly Page[]): Page[] {
  const last = pages.at(-1);
  if (last?.endsDeleted !== true) return [];
  writer.reset();
  writeMessage(writer, versionMessage, versionsOf(last).at(-1) as KeyValue, pageVersion);
  return [
    {
      ...last,
      index: last.index + 1,
      versions: concatFlat(emptyBytes, writer.written()),
      count: 1,
    },
  ];
}

/** Returns one flat string. The operator + would keep each part as an object. */
function concatFlat(start: ByteString, added: Uint8Array): ByteString {
  return [start, decodeLatin1(added, 0, added.length)].join('') as ByteString;
}

/** Returns the versions of a page, oldest first. */
export function versionsOf({ key, versions }: Page): KeyValue[] {
  const { length } = versions;
  const bytes =
    length > readBuffer.length ? new Uint8Array(length) : readBuffer.subarray(0, length);
  encodeLatin1(versions, bytes, 0);
  const reader = new Reader(bytes);
  const defaults = { ...keyValueMessage.empty, key };
  const read: KeyValue[] = [];
  while (!reader.atEnd)
    read.push(readMessage(reader, versionMessage, pageVersion, defaults) as KeyValue);
  return read;
}

export function pageBytes({ versions }: Page): number {
  return pageOverheadBytes + versions.length;
}

/** Estimates the memory of a key with its pages. */
export function pagesBytes(pages: readonly Page[]): number {
  const [first] = pages;
  let total = first === undefined ? 0 : keyBytes(first.key) + listOverheadBytes;
  for (const page of pages) total += pageBytes(page);
  return total;
}
