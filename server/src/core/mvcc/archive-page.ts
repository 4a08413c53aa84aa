import type { ByteString } from '@lockstep/client/protocol';
import { bytes, count, flag, type Infer, Message } from '../messages/message-schema.ts';
import { emptyBytes, isTombstone, type KeyValue } from '../model.ts';
import { keyBytes } from './key-value.ts';
import { packVersions, unpackVersions, VersionPacker } from './packed-versions.ts';

export const pageMessage = new Message({
  key: bytes(),
  /** The number of earlier pages for this key, including dropped ones. */
  index: count(),
  /** The packed versions, oldest first. */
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

/** A page is full at this size. Until then, each append copies the page. */
const fullPageBytes = 1024;
/** The memory taken by a page's object and string header, measured on Node 20. */
const pageOverheadBytes = 104;
/** The memory taken by the array that holds a key's pages. */
const listOverheadBytes = 48;

/** Returns a key's pages with the replaced versions and deletions appended. */
export function appendReplaced(pages: readonly Page[], writes: readonly Replacement[]): Page[] {
  const all = [...pages];
  for (let next = 0; next < writes.length;) {
    const { page, taken } = fillPage(takeOpenPage(all), writes, next);
    all.push(page);
    next += taken;
  }
  return all;
}

type OpenPage = Pick<Page, 'index' | 'versions' | 'count'> & { readonly key?: ByteString };

/** Removes and returns the last page if it has room, and otherwise returns its empty successor. */
function takeOpenPage(pages: Page[]): OpenPage {
  const last = pages.at(-1);
  if (last === undefined) return { index: 0, versions: emptyBytes, count: 0 };
  if (last.versions.length < fullPageBytes) return pages.pop() as Page;
  return { key: last.key, index: last.index + 1, versions: emptyBytes, count: 0 };
}

/**
 * Adds the writes from `first` on until the page is full, and at least one. Each adds the version
 * that it replaced, and a delete also adds its tombstone.
 */
function fillPage(
  open: OpenPage,
  writes: readonly Replacement[],
  first: number,
): { readonly page: Page; readonly taken: number } {
  const packer = new VersionPacker(open.versions);
  let taken = 0;
  let write: Replacement;
  do {
    write = writes[first + taken++] as Replacement;
    packer.add(write.prevKv);
    if (isTombstone(write.kv)) packer.add(write.kv);
  } while (packer.length < fullPageBytes && first + taken < writes.length);
  const page = {
    // The pages of a key share one string.
    key: open.key ?? write.kv.key,
    index: open.index,
    versions: packer.finish(),
    count: open.count + packer.added,
    endRevision: write.kv.modRevision,
    endTime: write.kv.writtenAt,
    endsDeleted: isTombstone(write.kv),
  };
  return { page, taken };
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
  const cut = { ...page, versions: packVersions(kept), count: kept.length };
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
  const tombstone = packVersions(versionsOf(last).slice(-1));
  return [{ ...last, index: last.index + 1, versions: tombstone, count: 1 }];
}

/** Returns the versions of a page, oldest first. */
export function versionsOf({ key, versions }: Page): KeyValue[] {
  return unpackVersions(key, versions);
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
