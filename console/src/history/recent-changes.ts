import { type Client, KeyHistory, type Selector, type WatchEvent } from '@lockstep/client';
import { LinkedController, systemClock } from '@lockstep/client/internal';
import { type ByteString, textFromBytes, type WireBytes } from '@lockstep/client/internal/protocol';
import { isInternal, isTypeMetadata, lengthOf } from '../keys/key-index.ts';
import { selectorOf } from '../keys/key-range.ts';
import type { CurrentUser } from '../login/current-user.ts';
import { failureText } from '../page/failure-text.ts';
import { bytesOf } from '../page/previews.ts';
import { changedParts } from '../values/line-diff.ts';
import { maskedValue } from '../values/mask-secrets.ts';
import { EventLog, type LoggedEvent } from './event-log.ts';
import { cursorAt } from './history-cursor.ts';
import { changeKindOf, type KeyChange } from './key-change.ts';

const loggedMax = 100;
/**
 * The page sizes of successive history requests. Busy locks can fill the history, so reading
 * continues until there are `shownMin` changes to show.
 */
const pageSizes = [30, 100, 300, 600];
const shownMin = 30;
/** How many more keys of a large revision "Older changes" loads before it skips the rest. */
const revisionKeysMax = 500;
/** Reading stops once the loaded values total this many characters. */
const charactersMax = 1_000_000;
/** Timeout for reading the history, which is slow with etcd because it has to send all of it. */
const readMsMax = 10_000;

interface ReadCursor {
  readonly selector: Selector;
  readonly before?: WatchEvent | undefined;
  /** True if the older changes are known to belong to earlier revisions. */
  readonly isBetweenRevisions?: boolean;
}

/** The last changes in a folder: from the history at first, then as they happen. */
export class RecentChanges {
  readonly #history: KeyHistory;
  readonly #user: CurrentUser;
  readonly #changed: () => void;
  #log = new EventLog(loggedMax);
  #folder: ByteString | undefined;
  #withInternal = false;
  #isWatched = false;
  #isRead = false;
  #selectors: readonly Selector[] = [];
  /** The revisions whose remaining changes were skipped. */
  readonly #skippedRevisions = new Set<number>();
  /** Where to continue in each range that has older changes. */
  #olderCursors: ReadCursor[] = [];
  #fault: string | undefined;
  #stop = new AbortController();

  constructor(client: Client, user: CurrentUser, changed: () => void) {
    this.#history = new KeyHistory(client);
    this.#user = user;
    this.#changed = changed;
  }

  get log(): EventLog {
    return this.#log;
  }

  get isRead(): boolean {
    return this.#isRead;
  }

  get hasOlder(): boolean {
    return this.#olderCursors.length > 0 || this.#log.droppedRevision > 0;
  }

  get fault(): string | undefined {
    return this.#fault;
  }

  /** Returns true if a revision may have more changes than were loaded. */
  isPartial(revision: number): boolean {
    return (
      revision === this.#log.droppedRevision ||
      this.#skippedRevisions.has(revision) ||
      this.#olderCursors.some((one) => !one.isBetweenRevisions && one.before?.revision === revision)
    );
  }

  follow(folder: ByteString, withInternal: boolean): void {
    if (folder === this.#folder && withInternal === this.#withInternal) return;
    this.#folder = folder;
    this.#withInternal = withInternal;
    this.#log = new EventLog(loggedMax);
    this.#olderCursors = [];
    this.#skippedRevisions.clear();
    this.#isRead = false;
    if (this.#isWatched) this.read();
  }

  /**
   * Loads earlier changes from the history. Call it whenever the watch that feeds {@link add}
   * starts.
   */
  read(): void {
    this.#isWatched = true;
    this.#stop.abort();
    this.#stop = new AbortController();
    if (this.#folder === undefined) return;
    this.#selectors = this.#user.rangesIn(this.#folder).map(selectorOf);
    this.#fill(this.#selectors.map((selector) => ({ selector }))).catch(() => {});
  }

  readOlder(): void {
    const dropped = this.#log.droppedRevision;
    // New changes may have pushed loaded ones out of the log, which then have to be read again.
    const cursors = this.#selectors.flatMap((selector): ReadCursor | never[] => {
      const cursor = this.#olderCursors.find((one) => one.selector === selector);
      const isBehind = dropped > 0 && dropped >= (cursor?.before?.revision ?? 0);
      return isBehind ? { selector, before: cursorAt(dropped) } : (cursor ?? []);
    });
    this.#log.clearDropped();
    this.#fill(cursors).catch(() => {});
  }

  add(change: KeyChange): void {
    if (this.#shouldShow(change)) this.#log.add(this.#toEvent(change));
  }

  close(): void {
    this.#stop.abort();
  }

  #shouldShow({ type, kv, prevKv = kv }: KeyChange): boolean {
    if (this.#folder === undefined || !bytesOf(kv.wireKey).startsWith(this.#folder)) return false;
    return this.#withInternal || isTypeMetadata(kv) || !isInternal(type === 'put' ? kv : prevKv);
  }

  readonly #toEvent = (change: KeyChange): LoggedEvent =>
    isTypeMetadata(change.kv) && !this.#withInternal ? toTypeChange(change) : toLoggedEvent(change);

  async #fill(cursors: readonly ReadCursor[]): Promise<void> {
    const { signal } = this.#stop;
    this.#olderCursors = [];
    this.#fault = undefined;
    try {
      const rest = await new LinkedController(signal)
        .abortAfter(systemClock, readMsMax)
        .during((inTime) => Promise.all(cursors.map((cursor) => this.#fillFrom(cursor, inTime))));
      this.#olderCursors = rest.filter((cursor) => cursor !== undefined);
    } catch (error) {
      if (signal.aborted) return;
      // Keep the button, so that the user can try again.
      this.#olderCursors = cursors.filter(({ before }) => before !== undefined);
      const isTimeout = error instanceof DOMException && error.name === 'TimeoutError';
      this.#fault = isTimeout
        ? 'Timed out loading earlier changes.'
        : failureText(error, 'read earlier changes');
    }
    this.#isRead = true;
    this.#changed();
  }

  /** Loads one range's changes into the log. Returns a cursor if there are older ones. */
  async #fillFrom(start: ReadCursor, signal: AbortSignal): Promise<ReadCursor | undefined> {
    const cursor = await this.#leaveRevision(start, signal);
    if (cursor === undefined) return undefined;
    let { selector, before } = cursor;
    let [shown, characters] = [0, 0];
    for (const limit of pageSizes) {
      const { events, more } = await this.#history.changes(selector, { limit, before, signal });
      signal.throwIfAborted();
      const wanted = events.filter((event) => this.#shouldShow(event)).slice(0, loggedMax);
      const isTruncated = wanted.length === loggedMax;
      if (before !== undefined) this.#log.grow(wanted.length);
      this.#log.fill(wanted.map(this.#toEvent));
      this.#changed();
      before = (isTruncated ? wanted : events).at(-1);
      shown += wanted.length;
      for (const { kv, prevKv = kv } of events) characters += lengthOf(kv) + lengthOf(prevKv);
      if (!more && !isTruncated) return undefined;
      // Stop once enough is loaded, or if the store has no timestamps. Such a store keeps no
      // separate history, and would resend all of its revisions for each page.
      if (characters > charactersMax || !before?.kv.writtenAt) break;
      if (shown >= shownMin) return this.#finishRevision(selector, before, shownMin, signal);
    }
    return { selector, before };
  }

  /**
   * Moves a cursor past the revision it is in, so that a large import doesn't take dozens of clicks
   * to get past.
   */
  async #leaveRevision(cursor: ReadCursor, signal: AbortSignal): Promise<ReadCursor | undefined> {
    const { selector, before, isBetweenRevisions } = cursor;
    if (before === undefined || isBetweenRevisions) return cursor;
    const next = await this.#finishRevision(selector, before, revisionKeysMax, signal);
    if (next === undefined || next.isBetweenRevisions) return next;
    this.#skippedRevisions.add(before.revision);
    return { selector, before: cursorAt(before.revision - 1), isBetweenRevisions: true };
  }

  /** Loads the rest of the revision in which a page ended, so that its keys can be counted. */
  async #finishRevision(
    selector: Selector,
    before: WatchEvent,
    limit: number,
    signal: AbortSignal,
  ): Promise<ReadCursor | undefined> {
    const { events, more } = await this.#history.changes(selector, { limit, before, signal });
    signal.throwIfAborted();
    const rest = events.filter(({ revision }) => revision === before.revision);
    this.#log.grow(rest.length);
    this.#log.fill(rest.filter((event) => this.#shouldShow(event)).map(this.#toEvent));
    const isBetweenRevisions = rest.length < events.length;
    return more || isBetweenRevisions
      ? { selector, before: rest.at(-1) ?? before, isBetweenRevisions }
      : undefined;
  }
}

function toTypeChange({ kv: { wireKey, writtenAt, author, modRevision } }: KeyChange): LoggedEvent {
  return {
    verb: 'changed',
    key: bytesOf(wireKey),
    before: undefined,
    after: undefined,
    canUndo: true,
    isTypeChange: true,
    writtenAt,
    author,
    modRevision,
  };
}

function toLoggedEvent(change: KeyChange): LoggedEvent {
  const { type, kv, prevKv } = change;
  const { writtenAt, author, modRevision } = kv;
  const key = bytesOf(kv.wireKey);
  const values = [prevKv?.wireValue, type === 'put' ? kv.wireValue : undefined] as const;
  const [before, after] = changedParts(...values);
  const [old, recent] = values.map((value) => withoutSecrets(value, key));
  return {
    verb: changeKindOf(change),
    key,
    before,
    after,
    masked: old === values[0] && recent === values[1] ? undefined : changedParts(old, recent),
    canUndo: !isInternal(type === 'put' ? kv : (prevKv ?? kv)),
    writtenAt,
    author,
    modRevision,
  };
}

function withoutSecrets(wire: WireBytes | undefined, key: ByteString): WireBytes | undefined {
  if (wire === undefined) return undefined;
  const { value, secrets } = maskedValue(bytesOf(wire), key);
  return secrets.length === 0 ? wire : textFromBytes(value);
}
