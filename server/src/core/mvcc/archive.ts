import type { ByteString } from '@lockstep/client/protocol';
import type { Steps } from '../base/pausable-work.ts';
import { bytes, count, type Infer, Message } from '../messages/message-schema.ts';
import { emptyBytes, type KeyRange, noLease } from '../model.ts';
import {
  appendReplaced,
  dropReplacedBefore,
  type Page,
  type PageEnd,
  pageBytes,
  pagesBytes,
  type Replacement,
  withoutValues,
} from './archive-page.ts';
import { newKeyTree, walkTree } from './key-index.ts';
import { keyBytes, versionBytes } from './key-value.ts';
import type { MvccStore, RevisionRefusal } from './store.ts';
import type { YieldBudget } from './yield-budget.ts';

export const archiveRequestMessage = new Message({
  /** The store is compacted at this revision when all events up to it are archived. */
  revision: count(),
  /** The amount of work, in events, after which the command ends. The leader then repeats it. */
  stepsMax: count(),
  /** The memory that the archive may take. */
  bytesMax: count(),
});

export const archiveCursorsMessage = new Message({
  /** The events up to this revision are archived. */
  revision: count(),
  /**
   * Keys that existed before this revision or time may be missing. The time is 0 until writes have
   * timestamps.
   */
  completeRevision: count(),
  completeTime: count(),
  /** The eviction cutoff: a full archive drops the pages that end at or before this revision. */
  oldRevision: count(),
  /** The eviction cutoff for the pages of deleted keys. */
  oldDeletedRevision: count(),
  /** The key after which the search for old pages continues. */
  searchedKey: bytes(),
});

type ArchiveRequest = Infer<typeof archiveRequestMessage>;
type ArchiveCursors = typeof archiveCursorsMessage.empty;

/** The content of an archive at one moment. */
export interface ArchiveContent {
  readonly marks: Readonly<ArchiveCursors>;
  /** By key, and oldest first. */
  pages(): Iterable<Page>;
}

/** The number of versions kept per key, unless they exceed `shareOfOneKey`. */
const versionsKept = 1_000;
/**
 * The fractions of the archive's memory that one key, and all deleted keys together, may use. They
 * keep a busy counter or queue from evicting the history of configuration keys.
 */
const shareOfOneKey = 1 / 16;
const shareOfDeletedKeys = 1 / 4;
/** Each pass over a full archive evicts the pages for this fraction of its revisions. */
const evictedFraction = 1 / 8;
/**
 * The keys that eviction scans per unit of work, chosen so that it drops keys as fast as archiving
 * can add them.
 */
const searchesPerStep = 1 / evictedFraction;
/**
 * The value bytes that count as one unit of work. Copying them takes about as long as archiving an
 * event.
 */
export const bytesPerStep = 1024;
const bytesPerPause = 1024 * bytesPerStep;
const keysPerBatch = 256;
/**
 * A command without limits moves the whole history, so the store frees its copy whenever the archive
 * has grown by this fraction of the store, and by this much.
 */
const freedFraction = 1 / 16;
const freedBytesMin = 4 * 2 ** 20;
const allKeys: KeyRange = { key: '\0' as ByteString, rangeEnd: '\0' as ByteString };

/**
 * Keeps the versions that automatic compaction removes from the store, so that users can find and
 * restore earlier values. Watches and etcd API reads do not use them.
 *
 * A key's history starts at its first version without a lease, so locks and registrations leave
 * nothing here. Only commands in the log change the archive.
 */
export class Archive {
  #keys = newKeyTree<readonly Page[]>();
  #marks: ArchiveCursors = { ...archiveCursorsMessage.empty };
  #bytes = 0;
  #deletedBytes = 0;

  /** Estimated memory. */
  get bytes(): number {
    return this.#bytes;
  }

  get marks(): Readonly<ArchiveCursors> {
    return this.#marks;
  }

  exceeds(bytesMax: number): boolean {
    return this.#bytes > bytesMax || this.#deletedBytes > bytesMax * shareOfDeletedKeys;
  }

  /** Runs one part of an automatic compaction. The last part compacts the store. */
  *run(
    store: MvccStore,
    request: ArchiveRequest,
    pace: YieldBudget,
  ): Steps<RevisionRefusal | undefined> {
    const { revision, bytesMax } = request;
    if (revision > store.revision) return 'future_revision';
    yield* this.#evict(request, pace);
    if (!this.exceeds(bytesMax)) yield* this.#add(store, request, pace);
    if (this.#marks.revision >= revision) store.compact(revision);
    return undefined;
  }

  /**
   * Archives whole revisions until the work budget (`stepsMax`) is spent or the archive is full.
   */
  *#add(store: MvccStore, request: ArchiveRequest, pace: YieldBudget): Steps<void> {
    const { events } = store;
    const { bytesMax } = request;
    const marks = this.#marks;
    const pending = new Replacements();
    const pendingBytesMax = Math.min(bytesPerPause, bytesMax * shareOfOneKey);
    const end = events.positionOf(request.revision + 1);
    const isUnlimited = request.stepsMax === Infinity && bytesMax === Infinity;
    let freedAtBytes = this.#bytes;
    let stepsLeft = request.stepsMax;
    let position = events.positionOf(marks.revision + 1);
    for (; position < end; position++) {
      const kv = events.at(position);
      if (kv.modRevision > marks.revision && (stepsLeft < 0 || this.exceeds(bytesMax))) break;
      marks.revision = kv.modRevision;
      stepsLeft--;
      const prevKv = kv.version === 1 ? undefined : store.unsweptBefore(kv.key, kv.modRevision);
      if (prevKv !== undefined && (prevKv.lease === noLease || this.#has(kv.key, pending))) {
        pending.add({ kv, prevKv });
        stepsLeft -= prevKv.value.length / bytesPerStep;
      }
      if (!pace.visit() && pending.bytes < pendingBytesMax) continue;
      this.#flush(pending, bytesMax);
      yield;
      const grown = this.#bytes - freedAtBytes;
      if (!isUnlimited || grown < Math.max(freedBytesMin, freedFraction * store.stateBytes))
        continue;
      freedAtBytes = this.#bytes;
      yield* store.compactEarly(position);
    }
    this.#flush(pending, bytesMax);
    if (position >= end) marks.revision = Math.max(marks.revision, request.revision);
  }

  #has(key: ByteString, pending: Replacements): boolean {
    return pending.byKey.has(key) || this.#keys.has(key);
  }

  /** Appends the collected versions to their keys' pages, and empties `pending`. */
  #flush(pending: Replacements, bytesMax: number): void {
    for (const [key, writes] of pending.byKey) {
      const old = this.#keys.get(key) ?? [];
      const pages = newestPages(appendReplaced(old, writes), bytesMax * shareOfOneKey);
      // Drop the key if the archive is far over its limit, since a single revision can delete more
      // than the archive holds.
      if (this.#bytes > bytesMax * (1 + evictedFraction)) this.#dropKey(old, pages.at(-1) as Page);
      else this.#replace(key, old, pages);
    }
    pending.clear();
  }

  /** Continues the scan for old pages. Each full pass over the keys advances the cutoff. */
  *#evict({ stepsMax, bytesMax }: ArchiveRequest, pace: YieldBudget): Steps<void> {
    const marks = this.#marks;
    for (let left = stepsMax * searchesPerStep; left >= 0 && this.exceeds(bytesMax); left--) {
      const next = this.#keys.nextHigherPair(marks.searchedKey);
      marks.searchedKey = next?.[0] ?? emptyBytes;
      if (next === undefined) this.#advanceCutoff(bytesMax);
      else this.#evictPages(...next);
      if (pace.visit()) yield;
    }
  }

  #advanceCutoff(bytesMax: number): void {
    const marks = this.#marks;
    const isDeleted = this.#deletedBytes > bytesMax * shareOfDeletedKeys;
    const name = isDeleted ? 'oldDeletedRevision' : 'oldRevision';
    marks[name] += Math.ceil((marks.revision - marks[name]) * evictedFraction);
  }

  #evictPages(key: ByteString, pages: readonly Page[]): void {
    const marks = this.#marks;
    const last = pages.at(-1) as Page;
    const isOld = last.endsDeleted && last.endRevision <= marks.oldDeletedRevision;
    const first = isOld ? -1 : pages.findIndex((page) => page.endRevision > marks.oldRevision);
    if (first < 0) this.#dropKey(pages, last);
    else if (first > 0) this.#replace(key, pages, pages.slice(first));
  }

  /**
   * Drops all of a key's pages, and records that the history is incomplete up to the end of `last`.
   */
  #dropKey(pages: readonly Page[], last: Page): void {
    this.#replace(last.key, pages, []);
    this.#recordLoss(last);
  }

  #recordLoss({ endRevision, endTime }: PageEnd): void {
    const marks = this.#marks;
    marks.completeRevision = Math.max(marks.completeRevision, endRevision);
    marks.completeTime = Math.max(marks.completeTime, endTime);
  }

  #replace(key: ByteString, old: readonly Page[], pages: readonly Page[]): void {
    this.#adjustBytes(old, -1);
    this.#adjustBytes(pages, 1);
    if (pages.length === 0) this.#keys.delete(key);
    else this.#keys.set(key, pages);
  }

  #adjustBytes(pages: readonly Page[], sign: 1 | -1): void {
    const change = sign * pagesBytes(pages);
    this.#bytes += change;
    if (pages.at(-1)?.endsDeleted) this.#deletedBytes += change;
  }

  /** Drops all values of a range. */
  *erase(range: KeyRange, pace: YieldBudget): Steps<void> {
    for (const [key, pages] of this.#keysOf(range)) {
      this.#replace(key, pages, withoutValues(pages));
      if (pace.visit()) yield;
    }
  }

  /** Drops the versions that were replaced or deleted before a time. */
  *expire(time: number, pace: YieldBudget): Steps<void> {
    for (const [key, pages] of this.#keysOf(allKeys)) {
      const { left, end } = dropReplacedBefore(pages, time);
      if (end !== undefined) {
        this.#replace(key, pages, left);
        this.#recordLoss(end);
      }
      if (pace.visit()) yield;
    }
  }

  /**
   * Yields each key in the range with its pages. The caller may modify the archive while iterating.
   */
  *#keysOf(range: KeyRange): Generator<readonly [ByteString, readonly Page[]]> {
    for (let after: ByteString | undefined = emptyBytes; after !== undefined;) {
      const slice: (readonly [ByteString, readonly Page[]])[] = [];
      after = this.walk(range, after, (pages, key) => slice.push([key, pages]) === keysPerBatch);
      yield* slice;
    }
  }

  /**
   * Drops all versions, because the store was compacted without archiving.
   * @param now used as the time of the compact revision if that revision has no event.
   */
  clear({ compactRevision: revision, events }: MvccStore, now = 0): void {
    const position = events.positionOf(revision);
    const event = position < events.length ? events.at(position) : undefined;
    const time = event?.modRevision === revision ? event.writtenAt : now;
    this.#keys = newKeyTree();
    this.#bytes = 0;
    this.#deletedBytes = 0;
    this.#marks = {
      revision,
      completeRevision: revision,
      completeTime: Math.max(this.#marks.completeTime, time),
      oldRevision: revision,
      oldDeletedRevision: revision,
      searchedKey: emptyBytes,
    };
  }

  /**
   * Called with each command's timestamp. The first one marks when writes began to have timestamps.
   */
  noteTime(time: number, store: MvccStore): void {
    if (this.#marks.completeTime > 0 || time === 0) return;
    this.#marks.completeTime = store.isUnwritten ? 1 : time;
  }

  /** See {@link MvccStore.walk}. */
  walk(
    range: KeyRange,
    after: ByteString,
    visit: (pages: readonly Page[], key: ByteString) => boolean,
  ): ByteString | undefined {
    return walkTree(this.#keys, range, after, visit);
  }

  /** Returns a snapshot of the archive. This is cheap, because the tree is copy-on-write. */
  view(): ArchiveContent {
    const keys = this.#keys.clone();
    return {
      marks: { ...this.#marks },
      *pages() {
        for (const pages of keys.values()) yield* pages;
      },
    };
  }

  restoreMarks(marks: ArchiveCursors): void {
    this.#marks = marks;
  }

  /** Expects the pages in the order of {@link ArchiveContent.pages}. */
  restorePage(page: Page): void {
    const old = this.#keys.get(page.key) ?? [];
    const key = old[0]?.key ?? page.key;
    this.#replace(key, old, old.concat({ ...page, key }));
  }
}

/** Collects the writes of each key, so that its last page is copied once for all of them. */
class Replacements {
  readonly byKey = new Map<ByteString, Replacement[]>();
  bytes = 0;

  add(write: Replacement): void {
    const { key } = write.kv;
    const writes = this.byKey.get(key);
    if (writes === undefined) this.byKey.set(key, [write]);
    else writes.push(write);
    this.bytes += keyBytes(key) + versionBytes(write.prevKv);
  }

  clear(): void {
    this.byKey.clear();
    this.bytes = 0;
  }
}

/**
 * Trims a key's pages to the newest ones within the version and size limits, keeping at least one.
 */
function newestPages(pages: readonly Page[], bytesMax: number): Page[] {
  let from = pages.length - 1;
  let versions = 0;
  let total = 0;
  for (; from > 0; from--) {
    const page = pages[from] as Page;
    versions += page.count;
    total += pageBytes(page);
    if (versions >= versionsKept || total + pageBytes(pages[from - 1] as Page) > bytesMax) break;
  }
  // Copy even if every page is kept, to free the array's spare capacity.
  return pages.slice(from);
}
