/** Follows a folder, its defaults folder, and the shapes of their parents. */

import type { CallOptions, Client, WatchEvent } from '@lockstep/client';
import {
  DeniedError,
  type KeyValue,
  type LiveCache,
  LockstepError,
  pause,
  type Selector,
} from '@lockstep/client';
import type { KeyChanges } from '@lockstep/client/internal';
import {
  type CacheOwner,
  historyOf,
  invalid,
  keyId,
  type StartedCache,
  startCache,
  wireSelector,
} from '@lockstep/client/internal';
import { shapeName } from '@lockstep/client/internal/protocol';
import { foldersAbove } from '../documents/document.ts';
import { settingKeysOf } from '../documents/setting-keys.ts';
import { outerShape, type Shape, shapeOf } from '../documents/type-metadata.ts';
import { covers, readUnwatchedShape, type ShapeReading } from './unwatched-shape.ts';

type WatchOptions = CallOptions &
  Pick<CacheOwner<KeyValue>, 'ignores' | 'report' | 'onOpenTimeout' | 'beforeChanges'>;
type Folders = readonly [prefix: string, defaults?: string | undefined];

/** An import can change a type without changing any key that the user may watch. */
const recheckMs = 5_000;
const retryMs = 500;

export interface FollowedFolders {
  /** Holds the folders' keys, and as much of the parent shapes as the user can see. */
  readonly cache: LiveCache;
  /**
   * The keys of the shapes that are unavailable now. The cache keeps their last version, because
   * losing a permission must not change a value.
   */
  readonly hidden: readonly string[];
}

/**
 * Starts watching the folders, and resolves once they are loaded.
 * @param options also says whether to watch the parents' type metadata.
 * @throws InvalidError if the folders overlap; the same errors as {@link LiveCache.open}.
 */
export async function followFolders(
  client: Client,
  folders: Folders,
  options: WatchOptions & { readonly withShapes: boolean },
): Promise<FollowedFolders> {
  const followed = new FolderWatch(client, folders, options);
  await followed.opened;
  return followed;
}

/**
 * A value and its type change together: one watch covers both, and shapes that the user may not
 * watch are requested before each revision is applied.
 */
class FolderWatch implements FollowedFolders {
  readonly #client: Client;
  readonly #folders: readonly [{ readonly prefix: string }, ...{ readonly prefix: string }[]];
  readonly #signal: AbortSignal | undefined;
  readonly #metadataKeys: readonly string[];
  readonly #started: StartedCache<KeyValue>;
  readonly #unwatched = new Map<string, ShapeReading>();
  /** The history from which the cache was loaded. */
  #history: ReturnType<typeof historyOf>;
  #cancelRecheck: (() => void) | undefined;

  constructor(
    client: Client,
    [prefix, defaults]: Folders,
    options: WatchOptions & { readonly withShapes: boolean },
  ) {
    const others = defaults === undefined ? [] : [defaults];
    if (others.some((other) => other.startsWith(prefix) || prefix.startsWith(other)))
      throw invalid(`the folder must not overlap with defaults ("${defaults}")`);
    const above = options.withShapes ? new Set([prefix, ...others].flatMap(foldersAbove)) : [];
    this.#client = client;
    this.#signal = options.signal;
    this.#folders = [{ prefix }, ...others.map((other) => ({ prefix: other }))];
    this.#metadataKeys = [...above].map((folder) => folder + shapeName);
    this.#started = startCache(client, this.#ranges, options, {
      ...options,
      shape: (kv) => kv,
      supplement: (changes) => this.#withUnwatchedShapes(changes),
      avoidRefusal: () => this.#checkPermissions(),
    });
    this.cache.subscribe(() => this.#onChange());
  }

  get cache(): LiveCache {
    return this.#started.cache;
  }

  get opened(): Promise<unknown> {
    return this.#started.opened;
  }

  get hidden(): readonly string[] {
    return [...this.#unwatched].flatMap(([key, { kind }]) => (kind === 'known' ? [] : key));
  }

  get #ranges(): readonly [Selector, ...Selector[]] {
    return [...this.#folders, ...this.#metadataKeys.filter((key) => !this.#unwatched.has(key))];
  }

  /** Polls only while the cache is up to date. A closed cache counts as stale. */
  #onChange(): void {
    // On etcd, the root shape is hidden from almost everyone, and each poll would log a denial.
    const needsPolling = [...this.#unwatched].some(
      ([key, { kind }]) => key !== shapeName || kind !== 'hidden',
    );
    if (this.cache.isStale || !needsPolling) {
      this.#cancelRecheck?.();
      this.#cancelRecheck = undefined;
      return;
    }
    this.#cancelRecheck ??= this.#client.clock.after(recheckMs, async () => {
      this.#cancelRecheck = undefined;
      await this.#started.watch.requestProgress().catch(() => {});
      this.#onChange();
    });
  }

  async #withUnwatchedShapes(changes: KeyChanges): Promise<KeyChanges> {
    if (changes.isFirst) this.#history = historyOf(this.#client);
    if (this.#unwatched.size === 0) return changes;
    // A watch reports the keys that it no longer covers as deleted.
    const watched = changes.events.filter(({ kv }) => !this.#unwatched.has(keyId(kv.wireKey)));
    while (!this.cache.isClosed && !this.#signal?.aborted) {
      try {
        return { ...changes, events: [...watched, ...(await this.#shapeEvents(changes))] };
      } catch (error) {
        if (!(error instanceof LockstepError && error.retryable)) break;
        await pause(this.#client.clock, retryMs, this.#signal);
      }
    }
    return { ...changes, events: watched };
  }

  async #shapeEvents(changes: KeyChanges): Promise<WatchEvent[]> {
    const client = this.#client;
    const due = [...this.#unwatched].filter(([, reading]) => !covers(reading, changes));
    const readings = await Promise.all(
      due.map(
        async ([key]) =>
          [key, await readUnwatchedShape(client, key, this.cache.get(key), changes)] as const,
      ),
    );
    const events = readings.flatMap(([, one]) => (one.kind === 'known' && one.event) || []);
    // A user who has just lost access to a folder sees none of its types.
    if (events.length > 0 && (await deniedAmong(client, this.#folders)).length > 0) return [];
    if (historyOf(client) !== this.#history) return [];
    for (const [key, reading] of readings) this.#unwatched.set(key, reading);
    return events;
  }

  /**
   * Stops watching the shapes that the user may not read. Resolves to true if a retry may succeed.
   */
  async #checkPermissions(): Promise<boolean> {
    const before = this.#unwatched.size;
    try {
      const denied = await deniedAmong(this.#client, [...this.#metadataKeys, ...this.#folders]);
      const shapes = denied.filter((key) => typeof key === 'string');
      // The folder itself is denied, and whatever grants access to it may cover the shapes too.
      if (shapes.length < denied.length) return false;
      const added = shapes.filter((key) => !this.#unwatched.has(key));
      // An earlier check may have completed in the meantime.
      if (added.length === 0) return before !== this.#unwatched.size;
      for (const key of added) this.#unwatched.set(key, { kind: 'known', until: 0 });
      this.#started.watch.select(this.#ranges.map(wireSelector));
      return true;
    } catch (error) {
      return error instanceof LockstepError && error.retryable;
    }
  }
}

export async function deniedAmong<Key extends string | { readonly prefix: string }>(
  client: Client,
  keys: readonly Key[],
  options: CallOptions = {},
): Promise<Key[]> {
  const denied = keys.map(async (key) => {
    try {
      await client.range(key, { ...options, countOnly: true, serializable: true });
      return [];
    } catch (error) {
      if (error instanceof DeniedError) return [key];
      throw error;
    }
  });
  return (await Promise.all(denied)).flat();
}

/**
 * Returns the type metadata that a folder inherits from its parents.
 * @param others fallbacks for keys missing from the cache.
 */
export function outerIn(
  cache: LiveCache,
  folder: string,
  others?: ReadonlyMap<string, KeyValue>,
): Shape | undefined {
  const get = (key: string): KeyValue | undefined => cache.get(key) ?? others?.get(key);
  const above = foldersAbove(folder).flatMap((one) => {
    const text = get(one + shapeName)?.wireValue;
    const shape = typeof text === 'string' ? shapeOf(text) : undefined;
    return shape === undefined ? [] : [[one, shape] as const];
  });
  return outerShape(new Map(above), folder, (key) => get(key) !== undefined);
}

/** Returns a folder's keys in order, excluding schemas and programs' state records. */
export function settingsIn(cache: LiveCache, folder: string): KeyValue[] {
  return settingsAmong(cache.entries(), folder);
}

export function settingsAmong(entries: Iterable<KeyValue>, folder: string): KeyValue[] {
  const all = [...entries];
  const keys = all.map(({ wireKey }) => wireKey);
  return settingKeysOf(keys, folder)
    .filter(({ at, isReserved, isRecord }) => !isReserved && !isRecord(all[at]?.wireValue))
    .map(({ at }) => all[at] as KeyValue);
}
