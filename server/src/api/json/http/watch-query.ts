import {
  type KeySelector,
  parseParams,
  RequestError,
  type WatchCreateParams,
} from '@lockstep/client/internal/protocol';
import { queryNames, queryParams } from './url.ts';

const method = 'watch.create';

/**
 * Params that the query doesn't accept. An HTTP event stream has a single watch, so it needs no
 * watch IDs or flow control credits.
 */
const webSocketOnly = ['ranges', 'watchId', 'progressNotify', 'fragment', 'credits'];
const allowedParams = [...queryNames(method, ...webSocketOnly), 'initial', 'ticket'];

export interface WatchQuery {
  readonly params: WatchCreateParams;
  /** Whether the stream starts with the current values. */
  readonly initial: boolean;
  /** A credential in the URL, which replaces the Authorization header [W-58]. */
  readonly ticket: string | undefined;
}

/** @throws RequestError `invalid_params`. */
export function parseWatchQuery(query: string): WatchQuery {
  const others: string[] = [];
  let initial = false;
  let ticket: string | undefined;
  for (const pair of query.split('&')) {
    const [name, value] = pair.split('=', 2);
    if (name === 'initial') initial = isSet(value);
    else if (name === 'ticket') ticket = value;
    else others.push(pair);
  }
  const params = watchParams(others);
  if (!initial || params.startRevision === undefined) return { params, initial, ticket };
  throw new RequestError('invalid_params', 'initial and startRevision are mutually exclusive');
}

function isSet(flag = 'true'): boolean {
  if (flag === 'true' || flag === '') return true;
  if (flag === 'false') return false;
  throw new RequestError('invalid_params', 'initial must be true or false');
}

/**
 * Parses `name=value` pairs into watch params. Multiple `key` and `prefix` pairs become `ranges`.
 */
function watchParams(pairs: readonly string[]): WatchCreateParams {
  const selectors: Record<string, unknown>[] = [];
  const others: string[] = [];
  for (const pair of pairs) {
    const param = queryParams(pair, method, allowedParams);
    if ('key' in param || 'prefix' in param) selectors.push(param);
    else others.push(pair);
  }
  const params = queryParams(others.join('&'), method, allowedParams);
  if (selectors.length < 2) return parseParams(method, { ...selectors[0], ...params });
  if (params.rangeEnd === undefined) return parseParams(method, { ...params, ranges: selectors });
  throw new RequestError(
    'invalid_params',
    'rangeEnd requires exactly one key parameter; use prefix to watch multiple ranges',
  );
}

export function selectorsOf(params: WatchCreateParams): readonly KeySelector[] {
  const { ranges, key, rangeEnd, prefix } = params;
  const given = Object.entries({ key, rangeEnd, prefix }).filter(
    ([, value]) => value !== undefined,
  );
  return ranges ?? [Object.fromEntries(given)];
}
