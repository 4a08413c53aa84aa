/** Splits changes into transactions that fit the store's limits. */

import {
  type Client,
  compare,
  DeniedError,
  LockstepError,
  type Operation,
  op,
} from '@lockstep/client';
import { limitsOf } from '@lockstep/client/internal';
import { bytesFromArray, limits, schemaKeyStart } from '@lockstep/client/internal/protocol';
import { TypeMetadataSteps } from '../entries/type-metadata-steps.ts';
import { printable } from '../printable.ts';
import {
  type Change,
  type Difference,
  isMetadataChange,
  type Plan,
  type RequestLimits,
} from './diff.ts';

/**
 * The maximum encoded size of a `large` transaction's writes. The rest of the frame is for its
 * conditions, which can grow sixfold when encoded.
 */
const largeBytesMax = limits.frameBytesMax - 256 * 1024;

/**
 * Returns the byte budget for one batch, leaving space in the request for conditions on other keys.
 */
export function batchBytesMax({ requestBytesMax }: RequestLimits): number {
  return requestBytesMax - Math.min(64 * 1024, requestBytesMax / 8);
}

/** Returns the size of the largest value of a key that fits in a transaction with its guard. */
export function valueBytesMax(key: Uint8Array, { requestBytesMax }: RequestLimits): number {
  return requestBytesMax - sizeOf([{ key, bytes: 0 }]);
}

/**
 * Estimates a transaction's size in bytes. Each key counts three times: for its condition, its
 * write, and the range condition on its folder.
 */
export function sizeOf(changes: readonly Pick<Change, 'key' | 'bytes'>[]): number {
  return changes.reduce((sum, { key, bytes }) => sum + 3 * key.length + bytes, 0);
}

export function isLarge(changes: readonly Change[], capacity: RequestLimits): boolean {
  return changes.length > capacity.txnOperationsMax || sizeOf(changes) > capacity.requestBytesMax;
}

/**
 * Splits changes into as few transactions as the store's limits allow.
 * @throws Error if a value is too large.
 */
export async function transactionsFor(
  client: Client,
  changes: readonly Change[],
  metadataDiffs: readonly Difference[],
): Promise<Pick<Plan, 'transactions' | 'capacity'>> {
  const capacity = await limitsOf(client);
  for (const change of changes) refuseTooLarge(change, capacity);
  const ranked = changes
    .map((change) => ({ change, rank: writeOrderOf(change) }))
    .sort((one, other) => one.rank - other.rank)
    .map(({ change }) => change);
  const [first] = ranked;
  if (first === undefined) return { transactions: [], capacity };
  if (!isLarge(changes, capacity)) return { transactions: [ranked], capacity };
  const accepts = (request: DryRun): Promise<boolean> =>
    dryRun(client, first.key, request).then(
      () => true,
      (error: unknown) => {
        if (error instanceof DeniedError) return true;
        if (error instanceof LockstepError && unsupportedCodes.includes(error.code)) return false;
        throw error;
      },
    );
  const success = [op.delete(first.key)];
  const fitsLargeTransaction =
    changes.length <= limits.largeTxnWritesMax &&
    changes.reduce((sum, { wireBytes }) => sum + wireBytes, 0) <= largeBytesMax;
  if (fitsLargeTransaction && (await accepts({ success, large: true })))
    return { transactions: [ranked], capacity };
  return { transactions: batchesOf(ranked, capacity, metadataDiffs), capacity };
}

function refuseTooLarge({ key, bytes }: Change, capacity: RequestLimits): void {
  const most = valueBytesMax(key, capacity);
  if (bytes <= most) return;
  const advice = isMetadataChange({ key }) ? `; ${splitFileAdvice}` : '';
  throw new Error(
    `nothing was written: the value of ${printable(key)} is ${bytes} bytes, but the limit is ${most}${advice}`,
  );
}

const splitFileAdvice =
  'this key lists every name in the file, so import each section separately into its own folder';

/** The error codes that a gateway returns for a `large` transaction. */
const unsupportedCodes: readonly string[] = ['too_many_operations', 'unsupported'];

interface DryRun {
  readonly success: readonly Operation<unknown>[];
  readonly large?: true;
}

/**
 * Sends operations under a false condition. The store still checks the operation count and
 * permissions.
 */
async function dryRun(client: Client, key: Uint8Array | string, request: DryRun): Promise<void> {
  await client.txn({ compare: [compare.version(key, '<', 0)], ...request });
}

/** Returns whether the user may write these keys, without changing one. */
export async function mayWrite(client: Client, keys: readonly Uint8Array[]): Promise<boolean> {
  const most = keys.length > 1 ? (await limitsOf(client)).txnOperationsMax : 1;
  try {
    for (let at = 0; at < keys.length; at += most) {
      const some = keys.slice(at, at + most);
      await dryRun(client, some[0] ?? '', { success: some.map((key) => op.delete(key)) });
    }
    return true;
  } catch (error) {
    if (error instanceof DeniedError) return false;
    throw error;
  }
}

/**
 * Returns a change's position in the write order. Puts precede deletes so that a renamed key always
 * exists, and schemas follow values so that they never apply to a half-written folder.
 */
function writeOrderOf(change: Change): number {
  const isSchema = bytesFromArray(change.key).startsWith(schemaKeyStart);
  if (change.type === 'delete') return isSchema ? 3 : isMetadataChange(change) ? 5 : 4;
  return isSchema ? 2 : isMetadataChange(change) ? 0 : 1;
}

/**
 * Splits changes into batches, each including the type metadata for its values.
 * @throws Error if a value and its type do not fit in one batch.
 */
export function batchesOf(
  changes: readonly Change[],
  capacity: RequestLimits,
  metadataDiffs: readonly Difference[] = [],
): (readonly Change[])[] {
  if (!isLarge(changes, capacity)) return changes.length === 0 ? [] : [changes];
  const steps = new TypeMetadataSteps(changes, metadataDiffs);
  const batches: Change[][] = [];
  let batch = new Set<Change>();
  let bytes = 0;
  const close = (): void => {
    const written = steps.take([...batch]);
    const [first] = written;
    if (first !== undefined && isLarge(written, capacity))
      throw new Error(
        `nothing was written: ${printable(first.key)} and its new type do not fit in one transaction; delete that key first`,
      );
    if (first !== undefined) batches.push(written);
    [batch, bytes] = [new Set(), 0];
  };
  for (const group of steps.groups()) {
    const more = (): Change[] => group.filter((one) => !batch.has(one));
    const isFull =
      batch.size + more().length > capacity.txnOperationsMax ||
      bytes + sizeOf(more()) > batchBytesMax(capacity);
    if (isFull) close();
    bytes += sizeOf(more());
    for (const one of group) batch.add(one);
  }
  close();
  return batches;
}
