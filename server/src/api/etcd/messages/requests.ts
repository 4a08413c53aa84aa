/** Converts etcd API messages to store requests. The service validates them. */

import { emptyBytes, noLease, RequestError } from '@lockstep/client/internal/protocol';
import {
  compareTargets,
  deleteRangeMessage,
  putMessage,
  rangeMessage,
} from '../../../core/messages/requests.ts';
import type {
  Compare as CompareMessage,
  DeleteRangeRequest as DeleteRangeMessage,
  PutRequest as PutMessage,
  RangeRequest as RangeMessage,
  RequestOp,
  TxnRequest as TxnMessage,
} from '../../../etcd/gen/rpc_pb.ts';
import { messageOf } from '../../../etcd/messages/proto-codec.ts';
import { bytesOf, countOf } from '../../../etcd/messages/scalars.ts';
import { missingRequest } from '../../../service/request-validation.ts';
import type {
  Compare,
  DeleteRangeRequest,
  KeyRange,
  PutRequest,
  RangeRequest,
  TxnOperation,
  TxnRequest,
} from '../../../store.ts';

/** Comparison operators, indexed by etcd's CompareResult enum. */
const operators = ['=', '>', '<', '!='] as const;

export function rangeOf({ key, rangeEnd }: { key: Uint8Array; rangeEnd: Uint8Array }): KeyRange {
  return { key: bytesOf(key), rangeEnd: bytesOf(rangeEnd) };
}

/** @throws RequestError `invalid_sort_option`. */
export function rangeRequestOf(message: RangeMessage): RangeRequest {
  const { sortOrder, sortTarget } = rangeMessage.shape;
  if (!(message.sortOrder in sortOrder.words && message.sortTarget in sortTarget.words)) {
    throw new RequestError('invalid_sort_option');
  }
  const request = messageOf(rangeMessage, message);
  // A negative maximum revision must match no keys. Clamping it to 0 would mean "no maximum", so
  // set an unreachable minimum instead.
  const matchesNothing = message.maxModRevision < 0n || message.maxCreateRevision < 0n;
  return matchesNothing ? { ...request, minModRevision: Number.MAX_SAFE_INTEGER } : request;
}

export function putRequestOf(message: PutMessage): PutRequest {
  return messageOf(putMessage, message);
}

export function deleteRangeRequestOf(message: DeleteRangeMessage): DeleteRangeRequest {
  return messageOf(deleteRangeMessage, message);
}

/** @throws RequestError for an invalid operation or comparison. */
export function txnRequestOf(message: TxnMessage): TxnRequest {
  return {
    compares: message.compare.map(compareOf),
    success: message.success.map(operationOf),
    failure: message.failure.map(operationOf),
  };
}

function operationOf({ request }: RequestOp): TxnOperation {
  switch (request.case) {
    case 'requestRange':
      return { type: 'range', request: rangeInTxn(request.value) };
    case 'requestPut':
      return { type: 'put', request: putRequestOf(request.value) };
    case 'requestDeleteRange':
      return { type: 'deleteRange', request: deleteRangeRequestOf(request.value) };
    case 'requestTxn':
      return { type: 'txn', request: txnRequestOf(request.value) };
    default:
      return { type: 'range', request: missingRequest };
  }
}

/**
 * Converts a range inside a transaction, where a negative revision becomes revision 1. etcd fails
 * such a range as compacted, whereas a plain Range reads the latest revision.
 */
function rangeInTxn(message: RangeMessage): RangeRequest {
  const request = rangeRequestOf(message);
  return message.revision < 0n ? { ...request, revision: 1 } : request;
}

/**
 * Whether the transaction consists only of serializable ranges, which the member may read locally.
 */
export function isSerializable({ success, failure }: TxnMessage): boolean {
  const operations = [...success, ...failure];
  return (
    operations.length > 0 &&
    operations.every(({ request }) => {
      if (request.case === 'requestTxn') return isSerializable(request.value);
      return request.case === 'requestRange' && request.value.serializable;
    })
  );
}

/**
 * Converts a transaction's comparison. An operand that is missing or doesn't match the target
 * counts as zero or empty.
 */
function compareOf(message: CompareMessage): Compare {
  const operator = operators[message.result];
  if (operator === undefined) {
    throw new RequestError(
      'invalid_params',
      `compare.result must be EQUAL, GREATER, LESS or NOT_EQUAL; got ${message.result}`,
    );
  }
  const target = compareTargets[message.target];
  if (target === undefined) {
    throw new RequestError(
      'invalid_params',
      `compare.target must be VERSION, CREATE, MOD, VALUE or LEASE; got ${message.target}`,
    );
  }
  const range = rangeOf(message);
  const { targetUnion: union } = message;
  if (target === 'value') {
    const operand = union.case === 'value' ? bytesOf(union.value) : emptyBytes;
    return { operator, target, operand, ...range };
  }
  if (target === 'lease') {
    const operand = union.case === 'lease' ? union.value : noLease;
    return { operator, target, operand, ...range };
  }
  const operand = union.case === numberFields[target] ? (union.value as bigint) : 0n;
  return { target, ...range, ...toNonNegative(operator, operand) };
}

const numberFields = {
  version: 'version',
  create: 'createRevision',
  mod: 'modRevision',
} as const;

/**
 * Rewrites a comparison with a negative operand, which the store doesn't support, as an equivalent
 * one. Stored numbers are never negative.
 */
function toNonNegative(
  operator: (typeof operators)[number],
  operand: bigint,
): { operator: (typeof operators)[number]; operand: number } {
  if (operand >= 0n) return { operator, operand: countOf(operand) };
  if (operator === '<') return { operator, operand: 0 };
  return { operator: operator === '>' ? '!=' : operator, operand: Number.MAX_SAFE_INTEGER };
}
