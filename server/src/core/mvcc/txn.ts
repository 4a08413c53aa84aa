import type { Steps } from '../base/pausable-work.ts';
import { keyValueMessage, requiresExistingKey } from '../messages/requests.ts';
import {
  type Compare,
  emptyBytes,
  type KeyValue,
  noLease,
  type PutReply,
  type PutRequest,
  type RangeRequest,
  type TxnOperation,
  type TxnOperationReply,
  type TxnReply,
  type TxnRequest,
} from '../model.ts';
import {
  type MvccStore,
  type ReadableRevisions,
  type RevisionRefusal,
  revisionRefusal,
} from './store.ts';
import type { StoreTxn } from './store-txn.ts';

export type RequestRefusal =
  'key_not_found' | 'lease_not_found' | 'too_many_operations' | RevisionRefusal;

/**
 * The most keys that a write transaction's conditions and ranges may read in total. That takes one
 * to two seconds, during which other writes wait.
 */
export const txnKeysReadMax = 10_000_000;

/** The branch that a transaction takes, decided before any write (etcd). */
interface Path {
  readonly succeeded: boolean;
  /** The paths of the nested transactions in the branch, in order. */
  readonly nested: readonly Path[];
}

export type TxnOutcome = { readonly reply: TxnReply } | { readonly refused: RequestRefusal };

/**
 * Selects all branches, checks all operations in them, then writes. A refused transaction therefore
 * has no effect.
 */
export function* runTxn(
  store: MvccStore,
  txn: StoreTxn,
  request: TxnRequest,
  keysReadMax: number,
): Steps<TxnOutcome> {
  // Capture the readable revisions now, because the store may be compacted while a read-only
  // transaction is paused.
  const readable = { revision: txn.revision, compactRevision: store.compactRevision };
  try {
    const limit = new KeyLimit(keysReadMax);
    const path = yield* pathOf(txn, request, limit);
    const refused =
      firstRefusal(request, path, (operation) => putRefusal(store, operation)) ??
      firstRefusal(request, path, (operation) => rangeRefusal(operation, readable));
    if (refused !== undefined) return { refused };
    const ranges = rangesOf(request, path);
    // An upper bound on the keys per range. There is none for past revisions, which may have had
    // more keys.
    const keysMax = ranges.every(({ revision }) => revision === 0) ? store.keys : Infinity;
    // The keys are counted only if the ranges could exceed the limit together.
    if (ranges.length * keysMax > limit.left) {
      for (const range of ranges) yield* countKeys(txn, range, limit);
    }
    return { reply: yield* execute(store, txn, request, path) };
  } catch (error) {
    if (error instanceof KeyLimitError) return { refused: 'too_many_operations' };
    throw error;
  }
}

export function runPut(store: MvccStore, txn: StoreTxn, request: PutRequest): PutReply {
  const { key, prevKv, ignoreValue, ignoreLease } = request;
  const stored = requiresExistingKey(request) ? store.get(key) : undefined;
  const previous = txn.put({
    key,
    value: ignoreValue ? (stored?.value ?? emptyBytes) : request.value,
    lease: ignoreLease ? (stored?.lease ?? noLease) : request.lease,
  });
  return { prevKv: prevKv ? previous : undefined };
}

/** etcd checks the lease first for a single put, and the key first in a transaction. */
export function singlePutRefusal(store: MvccStore, put: PutRequest): RequestRefusal | undefined {
  return leaseRefusal(store, put) ?? keyRefusal(store, put);
}

function leaseRefusal(store: MvccStore, { lease }: PutRequest): RequestRefusal | undefined {
  return lease === noLease || store.hasLease(lease) ? undefined : 'lease_not_found';
}

function keyRefusal(store: MvccStore, put: PutRequest): RequestRefusal | undefined {
  if (!requiresExistingKey(put)) return undefined;
  return store.get(put.key) === undefined ? 'key_not_found' : undefined;
}

function putRefusal(store: MvccStore, operation: TxnOperation): RequestRefusal | undefined {
  if (operation.type !== 'put') return undefined;
  return keyRefusal(store, operation.request) ?? leaseRefusal(store, operation.request);
}

function rangeRefusal(
  operation: TxnOperation,
  readable: ReadableRevisions,
): RequestRefusal | undefined {
  if (operation.type !== 'range') return undefined;
  return revisionRefusal(operation.request.revision, readable);
}

/** Returns the multi-key range requests in the chosen branches. */
function rangesOf(request: TxnRequest, path: Path): RangeRequest[] {
  let child = 0;
  return branchOf(request, path).flatMap((operation) => {
    if (operation.type === 'txn') return rangesOf(operation.request, path.nested[child++] as Path);
    const isRange = operation.type === 'range' && operation.request.rangeEnd !== emptyBytes;
    return isRange ? [operation.request] : [];
  });
}

function* countKeys(txn: StoreTxn, range: RangeRequest, limit: KeyLimit): Steps<void> {
  const count = (): boolean => {
    limit.count();
    return false;
  };
  yield* txn.visit(range, count, range.revision || txn.revision);
}

function branchOf(request: TxnRequest, path: Path): readonly TxnOperation[] {
  return path.succeeded ? request.success : request.failure;
}

function firstRefusal(
  request: TxnRequest,
  path: Path,
  check: (operation: TxnOperation) => RequestRefusal | undefined,
): RequestRefusal | undefined {
  let child = 0;
  for (const operation of branchOf(request, path)) {
    const refused =
      operation.type === 'txn'
        ? firstRefusal(operation.request, path.nested[child++] as Path, check)
        : check(operation);
    if (refused !== undefined) return refused;
  }
  return undefined;
}

function* pathOf(txn: StoreTxn, request: TxnRequest, limit: KeyLimit): Steps<Path> {
  let succeeded = true;
  for (const compare of request.compares) {
    succeeded = yield* conditionHolds(txn, compare, limit);
    if (!succeeded) break;
  }
  const nested: Path[] = [];
  for (const operation of succeeded ? request.success : request.failure) {
    if (operation.type === 'txn') nested.push(yield* pathOf(txn, operation.request, limit));
  }
  return { succeeded, nested };
}

/**
 * Returns true if the condition holds for every key of the range. An empty range is treated as a
 * key that does not exist.
 */
function* conditionHolds(txn: StoreTxn, compare: Compare, limit: KeyLimit): Steps<boolean> {
  let found = false;
  let failed = false;
  yield* txn.visit(compare, (kv) => {
    limit.count();
    found = true;
    failed = !holdsFor(compare, kv);
    return failed;
  });
  return found ? !failed : holdsForMissingKey(compare);
}

/** A missing key has no value, so a comparison of the value always fails (etcd). */
function holdsForMissingKey(compare: Compare): boolean {
  return compare.target !== 'value' && holdsFor(compare, missingKey);
}

const missingKey = keyValueMessage.empty;

function holdsFor(compare: Compare, kv: KeyValue): boolean {
  switch (compare.target) {
    case 'version':
      return applyOperator(compare.operator, kv.version, compare.operand);
    case 'create':
      return applyOperator(compare.operator, kv.createRevision, compare.operand);
    case 'mod':
      return applyOperator(compare.operator, kv.modRevision, compare.operand);
    case 'value':
      return applyOperator(compare.operator, kv.value, compare.operand);
    case 'lease':
      return applyOperator(compare.operator, BigInt(kv.lease), BigInt(compare.operand));
  }
}

function applyOperator<Operand extends number | string | bigint>(
  operator: Compare['operator'],
  stored: Operand,
  operand: Operand,
): boolean {
  if (operator === '=') return stored === operand;
  if (operator === '!=') return stored !== operand;
  return operator === '<' ? stored < operand : stored > operand;
}

function* execute(
  store: MvccStore,
  txn: StoreTxn,
  request: TxnRequest,
  path: Path,
): Steps<TxnReply> {
  const results: TxnOperationReply[] = [];
  let child = 0;
  for (const operation of branchOf(request, path)) {
    switch (operation.type) {
      case 'range': {
        const reply = yield* txn.range(operation.request);
        results.push({ type: 'range', reply, revision: txn.revision });
        break;
      }
      case 'put': {
        const reply = runPut(store, txn, operation.request);
        results.push({ type: 'put', reply, revision: txn.revision });
        break;
      }
      case 'deleteRange': {
        const reply = yield* txn.deleteRange(operation.request);
        results.push({ type: 'deleteRange', reply, revision: txn.revision });
        break;
      }
      case 'txn': {
        const nested = path.nested[child++] as Path;
        const reply = yield* execute(store, txn, operation.request, nested);
        results.push({ type: 'txn', reply, revision: txn.revision });
        break;
      }
    }
  }
  return { succeeded: path.succeeded, results };
}

/** Thrown when a transaction reads too many keys. */
class KeyLimitError extends Error {
  override readonly name = 'KeyLimitError';
}

/** Limits the keys that the conditions and ranges of a transaction read. */
class KeyLimit {
  #left: number;

  constructor(keysMax: number) {
    this.#left = keysMax;
  }

  get left(): number {
    return this.#left;
  }

  /** Counts a key. @throws KeyLimitError */
  count(): void {
    if (this.#left-- <= 0) throw new KeyLimitError();
  }
}
