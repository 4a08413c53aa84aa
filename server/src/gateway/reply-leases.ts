/** Adds the leases that etcd may have omitted to every keys-only range in a reply. */
import { type KeysOnlyRead, type RunTxn, withLeases } from '../etcd/client/keys-only-leases.ts';
import type { RangeReply, RangeRequest, TxnOperation, TxnReply } from '../store.ts';

/** Lets most requests skip {@link completeLeases}, which copies a transaction's reply. */
export function mayLackLeases({ type, request }: TxnOperation): boolean {
  if (type === 'range') return isAnsweredFromIndex(request);
  return (
    type === 'txn' && (request.success.some(mayLackLeases) || request.failure.some(mayLackLeases))
  );
}

function isAnsweredFromIndex({ keysOnly, sortTarget }: RangeRequest): boolean {
  return keysOnly && sortTarget !== 'value';
}

function isContiguous(request: RangeRequest, { kvs, count }: RangeReply): boolean {
  const { minModRevision, maxModRevision, minCreateRevision, maxCreateRevision } = request;
  const isFiltered = minModRevision + maxModRevision + minCreateRevision + maxCreateRevision > 0;
  return kvs.length === count || (request.sortTarget === 'key' && !isFiltered);
}

/** @param read has the store's revision after the operation. */
export async function completeLeases<Reply extends object>(
  operation: TxnOperation,
  reply: Reply,
  read: Omit<KeysOnlyRead, 'isContiguous'>,
  run: RunTxn,
): Promise<Reply> {
  const { type, request } = operation;
  if (type === 'range' && isAnsweredFromIndex(request)) {
    const range = reply as RangeReply;
    const own = {
      revision: request.revision || read.revision,
      isContiguous: isContiguous(request, range),
      serializable: read.serializable,
    };
    return { ...reply, kvs: await withLeases(range.kvs, own, run) };
  }
  if (type !== 'txn') return reply;
  const { succeeded, results } = reply as TxnReply;
  const branch = succeeded ? request.success : request.failure;
  const completed = results.map(async (result, at) => ({
    ...result,
    reply: await completeLeases(branch[at] as TxnOperation, result.reply, read, run),
  }));
  return { ...reply, results: await Promise.all(completed) };
}
