import { type Client, compare, type GetOutcome, type Operation, op } from '@lockstep/client';
import { limits } from '@lockstep/client/protocol';
import { printable } from '../printable.ts';
import type { Change, Target } from './difference.ts';
import { listed } from './listed.ts';

/** The largest value of a key that fits in a transaction with its guard. */
export function valueBytesMax(key: Uint8Array): number {
  return limits.requestBytesMax - keyBytes(key);
}

/** The key is sent three times: in the condition, in the write, and in the read after a conflict. */
function keyBytes(key: Uint8Array): number {
  return 3 * key.length;
}

/**
 * Divides changes into as few transactions as their order and the limits allow. Deletes come last, so that a renamed key
 * always exists.
 */
export function transactionsOf(changes: readonly Change[]): (readonly Change[])[] {
  const isDelete = ({ type }: Change): boolean => type === 'delete';
  const inOrder = [...changes.filter((one) => !isDelete(one)), ...changes.filter(isDelete)];
  const transactions: Change[][] = [];
  let last: Change[] = [];
  let bytes = 0;
  for (const change of inOrder) {
    const more = keyBytes(change.key) + change.bytes;
    const isFull = last.length === limits.txnOperationsMax || bytes + more > limits.requestBytesMax;
    if (transactions.length === 0 || isFull) {
      last = [];
      bytes = 0;
      transactions.push(last);
    }
    last.push(change);
    bytes += more;
  }
  return transactions;
}

/**
 * Writes changes in one transaction, if no key was modified since it was compared.
 * @returns the revision of the transaction.
 * @throws Error if a key or a new value differs from what was compared; then nothing is written.
 */
export async function writeGuarded(
  client: Client,
  changes: readonly Change[],
  target: Target,
): Promise<number> {
  const values = await readAgain(changes, target);
  const reply = await client.txn({
    compare: changes.map(({ key, modRevision }) => compare.modRevision(key, '=', modRevision)),
    success: changes.map((change, at) => writeOf(change, values[at])),
    failure: changes.map(({ key }) => op.get(key, { keysOnly: true })),
  });
  if (reply.succeeded) return reply.results[0]?.revision ?? reply.header.revision;
  const current: readonly GetOutcome[] = reply.results;
  const modified = changes.flatMap(({ key, modRevision }, at) => {
    const found = current[at]?.kv?.modRevision;
    if ((found ?? 0) === modRevision) return [];
    const how = found === undefined ? 'deleted' : `written at revision ${found}`;
    return [`${printable(key)} was ${how}`];
  });
  throw new Error(
    `the store has changed since the difference was shown:\n  ${listed(modified, '\n  ')}`,
  );
}

function writeOf(
  { type, key, hasLease }: Change,
  value: Uint8Array | undefined,
): Operation<{ readonly revision: number }> {
  if (type === 'delete' || value === undefined) return op.delete(key);
  return op.put(key, value, { ignoreLease: hasLease });
}

/** @throws Error if a value is not the one that was compared. */
async function readAgain(
  changes: readonly Change[],
  target: Target,
): Promise<(Uint8Array | undefined)[]> {
  const puts = changes.filter(({ type }) => type !== 'delete');
  const values = await target.values(puts.map(({ key }) => key));
  const modified = puts.filter((_, at) => values[at] === undefined);
  if (modified.length > 0) {
    const keys = modified.map(({ key }) => printable(key));
    throw new Error(
      `the new value has changed since the difference was shown: ${listed(keys, ', ')}`,
    );
  }
  let at = 0;
  return changes.map(({ type }) => (type === 'delete' ? undefined : values[at++]));
}
