import { isQueueKeyOf, noLease, prefixEnd, RequestError } from '@lockstep/client/internal/protocol';
import type { CallerStore } from '../../../service/service.ts';
import type { ScanReply, ScanRequest, Stamped } from '../../../store.ts';
import type { readOptions } from '../requests.ts';

/**
 * Limits for one response: high enough to return a queue of thousands of small entries in one call.
 */
const queueBytesMax = 1024 * 1024;
const queueEntriesMax = 10_000;

/**
 * Protocol [W-61]: scans a prefix and returns only its queue entries, which saves the client a call
 * for each chunk of unrelated keys.
 */
export async function scanQueue(
  store: CallerStore,
  request: ScanRequest,
  options: ReturnType<typeof readOptions>,
): Promise<Stamped<ScanReply>> {
  const { key: prefix, rangeEnd } = request;
  if (rangeEnd !== prefixEnd(prefix)) {
    throw new RequestError('invalid_params', 'params.queueOnly requires params.prefix');
  }
  const kvs: ScanReply['kvs'][number][] = [];
  const entriesMax = Math.min(request.limit || queueEntriesMax, queueEntriesMax);
  let bytes = 0;
  let next = { ...request, limit: queueEntriesMax, bytesMax: queueBytesMax };
  for (;;) {
    const chunk = await store.run('kv.scan', next, options);
    for (const kv of chunk.kvs) {
      const last = kv.key.slice(prefix.length);
      if (kv.lease === noLease || last.includes('/') || !isQueueKeyOf(kv.lease, last)) continue;
      const size = kv.key.length + kv.value.length;
      const isFull = kvs.length >= entriesMax || (bytes > 0 && bytes + size > queueBytesMax);
      if (isFull) return { ...chunk, kvs, more: true };
      kvs.push(kv);
      bytes += size;
    }
    const after = chunk.kvs.at(-1)?.key;
    if (!chunk.more || after === undefined) return { ...chunk, kvs, more: false };
    next = { ...next, after, revision: chunk.revision };
  }
}
