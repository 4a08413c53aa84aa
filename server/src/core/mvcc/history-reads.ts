/** Reads key history from the store and its archive. */
import type { ByteString } from '@lockstep/client/protocol';
import type { Steps } from '../base/pausable-work.ts';
import {
  type ChangesReply,
  type ChangesRequest,
  emptyBytes,
  isTombstone,
  type KeyRange,
  type KeyValue,
  noLease,
  type ReadAsOfReply,
  type ReadAsOfRequest,
  type WatchEvent,
  withoutValue,
} from '../model.ts';
import type { Archive } from './archive.ts';
import { type Page, versionsOf } from './archive-page.ts';
import { compactVersions, countAt } from './key-history.ts';
import { keyBytes, versionBytes } from './key-value.ts';
import type { MvccStore } from './store.ts';
import type { YieldBudget } from './yield-budget.ts';

export interface HistorySource {
  readonly store: MvccStore;
  readonly archive: Archive;
}

/** Returns the changes to a range, newest first and sorted by key within a revision. */
export function* readChanges(
  source: HistorySource,
  request: ChangesRequest,
  pace: YieldBudget,
): Steps<ChangesReply> {
  const revision = Math.min(request.revision || Infinity, source.store.revision);
  const shown = (kv: KeyValue): KeyValue => (request.keysOnly ? withoutValue(kv) : kv);
  const latest = new LatestChanges(request);
  for (const timeline of keyTimelines(source, request, emptyBytes)) {
    if (pace.visit()) yield;
    const { key } = timeline;
    const upTo = key <= request.after && revision === request.revision ? revision - 1 : revision;
    if (!latest.hasRoomFor(key, Math.min(upTo, timeline.lastRevision))) continue;
    const versions = timeline.newestFirst(upTo);
    let kv = versions.next().value;
    while (kv !== undefined && latest.hasRoomFor(key, kv.modRevision)) {
      const previous = versions.next().value;
      const prevKv = previous === undefined || isTombstone(previous) ? undefined : shown(previous);
      latest.add({ kv: shown(kv), prevKv });
      kv = previous;
      if (pace.visit()) yield;
    }
  }
  const { completeRevision } = source.archive.marks;
  return { events: latest.sorted(), more: latest.isCut, completeRevision };
}

/** Returns the keys of a range as they were at a revision or a time. */
export function* readAsOf(
  source: HistorySource,
  request: ReadAsOfRequest,
  pace: YieldBudget,
): Steps<ReadAsOfReply> {
  const { time, after, bytesMax } = request;
  const revision = request.revision || source.store.revision;
  const isComplete = (): boolean => {
    const { completeRevision, completeTime } = source.archive.marks;
    return time > 0 ? completeTime > 0 && time >= completeTime : revision >= completeRevision;
  };
  const mayBeArchived = source.store.compactRevision > (time > 0 ? 0 : revision);
  const kvs: KeyValue[] = [];
  const unknown: KeyValue[] = [];
  const isOneKey = request.rangeEnd === emptyBytes;
  let keys = 0;
  let bytes = 0;
  for (const timeline of keyTimelines(source, request, after)) {
    if (pace.visit()) yield;
    keys++;
    let kv: KeyValue | undefined;
    for (const version of timeline.newestFirst(revision)) {
      if (time === 0 || version.writtenAt <= time) {
        kv = version;
        break;
      }
      if (pace.visit()) yield;
    }
    // Decide whether the key's state at the requested point is certain. A version without a
    // timestamp predates all timestamped ones, but may still be newer than the requested time.
    const isKnown =
      kv === undefined
        ? isComplete() && timeline.startsWithCreation(mayBeArchived)
        : time === 0 || kv.writtenAt > 0 || isComplete();
    if (isKnown && (kv === undefined || isTombstone(kv))) continue;
    const found = isKnown ? (kv as KeyValue) : withoutValue(timeline.oldest());
    (isKnown ? kvs : unknown).push(found);
    bytes += pairBytes(found);
    if (bytes >= bytesMax && !isOneKey)
      return { kvs, unknown, after: timeline.key, complete: isComplete() };
  }
  // A single-key read that found any history is complete, since only keys without a trace can be
  // missing.
  return { kvs, unknown, after: undefined, complete: (isOneKey && keys > 0) || isComplete() };
}

/** The versions of a key, without gaps. Later writes and compactions do not affect them. */
class KeyTimeline {
  readonly key: ByteString;
  /** The versions still in the MVCC store, oldest first. The oldest may also be in the archive. */
  stored: readonly KeyValue[] = [];
  pages: readonly Page[] = [];

  constructor(key: ByteString) {
    this.key = key;
  }

  get lastRevision(): number {
    return this.stored.at(-1)?.modRevision ?? this.pages.at(-1)?.endRevision ?? 0;
  }

  oldest(): KeyValue {
    const [page] = this.pages;
    const [first] = this.stored;
    const archived = page === undefined ? undefined : versionsOf(page)[0];
    if (archived === undefined || first === undefined) return (archived ?? first) as KeyValue;
    return archived.modRevision < first.modRevision ? archived : first;
  }

  /**
   * Returns true if the known versions go back to the key's creation.
   * @param isArchived whether earlier versions would be in the archive, which skips leased ones.
   */
  startsWithCreation(isArchived: boolean): boolean {
    const { version, lease } = this.oldest();
    return (this.pages[0]?.index ?? 0) === 0 && version === 1 && (!isArchived || lease === noLease);
  }

  *newestFirst(revision: number): Generator<KeyValue, undefined, undefined> {
    const { stored, pages } = this;
    for (let at = countAt(stored, revision) - 1; at >= 0; at--) yield stored[at] as KeyValue;
    const upTo = Math.min(revision, (stored[0]?.modRevision ?? Infinity) - 1);
    for (let at = pages.length - 1; at >= 0; at--) {
      // Skip a page that is entirely newer than `upTo`. It can't start before the previous page
      // ends.
      if ((pages[at - 1]?.endRevision ?? 0) > upTo) continue;
      const versions = versionsOf(pages[at] as Page);
      yield* versions.slice(0, countAt(versions, upTo)).reverse();
    }
  }
}

/** Keys read at a time from the store, and from the archive. */
const keysPerBatch = 256;

/** Yields the keys of the range after `start` in order, deleted keys included. */
function* keyTimelines(
  { store, archive }: HistorySource,
  range: KeyRange,
  start: ByteString,
): Generator<KeyTimeline, void, undefined> {
  for (let after: ByteString | undefined = start; after !== undefined;) {
    const slice = new Map<ByteString, KeyTimeline>();
    const timelineOf = (key: ByteString): KeyTimeline =>
      slice.getOrInsertComputed(key, () => new KeyTimeline(key));
    let [inStore, inArchive] = [0, 0];
    const storeEnd = store.walk(range, after, 0, (versions, key) => {
      // Compacted versions count as gone even before their memory is freed.
      const left = compactVersions(versions, store.compactRevision, () => {}) ?? [];
      timelineOf(key).stored = Array.isArray(left) ? left : [left];
      return ++inStore === keysPerBatch;
    });
    const archiveEnd = archive.walk(range, after, (pages, key) => {
      timelineOf(key).pages = pages;
      return ++inArchive === keysPerBatch;
    });
    after = [storeEnd, archiveEnd].sort()[0];
    for (const key of [...slice.keys()].sort()) {
      if (after !== undefined && key > after) break;
      const timeline = timelineOf(key);
      if (timeline.lastRevision > 0) yield timeline;
    }
  }
}

/** Keeps the latest changes that fit into a reply. */
class LatestChanges {
  readonly #limit: number;
  readonly #bytesMax: number;
  readonly #events: WatchEvent[] = [];
  #bytes = 0;
  /** The latest change that does not fit. */
  #firstOmitted: Position | undefined;

  constructor({ limit, bytesMax }: ChangesRequest) {
    this.#limit = limit;
    this.#bytesMax = bytesMax;
  }

  get isCut(): boolean {
    return this.#firstOmitted !== undefined;
  }

  hasRoomFor(key: ByteString, modRevision: number): boolean {
    return (
      this.#firstOmitted === undefined || latestFirst({ key, modRevision }, this.#firstOmitted) < 0
    );
  }

  add(event: WatchEvent): void {
    this.#events.push(event);
    this.#bytes += eventBytes(event);
    if (this.#events.length > 2 * this.#limit || this.#bytes > 2 * this.#bytesMax) this.sorted();
  }

  /** Drops the changes that do not fit, and returns the others. */
  sorted(): readonly WatchEvent[] {
    const events = this.#events.sort((one, other) => latestFirst(one.kv, other.kv));
    let kept = 0;
    this.#bytes = 0;
    while (kept < Math.min(events.length, this.#limit) && this.#bytes < this.#bytesMax) {
      this.#bytes += eventBytes(events[kept++] as WatchEvent);
    }
    this.#firstOmitted = events[kept]?.kv ?? this.#firstOmitted;
    events.length = kept;
    return events;
  }
}

type Position = Pick<KeyValue, 'key' | 'modRevision'>;

function latestFirst(one: Position, other: Position): number {
  return other.modRevision - one.modRevision || (one.key < other.key ? -1 : 1);
}

function eventBytes({ kv, prevKv }: WatchEvent): number {
  return pairBytes(kv) + (prevKv === undefined ? 0 : pairBytes(prevKv));
}

function pairBytes(kv: KeyValue): number {
  return keyBytes(kv.key) + versionBytes(kv);
}
