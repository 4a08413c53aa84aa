/**
 * The standard way to track keys: load them, watch them, and reload after a compaction, restore or
 * error.
 */

import { pause } from '../base/clock.ts';
import type { Client } from '../core/client.ts';
import { ClosedError, CompactedError } from '../errors/errors.ts';
import type { Selector } from '../kv/key-value.ts';
import type { Watch, WatchEvent } from '../watch/watch.ts';

/** The changes that bring a set of keys from one revision to a later one. */
export interface KeyChanges {
  readonly revision: number;
  /** Empty if only the revision has advanced. */
  readonly events: readonly WatchEvent[];
  /** True if the keys were loaded from scratch, which invalidates earlier keys and revisions. */
  readonly isFirst: boolean;
}

/**
 * Returns the ranges to follow, and is called before each load. It also returns a revision if it
 * loaded the keys itself, for example to read only as many as fit.
 */
export type KeySource = () => Promise<{
  readonly ranges: readonly Selector[];
  readonly revision?: number | undefined;
}>;

export interface FollowOptions {
  readonly signal: AbortSignal;
  readonly keysOnly?: boolean | undefined;
  /**
   * Called on errors such as a missing permission. Returns the delay in milliseconds before
   * reloading, or throws.
   */
  readonly retryAfter?: ((error: unknown) => number) | undefined;
}

/**
 * Yields the keys, then their changes. Never yields a partial revision or a partial load.
 * @throws the signal's reason; ClosedError; without `retryAfter`, any read or watch error.
 */
export async function* follow(
  client: Client,
  source: readonly Selector[] | KeySource,
  { signal, keysOnly = false, retryAfter }: FollowOptions,
): AsyncGenerator<KeyChanges, never, undefined> {
  // Without progress notifications, unrelated writes and a compaction could force a reload.
  const options = { keysOnly, progressNotify: true, signal };
  for (;;) {
    try {
      const { ranges, revision } =
        typeof source === 'function' ? await source() : { ranges: source, revision: undefined };
      if (revision === undefined) {
        yield* wholeRevisions(
          client.watch({ ranges, initial: true, onCompaction: 'relist', ...options }),
        );
      } else {
        yield { revision, events: [], isFirst: true };
        const watch = client.watch({ ranges, startRevision: revision + 1, ...options });
        for await (const batch of watch.batches()) yield { ...batch, isFirst: false };
      }
      throw new ClosedError();
    } catch (error) {
      signal.throwIfAborted();
      if (error instanceof CompactedError) continue;
      if (error instanceof ClosedError || retryAfter === undefined) throw error;
      await pause(client.clock, retryAfter(error), signal);
      signal.throwIfAborted();
    }
  }
}

/**
 * Yields a watch's changes, merging the batches of each full listing into one. The watch must use
 * the `initial` and `relist` options.
 */
export async function* wholeRevisions(watch: Watch): AsyncGenerator<KeyChanges, void, undefined> {
  const listed: WatchEvent[] = [];
  for await (const item of watch.items()) {
    const { type, revision } = item;
    if (type !== 'events') {
      const isFirst = type === 'synced' || (type === 'relisted' && item.reset !== undefined);
      yield { revision, events: listed.splice(0), isFirst };
    } else if (item.isListed) listed.push(...item.events);
    else yield { revision, events: item.events, isFirst: false };
  }
}
