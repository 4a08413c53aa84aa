/** etcd can't skip queue entries in a range delete, so a gateway rejects a range that has one. */
import { type ByteString, RequestError } from '@lockstep/client/internal/protocol';
import { isKeptEntry } from '../core/messages/kept-entries.ts';
import { rangeMessage } from '../core/messages/requests.ts';
import { noLease } from '../core/model.ts';
import type { Compare, KeyRange, Store, TxnOperation } from '../store.ts';
import { isDenied } from './errors.ts';

type Reader = Pick<Store, 'run'>;

/** Large, because etcd walks the rest of a range for each page. */
const pageKeys = 50_000;

/** Returns true if any branch of the operation has a range delete that must keep queue entries. */
export function mustKeepEntries({ type, request }: TxnOperation): boolean {
  if (type === 'txn') return [...request.success, ...request.failure].some(mustKeepEntries);
  return type === 'deleteRange' && request.keepsEntries;
}

/**
 * Returns the error for an operation that would delete a queue entry. Misses an entry that is
 * created afterward, or that the user may not read.
 */
export async function queueEntryRefusal(
  store: Reader,
  operation: TxnOperation,
): Promise<RequestError | undefined> {
  const entry = await entryDeletedBy(store, [operation]);
  if (entry === undefined) return undefined;
  return new RequestError(
    'unsupported',
    `nothing was deleted: the range contains ${JSON.stringify(entry)}, the queue entry of a ` +
      'lock, election or job, which etcd cannot skip. Delete the other keys by name, or free it first with "lockstep unlock NAME"',
  );
}

async function entryDeletedBy(
  store: Reader,
  operations: readonly TxnOperation[],
): Promise<ByteString | undefined> {
  const searches = operations.filter(mustKeepEntries).map(async ({ type, request }) => {
    if (type !== 'txn') return entryIn(store, request as KeyRange).catch(ignoreDenied);
    const [ifTrue, ifFalse] = await Promise.all(
      [request.success, request.failure].map((branch) => entryDeletedBy(store, branch)),
    );
    if (ifTrue === undefined && ifFalse === undefined) return undefined;
    return (await holds(store, request.compares)) ? ifTrue : ifFalse;
  });
  return (await Promise.all(searches)).find((entry) => entry !== undefined);
}

async function entryIn(store: Reader, range: KeyRange): Promise<ByteString | undefined> {
  const { key: start, rangeEnd } = range;
  // Most ranges have no leased key, which etcd can tell without sending the keys.
  const unleased = { target: 'lease', operator: '=', operand: noLease } as const;
  if (await holds(store, [{ key: start, rangeEnd, ...unleased }])) return undefined;
  for (let key = start; ;) {
    const page = rangeMessage.of({ key, rangeEnd, keysOnly: true, limit: pageKeys });
    const { kvs, more } = await store.run('kv.range', page);
    const entry = kvs.find(isKeptEntry);
    if (entry !== undefined || !more) return entry?.key;
    key = `${kvs.at(-1)?.key}\0` as ByteString;
  }
}

async function holds(store: Reader, compares: readonly Compare[]): Promise<boolean> {
  return (await store.run('kv.txn', { compares, success: [], failure: [] })).succeeded;
}

function ignoreDenied(error: unknown): undefined {
  if (!isDenied(error)) throw error;
}
