import { emptyBytes, limits } from '@lockstep/client/internal/protocol';
import type { KeyRange, KeyValue, Stamp } from '../store.ts';
import type { CallerStore } from './service.ts';

/**
 * Passes all keys of a range to `take`, and returns a stamp with the revision that was read.
 * @param revision 0 for the current revision.
 */
export async function scanAll(
  store: CallerStore,
  { key, rangeEnd }: KeyRange,
  revision: number,
  take: (kv: KeyValue) => void,
): Promise<Stamp> {
  const bytesMax = limits.requestBytesMax;
  let request = { key, rangeEnd, revision, after: emptyBytes, limit: 0, bytesMax, keysOnly: false };
  for (;;) {
    const chunk = await store.run('kv.scan', request);
    for (const kv of chunk.kvs) take(kv);
    const after = chunk.kvs.at(-1)?.key;
    if (!chunk.more || after === undefined)
      return { revision: chunk.revision, term: chunk.stamp.term };
    request = { ...request, after, revision: chunk.revision };
  }
}
