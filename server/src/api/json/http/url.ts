import {
  type ByteString,
  type MethodName,
  paramKind,
  paramNames,
  RequestError,
  unknownParam,
  wireFromBytes,
} from '@lockstep/client/internal/protocol';

/** A request target as received, with one character per byte; not decoded or normalized. */
export interface RequestTarget {
  readonly path: string;
  /** The query string without the question mark; may be empty. */
  readonly query: string;
}

export function splitTarget(url: string): RequestTarget {
  const mark = url.indexOf('?');
  if (mark < 0) return { path: url, query: '' };
  return { path: url.slice(0, mark), query: url.slice(mark + 1) };
}

/**
 * Protocol [W-51]: decodes percent escapes to bytes. A plus sign is not decoded to a space.
 * @throws RequestError `invalid_params` for an invalid escape.
 */
export function decodePercent(text: string): ByteString {
  const bytes = text.replace(/%([0-9a-fA-F]{2})?/g, (_, digits: string | undefined) => {
    if (digits !== undefined) return String.fromCharCode(Number.parseInt(digits, 16));
    throw new RequestError(
      'invalid_params',
      'invalid percent-encoding in the URL; encode a literal % as %25',
    );
  });
  // Each character of the target and each decoded escape is one byte.
  return bytes as ByteString;
}

/**
 * Like {@link decodePercent}, but a plus sign is a space, as in URLs of HTML forms and of
 * `URLSearchParams`.
 */
export function decodeQuery(text: string): ByteString {
  return decodePercent(text.replaceAll('+', ' '));
}

/** Returns the allowed query parameters: all except those supplied elsewhere in the request. */
export function queryNames(method: MethodName, ...elsewhere: readonly string[]): readonly string[] {
  // Exclude the params for lock queues, which require a WebSocket.
  const excluded = ['turn', 'handoff', 'handoffAfter', ...elsewhere];
  return paramNames(method).filter((name) => !excluded.includes(name));
}

/**
 * Converts a query string to unparsed params of a method. Flags need no value.
 * @throws RequestError `invalid_params` if a name is repeated or not in `allowed`.
 */
export function queryParams(
  query: string,
  method: MethodName,
  allowed: readonly string[],
): Record<string, unknown> {
  const params: Record<string, unknown> = {};
  for (const pair of query.split('&')) {
    if (pair === '') continue;
    const equals = pair.indexOf('=');
    const name = decodeQuery(equals < 0 ? pair : pair.slice(0, equals));
    const text = equals < 0 ? undefined : decodeQuery(pair.slice(equals + 1));
    if (!allowed.includes(name)) throw unknownParam(method, name, allowed);
    if (Object.hasOwn(params, name)) {
      throw new RequestError(
        'invalid_params',
        `the query parameter ${name} may be specified only once`,
      );
    }
    params[name] = fromText(text, paramKind(method, name));
  }
  return params;
}

function fromText(text: ByteString | undefined, kind: string | undefined): unknown {
  if (text === undefined) return true;
  if (kind === 'flag') return text === 'true' || text === '' || (text === 'false' ? false : text);
  if (kind === 'count') return /^\d+$/.test(text) ? Number(text) : text;
  return wireFromBytes(text);
}
