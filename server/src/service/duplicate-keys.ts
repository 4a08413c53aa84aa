/**
 * Rejects transactions that could write a key twice (etcd API, checkIntervals): two puts, or a put
 * and a delete that covers the key. Unlike etcd, we also check unbounded ranges (ending in "\0"),
 * where a put with ignoreValue crashes etcd's members.
 */
import { type ByteString, RequestError } from '@lockstep/client/internal/protocol';
import { type KeySpan, mergeSpans, spanAt, spanOf } from '../core/key-spans.ts';
import type { TxnOperation, TxnRequest } from '../store.ts';

/** The keys that a branch writes. */
interface Writes {
  readonly puts: ReadonlySet<ByteString>;
  /**
   * The deleted ranges, sorted for binary search, since a request may contain a hundred thousand.
   */
  readonly deletes: readonly KeySpan[];
}

/** @throws RequestError `duplicate_key`, with the key in the message. */
export function checkDuplicateKeys(request: TxnRequest): void {
  writesOf(request.success);
  writesOf(request.failure);
}

function writesOf(branch: readonly TxnOperation[]): Writes {
  const puts = new Set<ByteString>();
  let deletes = mergeSpans(
    branch.flatMap(({ type, request }) => (type === 'deleteRange' ? [spanOf(request)] : [])),
  );
  const add = (key: ByteString): void => {
    if (puts.has(key)) throw duplicateKeyError(key, 'is put twice');
    if (spanAt(deletes, key) !== undefined) throw duplicateKeyError(key, 'is both put and deleted');
    puts.add(key);
  };
  for (const operation of branch) {
    if (operation.type !== 'txn') continue;
    const then = writesOf(operation.request.success);
    const otherwise = writesOf(operation.request.failure);
    for (const key of then.puts) add(key);
    // Only one of the two branches runs, so that both may put the same key.
    for (const key of otherwise.puts) if (!then.puts.has(key)) add(key);
    if (then.deletes.length + otherwise.deletes.length > 0) {
      deletes = mergeSpans([...deletes, ...then.deletes, ...otherwise.deletes]);
    }
  }
  for (const operation of branch) if (operation.type === 'put') add(operation.request.key);
  return { puts, deletes };
}

function duplicateKeyError(key: ByteString, how: string): RequestError {
  return new RequestError(
    'duplicate_key',
    `etcdserver: duplicate key given in txn request; ${JSON.stringify(key.slice(0, 100))} ` +
      `${how}, but a transaction may write each key only once per execution path`,
  );
}
