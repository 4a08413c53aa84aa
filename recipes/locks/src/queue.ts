import {
  type CallOptions,
  type Client,
  type Compare,
  compare,
  type KeyValue,
  WatchCompactedError,
  type WatchEvent,
  type WatchRequest,
} from '@lockstep/client';

/** Returns keys by create revision, oldest first. */
export async function readQueue(
  client: Client,
  prefix: string,
  call: CallOptions = {},
): Promise<readonly KeyValue[]> {
  const { kvs } = await client.range(
    { prefix },
    { sortTarget: 'create', sortOrder: 'ascend', ...call },
  );
  return kvs;
}

/** Returns the condition that no key with this prefix was created since `seen` was read. Deletions are ignored. */
export function noNewKeys(prefix: string, seen: readonly KeyValue[]): Compare {
  const newest = Math.max(0, ...seen.map(({ createRevision }) => createRevision));
  return compare.createRevision({ prefix }, '<', newest + 1);
}

/**
 * Watches until `find` returns a value for the events of a revision.
 * @returns this value; undefined if the watch was compacted, and the keys have to be read again.
 */
export async function firstFound<Found>(
  client: Client,
  request: WatchRequest,
  find: (events: readonly WatchEvent[]) => Found | undefined,
): Promise<Found | undefined> {
  const watch = client.watch(request);
  const items = watch.items();
  try {
    // Leaving a `for await` would close the watch before the caller has its lock.
    for (let next = await items.next(); next.done !== true; next = await items.next()) {
      const found = next.value.type === 'events' ? find(next.value.events) : undefined;
      if (found !== undefined) return found;
    }
  } catch (error) {
    if (!(error instanceof WatchCompactedError)) throw error;
  } finally {
    client.clock.after(0, () => watch.close());
  }
  return undefined;
}
