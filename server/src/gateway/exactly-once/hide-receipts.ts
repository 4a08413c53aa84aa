/**
 * Separates user keys from the receipts of exactly-once writes, which live in the same cluster. The
 * byte 0xFF never occurs in valid UTF-8 and sorts after all text.
 */
import { type ByteString, type LeaseId, RequestError } from '@lockstep/client/internal/protocol';
import type { KeyRange, PutRequest, TxnOperation, TxnRequest } from '../../store.ts';
import { isClientId } from './client-records.ts';

/**
 * All receipts start with these bytes. With etcd's authentication, each role whose users write
 * through a gateway needs them: `etcdctl role grant-permission ROLE readwrite --prefix
 * $'\xfflockstep/'`.
 */
export const receiptPrefix = '\xfflockstep/' as ByteString;

const userKeysEnd = '\xff' as ByteString;
const openEnd = '\0';

/** @throws RequestError `invalid_params`. */
export function checkUserKey(key: ByteString): void {
  if (key < userKeysEnd) return;
  throw new RequestError(
    'invalid_params',
    'keys must not start with the byte 0xFF, which the gateway reserves for its write records',
  );
}

/**
 * Hides receipt leases from users. If another user revoked one or attached a key to it, its client
 * could no longer write.
 * @throws RequestError `lease_not_found`.
 */
export function checkUserLease(id: LeaseId): void {
  if (isClientId(id)) throw new RequestError('lease_not_found');
}

/** @throws RequestError `invalid_params`, `lease_not_found`. */
export function checkUserPut({ key, lease }: PutRequest): void {
  checkUserKey(key);
  checkUserLease(lease);
}

/**
 * Clamps a range, including a watch's, to exclude the receipts. @throws RequestError
 * `invalid_params`.
 */
export function userRange<Range extends KeyRange>(range: Range): Range {
  checkUserKey(range.key);
  const { rangeEnd } = range;
  if (rangeEnd !== openEnd && rangeEnd <= userKeysEnd) return range;
  return { ...range, rangeEnd: userKeysEnd };
}

/**
 * Clamps all ranges in a transaction to exclude the receipts. @throws RequestError
 * `invalid_params`.
 */
export function userTxn({ compares, success, failure }: TxnRequest): TxnRequest {
  return {
    compares: compares.map(userRange),
    success: success.map(userOperation),
    failure: failure.map(userOperation),
  };
}

function userOperation(operation: TxnOperation): TxnOperation {
  switch (operation.type) {
    case 'put':
      checkUserPut(operation.request);
      return operation;
    case 'range':
      return { type: 'range', request: userRange(operation.request) };
    case 'deleteRange':
      return { type: 'deleteRange', request: userRange(operation.request) };
    case 'txn':
      return { type: 'txn', request: userTxn(operation.request) };
  }
}
