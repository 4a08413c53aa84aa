import {
  type Compare as CompareParams,
  isLeaseId,
  type TxnOperation as OperationParams,
  RequestError,
  type TxnParams,
} from '@lockstep/client/internal/protocol';
import type { Compare, TxnOperation, TxnRequest } from '../../store.ts';
import { decodeBytes, decodeRange } from './key-value-codec.ts';
import { deleteRangeRequest, putRequest, rangeRequest } from './requests.ts';

/**
 * @param path position of the transaction in the request, for error messages.
 * @throws RequestError if a comparison or operation is invalid.
 */
export function txnRequest(params: TxnParams, path = 'params'): TxnRequest {
  const { compare = [], success = [], failure = [] } = params;
  return {
    compares: compare.map((condition, at) => compareRequest(condition, `${path}.compare[${at}]`)),
    success: success.map((step, at) => operationRequest(step, `${path}.success[${at}]`)),
    failure: failure.map((step, at) => operationRequest(step, `${path}.failure[${at}]`)),
  };
}

function operationRequest(params: OperationParams, path: string): TxnOperation {
  const { range, put, deleteRange, txn } = params;
  if (range !== undefined) return { type: 'range', request: rangeRequest(range, `${path}.range`) };
  if (put !== undefined) return { type: 'put', request: putRequest(put, `${path}.put`) };
  if (deleteRange !== undefined) {
    const request = deleteRangeRequest(deleteRange, `${path}.deleteRange`);
    return { type: 'deleteRange', request };
  }
  return { type: 'txn', request: txnRequest(txn ?? {}, `${path}.txn`) };
}

function compareRequest(params: CompareParams, path: string): Compare {
  const { key, rangeEnd } = decodeRange(params, path);
  const { target, operator, operand } = params;
  const range = { key, rangeEnd, operator };
  if (target === 'value') {
    if (typeof operand === 'number')
      throw wrongOperand(path, target, 'a string, or {"base64": "..."}');
    return { target, operand: decodeBytes(operand, 'operand', path), ...range };
  }
  if (target === 'lease') {
    if (typeof operand === 'string' && isLeaseId(operand)) return { target, operand, ...range };
    throw wrongOperand(path, target, 'a 64-bit number in a string, such as "42"');
  }
  if (typeof operand === 'number') return { target, operand, ...range };
  throw wrongOperand(path, target, 'a whole number');
}

function wrongOperand(path: string, target: string, expected: string): RequestError {
  return new RequestError(
    'invalid_params',
    `${path}.operand must be ${expected} when comparing ${target}`,
  );
}
