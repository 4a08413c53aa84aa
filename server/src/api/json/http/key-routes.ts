import type { IncomingHttpHeaders, IncomingMessage, ServerResponse } from 'node:http';
import {
  arrayFromBytes,
  bytesFromArray,
  bytesFromWire,
  type Compare,
  type DeleteRangeResult,
  emptyBytes,
  type PutResult,
  parseParams,
  type RangeResult,
  RequestError,
  type TxnOperation,
  type WireBytes,
  type WireKeyValue,
  wireFromBytes,
} from '@lockstep/client/internal/protocol';
import { matchesEtag } from '../../http-headers.ts';
import type { ReceiveBudget } from '../../receive-budget.ts';
import type { JsonApi } from '../json-api.ts';
import type { CallContext } from '../methods/method-types.ts';
import { extractLongPoll, LongPolls } from './long-polls.ts';
import { readBody } from './request-body.ts';
import { sendJson, sendStatic, sendText } from './send-response.ts';
import { decodePercent, queryNames, queryParams, type RequestTarget } from './url.ts';
import { selectorsOf } from './watch-query.ts';

export const keyPath = '/v1/kv/';

const rangeParamNames = [...queryNames('kv.range', 'key'), 'changedSince', 'waitSeconds'];
const putParamNames = queryNames('kv.put', 'key', 'value', 'once');
const deleteParamNames = queryNames('kv.deleteRange', 'key', 'once');

interface KeyCall {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  readonly key: WireBytes;
  readonly query: string;
  readonly context: CallContext;
}

/** Protocol [W-51]: `/v1/kv/<key>` for curl. The key is the rest of the path, slashes included. */
export class KeyRoutes {
  readonly #api: JsonApi;
  readonly #unfinished: ReceiveBudget;
  readonly #longPolls: LongPolls;

  constructor(api: JsonApi, unfinished: ReceiveBudget) {
    this.#api = api;
    this.#unfinished = unfinished;
    this.#longPolls = new LongPolls(api);
  }

  /** Ends all pending long polls. */
  stop(): void {
    this.#longPolls.stop();
  }

  async handle(
    request: IncomingMessage,
    response: ServerResponse,
    target: RequestTarget,
    context: CallContext,
  ): Promise<void> {
    const key = wireFromBytes(decodePercent(target.path.slice(keyPath.length)));
    const call = { request, response, key, query: target.query, context };
    switch (request.method) {
      case 'GET':
      case 'HEAD':
        return this.#get(call);
      case 'PUT':
        return this.#put(call);
      case 'DELETE':
        return this.#delete(call);
      default:
        response.setHeader('allow', 'GET, HEAD, PUT, DELETE');
        throw new RequestError(
          'method_not_allowed',
          'key paths accept only GET, HEAD, PUT and DELETE',
        );
    }
  }

  async #put({ request, response, key, query, context }: KeyCall): Promise<void> {
    const options = queryParams(query, 'kv.put', putParamNames);
    const value = bytesFromArray(
      await readBody(request, this.#api.service.limits.bytesMax, this.#unfinished),
    );
    const put = parseParams('kv.put', { ...options, key, value: wireFromBytes(value) });
    if (!isConditional(request.headers)) {
      sendJson(response, 200, await this.#api.call('kv.put', put, context));
      return;
    }
    const write = { key, operation: { put } };
    sendJson(response, 200, await writeIf(this.#api, request.headers, write, context));
  }

  async #delete({ request, response, key, query, context }: KeyCall): Promise<void> {
    const options = queryParams(query, 'kv.deleteRange', deleteParamNames);
    const deleteRange = parseParams('kv.deleteRange', withSelector(options, key));
    if (!isConditional(request.headers)) {
      sendJson(response, 200, await this.#api.call('kv.deleteRange', deleteRange, context));
      return;
    }
    if (deleteRange.key === undefined || deleteRange.rangeEnd !== undefined) {
      throw new RequestError('invalid_params', 'If-Match can only be used with a single key');
    }
    const write = { key, operation: { deleteRange } };
    sendJson(response, 200, await writeIf(this.#api, request.headers, write, context));
  }

  async #get({ request, response, key, query, context }: KeyCall): Promise<void> {
    const { others, wait } = extractLongPoll(queryParams(query, 'kv.range', rangeParamNames));
    const params = parseParams('kv.range', withSelector(others, key));
    if (wait !== undefined) {
      const { serializable = false } = params;
      const [selector = {}] = selectorsOf(params);
      await this.#longPolls.changed(
        request,
        response,
        { ...wait, selector, serializable },
        context,
      );
      if (response.destroyed) return;
    }
    const result = await this.#api.call('kv.range', params, context);
    const asksForJson =
      params.prefix !== undefined || params.rangeEnd !== undefined || params.keysOnly;
    response.setHeader('lockstep-revision', result.header.revision);
    if (asksForJson || params.countOnly) sendJson(response, 200, result);
    else sendValue(response, result, request.headers);
  }
}

/** With `?prefix`, the key in the path becomes the param `prefix`. */
function withSelector(query: Record<string, unknown>, key: unknown): Record<string, unknown> {
  const { prefix, ...others } = query;
  if (prefix === undefined || prefix === 'false') return { ...others, key };
  if (prefix === true || prefix === 'true' || prefix === '') return { ...others, prefix: key };
  throw new RequestError(
    'invalid_params',
    'the prefix parameter does not take a value here; put the prefix in the path, for example /v1/kv/config/?prefix',
  );
}

function sendValue(
  response: ServerResponse,
  { kvs }: RangeResult,
  { 'if-match': ifMatch, 'if-none-match': ifNoneMatch }: IncomingHttpHeaders,
): void {
  const [kv] = kvs;
  const etag = kv === undefined ? undefined : etagOf(kv);
  if (ifMatch !== undefined && (etag === undefined || !matchesEtag(ifMatch, etag))) {
    throw new RequestError('precondition_failed');
  }
  if (kv === undefined || etag === undefined) {
    throw new RequestError('not_found', 'the key does not exist');
  }
  setMetadataHeaders(response, kv);
  response.setHeader('etag', etag);
  if (matchesEtag(ifNoneMatch, etag)) {
    sendStatic(response, { status: 304, headers: { 'cache-control': 'no-store' } });
    return;
  }
  if (typeof kv.value === 'string') {
    sendText(response, 200, 'text/plain; charset=utf-8', kv.value);
    return;
  }
  const bytes = arrayFromBytes(bytesFromWire(kv.value) ?? emptyBytes);
  sendText(response, 200, 'application/octet-stream', bytes);
}

function setMetadataHeaders(response: ServerResponse, kv: WireKeyValue): void {
  response.setHeader('lockstep-create-revision', kv.createRevision);
  response.setHeader('lockstep-mod-revision', kv.modRevision);
  response.setHeader('lockstep-version', kv.version);
  if (kv.lease !== undefined) response.setHeader('lockstep-lease', kv.lease);
  if (kv.writtenAt !== undefined) {
    response.setHeader('lockstep-written-at', new Date(kv.writtenAt * 1000).toISOString());
  }
  if (kv.author !== undefined) {
    response.setHeader('lockstep-author', encodeURIComponent(kv.author));
  }
}

/**
 * Returns the mod revision plus a checksum of the value, because after a restore a different value
 * can have the same revision.
 */
function etagOf({ modRevision, value }: WireKeyValue): string {
  const text = typeof value === 'string' ? value : value.base64;
  return `"${modRevision}-${checksum(text).toString(36)}"`;
}

/** Returns the 32-bit FNV-1a hash of the UTF-16 code units. */
function checksum(text: string): number {
  let hash = 0x811c9dc5;
  for (let at = 0; at < text.length; at++) {
    hash = Math.imul(hash ^ text.charCodeAt(at), 0x01000193);
  }
  return hash >>> 0;
}

function isConditional(headers: IncomingHttpHeaders): boolean {
  return headers['if-match'] !== undefined || headers['if-none-match'] !== undefined;
}

/**
 * Runs a put or delete if the key satisfies If-Match and If-None-Match, and returns its result.
 * @throws RequestError (rejects) `precondition_failed`, `invalid_params`.
 */
async function writeIf(
  api: JsonApi,
  headers: IncomingHttpHeaders,
  { key, operation }: { readonly key: WireBytes; readonly operation: TxnOperation },
  context: CallContext,
): Promise<PutResult | DeleteRangeResult> {
  const compare = await preconditionsOf(api, headers, key, context);
  const { header, succeeded, results } = await api.call(
    'kv.txn',
    { compare, success: [operation] },
    context,
  );
  if (!succeeded) throw new RequestError('precondition_failed');
  const { put, deleteRange } = results[0] ?? {};
  const { revision: _, ...result } = { revision: 0, ...put, ...deleteRange };
  return { header, ...result };
}

async function preconditionsOf(
  api: JsonApi,
  { 'if-match': ifMatch, 'if-none-match': ifNoneMatch }: IncomingHttpHeaders,
  key: WireBytes,
  context: CallContext,
): Promise<readonly Compare[]> {
  if (ifNoneMatch !== undefined) {
    if (ifNoneMatch.trim() === '*' && ifMatch === undefined) return [versionIs('=', key)];
    throw new RequestError(
      'invalid_params',
      "a conditional write requires If-Match with the key's ETag, or If-None-Match: * to create a new key",
    );
  }
  if (ifMatch?.trim() === '*') return [versionIs('>', key)];
  const { kvs } = await api.call('kv.range', { key }, context);
  const [kv] = kvs;
  if (kv === undefined || !matchesEtag(ifMatch, etagOf(kv))) {
    throw new RequestError('precondition_failed');
  }
  return [{ key, target: 'mod', operator: '=', operand: kv.modRevision }];
}

function versionIs(operator: '=' | '>', key: WireBytes): Compare {
  return { key, target: 'version', operator, operand: 0 };
}
