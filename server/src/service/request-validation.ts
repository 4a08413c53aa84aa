/**
 * Validates requests before they are proposed, in the same order as etcd
 * (server/etcdserver/api/v3rpc).
 */

import { limits, noLease, RequestError } from '@lockstep/client/internal/protocol';
import { rangeMessage } from '../core/messages/requests.ts';
import type {
  CompactRequest,
  KeyRange,
  LeaseGrantRequest,
  PutRequest,
  RangeRequest,
  TxnOperation,
  TxnRequest,
} from '../store.ts';
import { checkDuplicateKeys } from './duplicate-keys.ts';

/** The limits of a put or a transaction, as etcd's `--max-request-bytes` and `--max-txn-ops`. */
export interface RequestLimits {
  readonly bytesMax: number;
  readonly operationsMax: number;
}

export const defaultLimits: RequestLimits = {
  bytesMax: limits.requestBytesMax,
  operationsMax: limits.txnOperationsMax,
};

/** The highest `--max-request-bytes` of a member. */
const configurableBytesMax = 10 * 1024 * 1024;

/** Returns the JSON message size needed for the largest request. */
export function frameBytesFor({ bytesMax }: RequestLimits): number {
  return Math.max(limits.frameBytesMax, 2 * Math.min(bytesMax, configurableBytesMax));
}

/**
 * The highest revision that a compaction may advance to: well above any real one, and exact as a
 * JSON number.
 */
const revisionMax = 2 ** 52;

/** The maximum length of a DNS name. */
const hostLengthMax = 253;

/**
 * A placeholder for an empty transaction operation. As in etcd, it is rejected only after the
 * preceding operations have been validated.
 */
export const missingRequest: RangeRequest = rangeMessage.of({});

/**
 * @param path position of the request in a transaction, such as `success[0].range.`.
 * @throws RequestError `empty_key`.
 */
export function checkRange({ key }: KeyRange, path = ''): void {
  if (key.length === 0) throw emptyKey(path, '; to select every key, use "prefix": ""');
}

/** @throws RequestError `empty_key`, `value_provided`, `lease_provided`. */
function checkPut({ key, value, lease, ignoreValue, ignoreLease }: PutRequest, path = ''): void {
  if (key.length === 0) throw emptyKey(path);
  if (ignoreValue && value.length > 0) {
    throw new RequestError(
      'value_provided',
      `etcdserver: value is provided; ignoreValue keeps the current value, so omit ${path}value`,
    );
  }
  if (ignoreLease && lease !== noLease) {
    throw new RequestError(
      'lease_provided',
      `etcdserver: lease is provided; ignoreLease keeps the current lease, so omit ${path}lease`,
    );
  }
}

/** Checks a put outside a transaction. @throws RequestError including `request_too_large`. */
export function checkStandalonePut(put: PutRequest, { bytesMax } = defaultLimits): void {
  checkPut(put);
  checkSize(put.key.length + put.value.length, bytesMax, 'key and value');
}

function emptyKey(path: string, hint = ''): RequestError {
  return new RequestError(
    'empty_key',
    `etcdserver: key is not provided; ${path}key must not be empty${hint}`,
  );
}

/** @throws RequestError `lease_ttl_too_large`. */
export function checkLeaseGrant({ ttl }: LeaseGrantRequest): void {
  if (ttl <= limits.leaseTtlMax) return;
  throw new RequestError(
    'lease_ttl_too_large',
    `etcdserver: too large lease TTL; got ${ttl} s, but the maximum is ${limits.leaseTtlMax} s`,
  );
}

/** @throws RequestError `invalid_params`. */
export function checkCompaction({ revision, advance }: CompactRequest): void {
  if (advance !== true || revision <= revisionMax) return;
  throw new RequestError(
    'invalid_params',
    `the revision cannot be advanced beyond 2^52; got ${revision}`,
  );
}

/**
 * Validates the host:port at which the other members connect to a member. @throws RequestError
 * `invalid_peer_address`.
 */
export function checkPeerAddress({ peerAddress: address }: { readonly peerAddress: string }): void {
  const [, host, port] = /^(\[[0-9A-Fa-f:.]+\]|[^\s:/,=[\]]+):(\d{1,5})$/.exec(address) ?? [];
  const isWildcard = host === '0.0.0.0' || host === '[::]';
  const isPort = Number(port) > 0 && Number(port) <= 65_535;
  if (host !== undefined && host.length <= hostLengthMax && !isWildcard && isPort) return;
  throw new RequestError(
    'invalid_peer_address',
    `etcdserver: given member URLs are invalid; ${JSON.stringify(address.slice(0, 300))} ` +
      'is not a peer address (host:port) that other members can reach, such as 10.0.0.4:2380',
  );
}

/** @throws RequestError `request_too_large`. */
function checkSize(bytes: number, bytesMax: number, what: string): void {
  if (bytes <= bytesMax) return;
  throw new RequestError(
    'request_too_large',
    `etcdserver: request is too large; the ${what} total ${bytes} bytes, but the limit is ${bytesMax}`,
  );
}

/**
 * @throws RequestError `too_many_operations`, `duplicate_key`, `request_too_large`, and the errors
 * of its operations.
 */
export function checkTxn(request: TxnRequest, allowed = defaultLimits): void {
  if (request.isLarge) return checkLargeTxn(request, allowed);
  const { operationsMax, bytesMax } = allowed;
  checkLevel(request, { operationsMax, left: operationsMax, depth: 0 }, '');
  checkOperationCount(countOperations(request), allowed);
  checkDuplicateKeys(request);
  checkSize(txnBytes(request), bytesMax, 'keys and values');
}

/**
 * @param all the comparisons and operations of a transaction, with those of nested ones.
 * @throws RequestError `too_many_operations`.
 */
export function checkOperationCount(all: number, { operationsMax }: RequestLimits): void {
  const allMax = Math.max(limits.txnAllOperationsMax, 3 * operationsMax);
  if (all <= allMax) return;
  throw new RequestError(
    'too_many_operations',
    `etcdserver: too many operations in txn request; it has ${all} including nested transactions, but the maximum is ${allMax}`,
  );
}

/**
 * Validates a large transaction. Only single-key puts and deletes are allowed, so that each write
 * takes bounded time.
 */
function checkLargeTxn(request: TxnRequest, allowed: RequestLimits): void {
  const budget = { operationsMax: allowed.operationsMax, left: allowed.operationsMax, depth: 0 };
  const { success, failure } = request;
  checkLevel({ ...request, success: [] }, budget, '');
  if (success.length > limits.largeTxnWritesMax) {
    throw new RequestError(
      'too_many_operations',
      `a large transaction is limited to ${limits.largeTxnWritesMax} writes; got ${success.length}`,
    );
  }
  const isPlain = (operation: TxnOperation): boolean =>
    operation.type === 'put'
      ? !operation.request.prevKv
      : operation.type === 'deleteRange' &&
        operation.request.rangeEnd === '' &&
        !operation.request.prevKv;
  if (failure.length > 0 || !success.every(isPlain)) {
    throw new RequestError(
      'invalid_params',
      'a large transaction may contain only single-key puts and deletes, all in the success branch and without prevKv',
    );
  }
  success.forEach((operation, at) => {
    checkOperation(operation, budget, `success[${at}]`);
    if (operation.type === 'put') checkStandalonePut(operation.request, allowed);
  });
  checkDuplicateKeys(request);
  checkSize(txnBytes(request), Math.max(limits.frameBytesMax, allowed.bytesMax), 'keys and values');
}

interface TxnBudget {
  readonly operationsMax: number;
  /** Operations still allowed. Each nesting level subtracts its longest list, as in etcd. */
  readonly left: number;
  readonly depth: number;
}

function checkLevel(
  { compares, success, failure }: TxnRequest,
  budget: TxnBudget,
  path: string,
): void {
  const operations = Math.max(compares.length, success.length, failure.length);
  // Nesting depth has a fixed limit, regardless of `--max-txn-ops`, because the log can't encode a
  // deeper transaction.
  if (operations > budget.left || budget.depth > limits.txnOperationsMax) {
    throw new RequestError(
      'too_many_operations',
      `etcdserver: too many operations in txn request; the maximum is ${budget.operationsMax}, ` +
        'counting the longest of the compare, success and failure lists at each nesting level',
    );
  }
  const left = { ...budget, left: budget.left - operations, depth: budget.depth + 1 };
  compares.forEach(({ key }, at) => {
    if (key.length === 0) throw emptyKey(`${path}compare[${at}].`);
  });
  success.forEach((operation, at) => {
    checkOperation(operation, left, `${path}success[${at}]`);
  });
  failure.forEach((operation, at) => {
    checkOperation(operation, left, `${path}failure[${at}]`);
  });
}

function checkOperation(operation: TxnOperation, budget: TxnBudget, path: string): void {
  switch (operation.type) {
    case 'put':
      return checkPut(operation.request, `${path}.put.`);
    case 'txn':
      return checkLevel(operation.request, budget, `${path}.txn.`);
    default:
      if (operation.request === missingRequest) throw new RequestError('key_not_found');
      return checkRange(operation.request, `${path}.${operation.type}.`);
  }
}

function countOperations(request: TxnRequest): number {
  let count = request.compares.length;
  for (const operation of operationsOf(request)) {
    count += 1 + (operation.type === 'txn' ? countOperations(operation.request) : 0);
  }
  return count;
}

function operationsOf(request: TxnRequest): readonly TxnOperation[] {
  return [...request.success, ...request.failure];
}

function txnBytes(request: TxnRequest): number {
  let bytes = 0;
  for (const compare of request.compares) {
    bytes += compare.key.length + compare.rangeEnd.length;
    if (compare.target === 'value') bytes += compare.operand.length;
  }
  for (const operation of operationsOf(request)) {
    if (operation.type === 'txn') bytes += txnBytes(operation.request);
    else if (operation.type === 'put') {
      bytes += operation.request.key.length + operation.request.value.length;
    } else bytes += operation.request.key.length + operation.request.rangeEnd.length;
  }
  return bytes;
}
