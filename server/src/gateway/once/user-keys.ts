/**
 * Separates the keys of users from the receipts of numbered writes, which are keys of the same cluster. Valid UTF-8
 * never contains the byte 0xFF, and it sorts after all text.
 */
import { type ByteString, type LeaseId, TableError } from '@lockstep/client/protocol';
import type { KeyRange, PutRequest, TxnOperation, TxnRequest } from '../../store.ts';
import { isClientId } from './client-records.ts';

/**
 * All receipts start with these bytes. With etcd's authentication, each role whose users write through a gateway needs
 * them: `etcdctl role grant-permission ROLE readwrite --prefix $'\xfflockstep/'`.
 */
export const receiptPrefix = '\xfflockstep/' as ByteString;

const userKeysEnd = '\xff' as ByteString;
const openEnd = '\0';

/** @throws TableError `invalid_params`. */
export function checkUserKey(key: ByteString): void {
  if (key < userKeysEnd) return;
  throw new TableError(
    'invalid_params',
    'keys must not start with the byte 0xFF, which the gateway reserves for its write records',
  );
}

/**
 * The lease of a client's receipts does not exist for users: a client could not write any more after another user has
 * revoked its lease or attached a key.
 * @throws TableError `lease_not_found`.
 */
export function checkUserLease(id: LeaseId): void {
  if (isClientId(id)) throw new TableError('lease_not_found');
}

/** @throws TableError `invalid_params`, `lease_not_found`. */
export function checkUserPut({ key, lease }: PutRequest): void {
  checkUserKey(key);
  checkUserLease(lease);
}

/** Ends a range before the receipts, also the range of a watch. @throws TableError `invalid_params`. */
export function userRange<Range extends KeyRange>(range: Range): Range {
  checkUserKey(range.key);
  const { rangeEnd } = range;
  if (rangeEnd !== openEnd && rangeEnd <= userKeysEnd) return range;
  return { ...range, rangeEnd: userKeysEnd };
}

/** Ends all ranges of a transaction before the receipts. @throws TableError `invalid_params`. */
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
