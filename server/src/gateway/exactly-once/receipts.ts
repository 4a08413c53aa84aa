/**
 * The keys that record exactly-once writes in the cluster. All are attached to their client's
 * lease:
 *
 * - `<prefix><client id>`: the client's `ackedBelow`. It exists as long as the client does.
 * - `<prefix><client id>/<sequence>`: the receipt of a write that ran, at the same revision as the
 *   write.
 * - `<prefix><client id>/user`: the user who registered the client. A client that registered
 *   while authentication was disabled belongs to the first user who writes with it.
 */

import type { ByteString, LeaseId, Once } from '@lockstep/client/protocol';
import { deleteRangeMessage, keyValueMessage, putMessage } from '../../core/messages/requests.ts';
import {
  type Compare,
  emptyBytes,
  type KeyValue,
  type PutRequest,
  type TxnOperation,
} from '../../core/model.ts';
import { receiptPrefix } from './hide-receipts.ts';

export function clientKey(clientId: string): ByteString {
  return `${receiptPrefix}${clientId}` as ByteString;
}

/**
 * Returns the key that names the client's user. It sorts after the receipts, so deleting them as a
 * range spares it.
 */
export function ownerKey(clientId: string): ByteString {
  return `${clientKey(clientId)}/user` as ByteString;
}

export function ownerPut(clientId: string, user: ByteString): TxnOperation {
  return { type: 'put', request: putOf(ownerKey(clientId), user, clientId) };
}

export function receiptKey({ clientId, sequence }: Once): ByteString {
  return `${clientKey(clientId)}/${encodeSortable(sequence)}` as ByteString;
}

/**
 * Encodes a number so that byte order is numeric order: a letter for the number of digits, then the
 * digits.
 */
export function encodeSortable(number: number): ByteString {
  const digits = String(number);
  return `${String.fromCharCode(96 + digits.length)}${digits}` as ByteString;
}

export function putOf(key: ByteString, value: ByteString, lease: LeaseId): PutRequest {
  return putMessage.of({ key, value, lease });
}

export function receiptPut(once: Once, value = emptyBytes): TxnOperation {
  return { type: 'put', request: putOf(receiptKey(once), value, once.clientId) };
}

/** Returns the receipt of a write that ran at a revision. */
export function receiptAt(once: Once, revision: number, value = emptyBytes): KeyValue {
  const { clientId: lease } = once;
  const revisions = { createRevision: revision, modRevision: revision, version: 1 };
  return keyValueMessage.of({ key: receiptKey(once), value, lease, ...revisions });
}

export function clientPut(clientId: string, ackedBelow: number): PutRequest {
  return putOf(clientKey(clientId), encodeSortable(ackedBelow), clientId);
}

/**
 * Returns the conditions for running a write: the client exists and hasn't acknowledged it, and it
 * has no receipt.
 */
export function firstRunConditions(once: Once): readonly Compare[] {
  return [
    acknowledgesLessThan(once.clientId, once.sequence + 1),
    { key: receiptKey(once), rangeEnd: emptyBytes, target: 'create', operator: '=', operand: 0 },
  ];
}

/**
 * Returns the condition that the client's `ackedBelow` is less than `sequence`. It is false for an
 * expired client, whose key is missing.
 */
function acknowledgesLessThan(clientId: string, sequence: number): Compare {
  return {
    key: clientKey(clientId),
    rangeEnd: emptyBytes,
    target: 'value',
    operator: '<',
    operand: encodeSortable(sequence),
  };
}

/**
 * Deletes the receipts of acknowledged writes. The client's key then refuses late copies of these
 * writes, so its number must not decrease, even if two such operations run in reverse order.
 */
export function deleteAcknowledged({ clientId, ackedBelow }: Once): TxnOperation {
  const key = `${clientKey(clientId)}/` as ByteString;
  const rangeEnd = `${key}${encodeSortable(ackedBelow)}` as ByteString;
  return {
    type: 'txn',
    request: {
      compares: [acknowledgesLessThan(clientId, ackedBelow)],
      success: [
        { type: 'put', request: clientPut(clientId, ackedBelow) },
        { type: 'deleteRange', request: deleteRangeMessage.of({ key, rangeEnd }) },
      ],
      failure: [],
    },
  };
}
