import { type Client, DeniedError, type KeyValue, type WatchEvent } from '@lockstep/client';
import { follow, type KeySource } from '@lockstep/client/internal';
import {
  arrayFromBytes,
  type ByteString,
  emptyBytes,
  fromKeyEnd,
  prefixEnd,
} from '@lockstep/client/internal/protocol';
import type { KeyChange } from '../history/key-change.ts';
import type { CurrentUser } from '../login/current-user.ts';
import { failureText } from '../page/failure-text.ts';
import { keyText } from '../page/key-text.ts';
import { bytesOf } from '../page/previews.ts';
import { type Entry, type IndexLimits, KeyIndex } from './key-index.ts';
import { type KeyRange, keyAfter, rangeOf, selectorOf } from './key-range.ts';

const pageLimits: IndexLimits = { keys: 50_000, characters: 16_000_000 };
/** Maximum number of requests that look for folders after the last listed key. */
const folderProbesMax = 100;
/** How much of a value to keep for its table row if the whole value doesn't fit in the index. */
const previewBytes = 512;
const previewsMax = 1_000;
/** How often the page renders while keys are loading. Each render iterates over all of them. */
const renderEveryMs = 400;
const retryMs = 1_000;

export interface KeyLoaderOptions {
  readonly client: Client;
  readonly user: CurrentUser;
  readonly changed: () => void;
  /** Called each time the keys have been read; changes before that were not passed to `applied`. */
  readonly wasRead: () => void;
  readonly applied: (change: KeyChange) => void;
  readonly limits?: IndexLimits;
}

/**
 * Reads all keys that the user may read, then watches them. If they are too many, it reads only the
 * needed prefix.
 */
export class KeyLoader {
  readonly #options: KeyLoaderOptions;
  readonly #limits: IndexLimits;
  #index: KeyIndex;
  #scope: ByteString | undefined;
  #neededPrefix = emptyBytes;
  #ranges: readonly KeyRange[] = [];
  #state: 'reading' | 'live' | 'denied' = 'reading';
  #fault: string | undefined;
  #stop = new AbortController();
  readonly #previews = new Map<KeyValue, ByteString | undefined>();

  constructor(options: KeyLoaderOptions) {
    this.#options = options;
    this.#limits = options.limits ?? pageLimits;
    this.#index = new KeyIndex(this.#limits);
  }

  get index(): KeyIndex {
    return this.#index;
  }

  /** The prefix of the keys in the index. */
  get scope(): ByteString {
    return this.#scope ?? emptyBytes;
  }

  /** True if the keys have been read and changes are being watched. */
  get isLive(): boolean {
    return this.#state === 'live';
  }

  /**
   * True if keys are missing because of the size limit or a denied read, so a narrower prefix could
   * show more.
   */
  get isPartial(): boolean {
    return this.#state === 'denied' || this.#index.more > 0;
  }

  /** Returns whether the index can hold this many keys. */
  hasCapacityFor(keys: number): boolean {
    return keys <= this.#limits.keys;
  }

  get fault(): string | undefined {
    return this.#fault;
  }

  /** Loads the keys under a prefix, unless the index already has all of them. */
  need(prefix: ByteString): void {
    this.#neededPrefix = prefix;
    if (this.#scope === undefined) this.#follow(emptyBytes);
    else if (prefix !== this.#scope && (this.isPartial || !prefix.startsWith(this.#scope)))
      this.#follow(prefix);
  }

  /** Reads the keys again if the user's permissions have changed. */
  checkPermissions(): void {
    const ranges = this.#options.user.rangesIn(this.scope);
    if (this.isLive && JSON.stringify(ranges) !== JSON.stringify(this.#ranges))
      this.#follow(this.scope);
  }

  /**
   * Returns the start of a value that doesn't fit in the index, or undefined while it is loading.
   */
  startOf({ key, kv }: Entry): ByteString | undefined {
    if (this.#previews.has(kv)) return this.#previews.get(kv);
    if (this.#previews.size === previewsMax) this.#previews.clear();
    this.#previews.set(kv, undefined);
    this.#options.client.get(arrayFromBytes(key)).then(
      (found) => {
        this.#previews.set(
          kv,
          found && (bytesOf(found.wireValue).slice(0, previewBytes) as ByteString),
        );
        this.#options.changed();
      },
      () => this.#previews.delete(kv),
    );
    return undefined;
  }

  close(): void {
    this.#stop.abort();
  }

  #follow(scope: ByteString): void {
    this.#stop.abort();
    this.#stop = new AbortController();
    this.#scope = scope;
    this.#state = 'reading';
    this.#fault = undefined;
    this.#index = new KeyIndex(this.#limits);
    this.#run(this.#stop.signal).catch(() => {});
  }

  async #run(signal: AbortSignal): Promise<void> {
    const source: KeySource = async () => {
      const revision = await this.#read(signal);
      this.#options.wasRead();
      this.need(this.#neededPrefix);
      return { ranges: this.#ranges.map(selectorOf), revision };
    };
    const retryAfter = (error: unknown): number => {
      const which = this.scope === '' ? '' : ` that start with ${keyText(this.scope)}`;
      this.#fault = failureText(error, `read all keys${which}`);
      if (error instanceof DeniedError && error.code === 'permission_denied') {
        this.#state = 'denied';
        this.#index = new KeyIndex(this.#limits);
        this.need(this.#neededPrefix);
      }
      this.#options.changed();
      return retryMs;
    };
    for await (const { events } of follow(this.#options.client, source, { signal, retryAfter })) {
      for (const event of events) this.#apply(event);
      if (events.length > 0) this.#options.changed();
    }
  }

  /**
   * Loads the keys into a new index, and returns their revision. The first index is shown while it
   * loads; a later one replaces the old index only once it is complete.
   */
  async #read(signal: AbortSignal): Promise<number> {
    const { client, user, changed } = this.#options;
    await user.refresh();
    signal.throwIfAborted();
    const ranges = user.rangesIn(this.scope);
    const index = new KeyIndex(this.#limits);
    if (this.#index.entries.length === 0) this.#index = index;
    const { header } = await client.range(selectorOf(ranges[0] ?? rangeOf(this.scope)), {
      countOnly: true,
      signal,
    });
    const { revision } = header;
    for (const range of ranges) await this.#readRange(index, range, { revision, signal });
    signal.throwIfAborted();
    this.#index = index;
    this.#ranges = ranges;
    this.#state = 'live';
    this.#fault = undefined;
    changed();
    return revision;
  }

  async #readRange(index: KeyIndex, range: KeyRange, at: ReadAt): Promise<void> {
    const { client, changed } = this.#options;
    let from = range.from;
    let nextRenderAt = 0;
    for (const keysOnly of [false, true]) {
      const limit = index.capacityLeft;
      if (limit === 0) break;
      const scan = client.scan(selectorOf({ from, to: range.to }), { ...at, keysOnly, limit });
      for await (const chunk of scan.chunks()) {
        for (const kv of chunk) index.put(kv, !keysOnly);
        from = keyAfter(bytesOf(chunk.at(-1)?.wireKey ?? ''));
        if (performance.now() >= nextRenderAt) {
          nextRenderAt = performance.now() + renderEveryMs;
          changed();
        }
        if (!keysOnly && index.withoutValue > 0) break;
      }
      if (index.withoutValue === 0 || from === range.to) break;
    }
    if (index.capacityLeft === 0 && from !== range.to)
      await this.#countRest(index, { from, to: range.to }, at);
  }

  /**
   * Counts the keys that don't fit in the index, skipping from folder to folder so that the user
   * can open each one.
   */
  async #countRest(index: KeyIndex, { from, to }: KeyRange, at: ReadAt): Promise<void> {
    const first = (start: ByteString) =>
      this.#options.client.range(selectorOf({ from: start, to }), {
        ...at,
        limit: 1,
        keysOnly: true,
      });
    const folders = new Map(index.laterFolders);
    let rest = await first(from);
    const more = index.more + rest.count;
    for (let hop = 0; hop < folderProbesMax && rest.count > 0; hop++) {
      const key = bytesOf(rest.kvs[0]?.wireKey ?? '');
      const folder = key.slice(0, key.indexOf('/', this.scope.length) + 1) as ByteString;
      const start = folder === '' ? keyAfter(key) : prefixEnd(folder);
      const isLast = to !== fromKeyEnd && start >= to;
      const next = isLast ? { ...rest, count: 0 } : await first(start);
      if (folder !== '') folders.set(folder, rest.count - next.count);
      rest = next;
    }
    index.cut(more, folders);
  }

  #apply({ type, kv }: WatchEvent): void {
    const old = type === 'put' ? this.#index.put(kv) : this.#index.delete(bytesOf(kv.wireKey));
    this.#options.applied({ type, kv, prevKv: old?.hasValue ? old.kv : undefined });
  }
}

interface ReadAt {
  readonly revision: number;
  readonly signal: AbortSignal;
}
