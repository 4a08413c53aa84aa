/** Parses JSON-RPC requests; `params.ts` validates their params. */

import { describe, didYouMean, isRecord, quote } from './error-text.ts';
import { RequestError } from './errors.ts';
import type { RequestId } from './frame.ts';
import { limits } from './limits.ts';
import type { MethodName } from './methods.ts';
import { isMethodName, methodNames } from './params.ts';

export interface ClientCall {
  /** Undefined for a notification, which gets no response. */
  readonly id: RequestId | undefined;
  readonly method: string;
  readonly params: unknown;
  readonly fault: RequestError | undefined;
}

/**
 * Parses the JSON value of a frame from a client: one request or a batch. An invalid request is
 * returned with its `fault`.
 * @throws RequestError `invalid_request` for a batch that is empty or has more than 64 requests.
 */
export function parseClientFrame(raw: unknown): ClientCall | ClientCall[] {
  if (!Array.isArray(raw)) return parseCall(raw);
  const most = limits.batchRequestsMax;
  if (raw.length === 0) {
    throw new RequestError(
      'invalid_request',
      `the batch is empty; it must contain 1 to ${most} requests`,
    );
  }
  if (raw.length > most) {
    throw new RequestError(
      'invalid_request',
      `the batch has ${raw.length} requests, but the limit is ${most}; none of them were executed`,
    );
  }
  return raw.map(parseCall);
}

const requestNames = ['jsonrpc', 'id', 'method', 'params'];

function parseCall(raw: unknown): ClientCall {
  if (!isRecord(raw)) {
    return fault(null, `a request must be a JSON object, got ${describe(raw)}`);
  }
  const { id, method } = raw;
  if (!isRequestId(id)) {
    return fault(null, `id must be a string or a number; got ${describe(id)}`);
  }
  const responseId = id ?? null;
  if (raw.jsonrpc !== '2.0') {
    return fault(responseId, `jsonrpc must be "2.0"; got ${describe(raw.jsonrpc)}`);
  }
  if (typeof method !== 'string') {
    return fault(responseId, `method must be a string; got ${describe(method)}`);
  }
  for (const name in raw) {
    if (!requestNames.includes(name)) {
      return fault(
        responseId,
        `${quote(name)} is not a valid request field${didYouMean(name, requestNames)}`,
      );
    }
  }
  return { id, method, params: raw.params, fault: undefined };
}

/**
 * Rejects Infinity, the result of parsing a too large number, because a JSON response cannot
 * contain it.
 */
function isRequestId(id: unknown): id is RequestId | undefined {
  return id === undefined || id === null || typeof id === 'string' || Number.isFinite(id);
}

function fault(id: RequestId, message: string): ClientCall {
  return { id, method: '', params: undefined, fault: new RequestError('invalid_request', message) };
}

/** @throws RequestError `unknown_method`, with the most similar name or all names. */
export function parseMethod(name: string): MethodName {
  if (isMethodName(name)) return name;
  const hint = didYouMean(name, methodNames) || `; valid methods are ${methodNames.join(', ')}`;
  throw new RequestError('unknown_method', `${quote(name)} is not a method${hint}`);
}
