import { type Client, KeyHistory, type Selector, type WatchEvent } from '@lockstep/client';
import type { ByteString } from '@lockstep/client/protocol';
import { isInternal, lengthOf } from '../keys/key-index.ts';
import { selectorOf } from '../keys/key-range.ts';
import type { CurrentUser } from '../login/current-user.ts';
import { bytesOf, failureText } from '../page/wording.ts';
import { changedParts } from '../values/difference.ts';
import { EventLog, type LoggedEvent } from './event-log.ts';
import { type KeyChange, verbOf } from './key-change.ts';

const loggedMax = 100;
/** The size of each request. Busy locks can fill the history, so more is read until there are `enough` changes to show. */
const limits = [30, 100, 300, 600];
const enough = 30;
/** No further request is made after so many characters of values. */
const charactersMax = 1_000_000;
/** An etcd has to send all of its history. */
const readMsMax = 10_000;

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

  get fault(): string | undefined {
    return this.#fault;
  }

  follow(folder: ByteString, withInternal: boolean): void {
    if (folder === this.#folder && withInternal === this.#withInternal) return;
    this.#folder = folder;
    this.#withInternal = withInternal;
    this.#log = new EventLog(loggedMax);
    this.#isRead = false;
    if (this.#isWatched) this.read();
  }

  /** Reads the history. Must be called when a watch starts that passes the later changes to {@link add}. */
  read(): void {
    this.#isWatched = true;
    this.#stop.abort();
    this.#stop = new AbortController();
    if (this.#folder !== undefined) this.#fill(this.#folder, this.#stop.signal).catch(() => {});
  }

  add(change: KeyChange): void {
    if (this.#shows(change)) this.#log.add(logged(change));
  }

  close(): void {
    this.#stop.abort();
  }

  #shows({ type, kv, prevKv = kv }: KeyChange): boolean {
    if (this.#folder === undefined || !bytesOf(kv.wireKey).startsWith(this.#folder)) return false;
    return this.#withInternal || !isInternal(type === 'put' ? kv : prevKv);
  }

  async #fill(folder: ByteString, signal: AbortSignal): Promise<void> {
    this.#fault = undefined;
    try {
      const inTime = AbortSignal.any([signal, AbortSignal.timeout(readMsMax)]);
      await Promise.all(
        this.#user.rangesIn(folder).map((range) => this.#fillFrom(selectorOf(range), inTime)),
      );
    } catch (error) {
      if (signal.aborted) return;
      const isLate = error instanceof DOMException && error.name === 'TimeoutError';
      this.#fault = isLate
        ? 'The earlier changes took too long to read.'
        : failureText(error, 'read the earlier changes');
    }
    this.#isRead = true;
    this.#changed();
  }

  async #fillFrom(selector: Selector, signal: AbortSignal): Promise<void> {
    let before: WatchEvent | undefined;
    let [shown, characters] = [0, 0];
    for (const limit of limits) {
      const { events, more } = await this.#history.changes(selector, { limit, before, signal });
      signal.throwIfAborted();
      const wanted = events.filter((event) => this.#shows(event)).slice(0, loggedMax);
      this.#log.fill(wanted.map(logged));
      this.#changed();
      before = events.at(-1);
      shown += wanted.length;
      for (const { kv, prevKv = kv } of events) characters += lengthOf(kv) + lengthOf(prevKv);
      // A store without times has no history of its own, and would send all its revisions again.
      if (
        !more ||
        shown >= enough ||
        characters > charactersMax ||
        before?.kv.writtenAt === undefined
      )
        return;
    }
  }
}

function logged(change: KeyChange): LoggedEvent {
  const { type, kv, prevKv } = change;
  const { writtenAt, author, modRevision } = kv;
  const [before, after] = changedParts(
    prevKv?.wireValue,
    type === 'put' ? kv.wireValue : undefined,
  );
  return {
    verb: verbOf(change),
    key: bytesOf(kv.wireKey),
    before,
    after,
    writtenAt,
    author,
    modRevision,
  };
}
