/** Watches a folder, its defaults folder, and the parent shapes that the user can read. */

import { bytesFromWire } from '@lockstep/client/protocol';
import { type CacheOwner, type LiveCache, type StartedCache, startCache } from '../cache/cache.ts';
import type { CallOptions } from '../calls/call.ts';
import type { Client } from '../core/client.ts';
import { foldersAbove, isReserved, shapeName } from '../documents/document.ts';
import { cureOfDoubt } from '../documents/layers.ts';
import { recordFilter } from '../documents/recipe-keys.ts';
import { outerShape, type Shape, shapeOf } from '../documents/shape.ts';
import { DeniedError, invalid, LockstepError } from '../errors/errors.ts';
import { type KeyValue, type Selector, wireSelector } from '../kv/key-value.ts';
import type { LockFilterOption } from '../watch/lock-filter.ts';

type WatchOptions = CallOptions &
  LockFilterOption &
  Pick<CacheOwner<KeyValue>, 'report' | 'beforeChanges'>;
type Folders = readonly [prefix: string, defaults?: string | undefined];

/** Polling is necessary because the store doesn't announce new permissions. */
const recheckMs = 5_000;

export interface FollowedFolders {
  /** Holds the folders' keys and the parent shapes that the user can read. */
  readonly cache: LiveCache;
  /** The keys of the shapes that the user may not read now. */
  readonly hidden: readonly string[];
  /**
   * Hidden shapes that the user used to be able to read. Losing a permission must not change a
   * value.
   */
  readonly formerShapes?: ReadonlyMap<string, KeyValue> | undefined;
}

/** @param options `withShapes` is false if no type matters. @throws InvalidError if the folders overlap; as {@link LiveCache.open}. */
export async function followFolders(
  client: Client,
  folders: Folders,
  options: WatchOptions & { readonly withShapes: boolean },
): Promise<FollowedFolders> {
  const followed = new FolderWatch(client, folders, options);
  await followed.opened;
  return followed;
}

/** A single watch covers values and shapes, so that a value and its type change together. */
class FolderWatch implements FollowedFolders {
  readonly formerShapes = new Map<string, KeyValue>();
  readonly #client: Client;
  readonly #folders: readonly [{ readonly prefix: string }, ...{ readonly prefix: string }[]];
  readonly #shapes: readonly string[];
  readonly #started: StartedCache<KeyValue>;
  #hidden: readonly string[] = [];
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
    this.#folders = [{ prefix }, ...others.map((other) => ({ prefix: other }))];
    this.#shapes = [...above].map((folder) => folder + shapeName);
    this.#started = startCache(client, this.#ranges, options, {
      ...options,
      shape: (kv) => kv,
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
    return this.#hidden;
  }

  get #ranges(): readonly [Selector, ...Selector[]] {
    return [...this.#folders, ...this.#shapes.filter((key) => !this.#hidden.includes(key))];
  }

  /**
   * Polls for new permissions, but only while the cache is up to date. A closed cache counts as
   * stale.
   */
  #onChange(): void {
    if (this.cache.isStale) {
      this.#cancelRecheck?.();
      this.#cancelRecheck = undefined;
      return;
    }
    for (const key of this.#shapes) if (!this.#hidden.includes(key)) this.formerShapes.delete(key);
    if (this.#folders.every(({ prefix }) => cureOfDoubt(prefix, this.#hidden) === undefined))
      return;
    this.#cancelRecheck ??= this.#client.clock.after(recheckMs, async () => {
      this.#cancelRecheck = undefined;
      await this.#checkPermissions();
      this.#onChange();
    });
  }

  /**
   * Updates the watch to cover the shapes that the user can now read. Resolves to true if retrying
   * the watch may succeed.
   */
  async #checkPermissions(): Promise<boolean> {
    const before = this.#hidden;
    try {
      const denied = await deniedAmong(this.#client, [...this.#shapes, ...this.#folders]);
      const hidden = denied.filter((key) => typeof key === 'string');
      // The folder itself is denied, and whatever grants access to it may cover the shapes too.
      if (hidden.length < denied.length) return false;
      // An earlier check may have completed in the meantime.
      if (`${hidden}` === `${this.#hidden}`) return before !== this.#hidden;
      for (const key of hidden) {
        const kv = this.cache.get(key);
        if (kv !== undefined) this.formerShapes.set(key, kv);
      }
      this.#hidden = hidden;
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
 * Returns the shape that a folder inherits from its parents. @param others fallbacks for keys
 * missing from the cache.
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
  const start = bytesFromWire(folder) ?? '';
  const isRecord = recordFilter(folder);
  return [...entries]
    .map((kv) => ({ kv, key: bytesFromWire(kv.wireKey) ?? '' }))
    .filter(({ key }) => key.startsWith(start) && !isReserved(key))
    .sort((one, other) => (one.key < other.key ? -1 : 1))
    .flatMap(({ kv }) => (isRecord(kv.wireKey, kv.wireValue) ? [] : kv));
}
