/** Converts keys, values and key-value pairs between the formats of the protocol and the store. */
import {
  type ByteString,
  bytesFromWire,
  emptyBytes,
  fromKeyEnd,
  type KeySelector,
  limits,
  noLease,
  prefixEnd,
  RequestError,
  type WireBytes,
  type WireEvent,
  type WireKeyValue,
  wireFromBytes,
} from '@lockstep/client/internal/protocol';
import type { KeyRange, KeyValue, WatchEvent } from '../../store.ts';

/**
 * Decodes a key or value of a request [W-20].
 * @param path position in the request, for error messages.
 * @throws RequestError `invalid_params` for a lone surrogate or base64 that is not canonical.
 */
export function decodeBytes(wire: WireBytes, name: string, path = 'params'): ByteString {
  if (typeof wire === 'string' && isAscii(wire)) return wire as ByteString;
  const bytes = bytesFromWire(wire);
  if (bytes !== undefined) return bytes;
  throw new RequestError(
    'invalid_params',
    typeof wire === 'string'
      ? `${path}.${name} is not valid Unicode (lone surrogate); send bytes as {"base64": "..."}`
      : `${path}.${name}.base64 must be canonical base64 with padding and no whitespace`,
  );
}

/**
 * A Node-only ASCII check. For large values, it is forty times faster than the portable one in
 * {@link bytesFromWire}.
 */
function isAscii(text: string): boolean {
  return Buffer.byteLength(text) === text.length;
}

/**
 * Decodes a key of a request. The key may be empty.
 * @throws RequestError `request_too_large`, `invalid_params`.
 */
export function decodeKey(wire: WireBytes, name: string, path = 'params'): ByteString {
  const key = decodeBytes(wire, name, path);
  if (key.length <= limits.keyBytesMax) return key;
  throw new RequestError(
    'request_too_large',
    `${path}.${name} is ${key.length} bytes long; the maximum key size is ${limits.keyBytesMax} bytes`,
  );
}

/**
 * Returns the range of keys that a request selects (protocol [W-22]).
 * @throws RequestError `request_too_large`, `invalid_params`.
 */
export function decodeRange(selector: KeySelector, path = 'params'): KeyRange {
  const { key, rangeEnd, prefix } = selector;
  if (prefix === undefined) {
    if (key === undefined) {
      throw new RequestError('invalid_params', `${path}.key or ${path}.prefix is required`);
    }
    return {
      key: decodeKey(key, 'key', path),
      rangeEnd: rangeEnd === undefined ? emptyBytes : decodeKey(rangeEnd, 'rangeEnd', path),
    };
  }
  if (key !== undefined || rangeEnd !== undefined) {
    const other = key === undefined ? 'rangeEnd' : 'key';
    throw new RequestError(
      'invalid_params',
      `${path}.prefix and ${path}.${other} are mutually exclusive`,
    );
  }
  const start = decodeKey(prefix, 'prefix', path);
  return start.length === 0 ? everyKey : { key: start, rangeEnd: prefixEnd(start) };
}

/**
 * Decodes `after`, the key from which a paginated read continues. @throws RequestError
 * `invalid_params`.
 */
export function decodeAfter({ after }: { readonly after?: WireBytes | undefined }): ByteString {
  return after === undefined ? emptyBytes : decodeBytes(after, 'after');
}

const everyKey: KeyRange = { key: fromKeyEnd, rangeEnd: fromKeyEnd };

export function wirePair(kv: KeyValue): WireKeyValue {
  return pairWith(kv, wireFromBytes(kv.value));
}

/**
 * Values of at least this size can be sent as raw bytes after the JSON. Smaller ones are faster
 * inline.
 */
const rawValueBytesMin = 1024;

/**
 * Converts key-value pairs to the wire format.
 * @param values if given, collects large values to send as raw bytes; their pairs hold only the
 * value's length [W-15].
 */
export function wirePairs(kvs: readonly KeyValue[], values?: ByteString[]): WireKeyValue[] {
  return kvs.map((kv) => {
    if (values === undefined || kv.value.length < rawValueBytesMin) return wirePair(kv);
    values.push(kv.value);
    // The cast is safe: the client's transport replaces the length with the value before other code
    // sees it.
    return pairWith(kv, kv.value.length as unknown as WireBytes);
  });
}

function pairWith(kv: KeyValue, value: WireBytes): WireKeyValue {
  const { createRevision, modRevision, version, lease, writtenAt, author } = kv;
  const key = wireFromBytes(kv.key);
  // Build the common case (no lease or author) as one object literal, since adding a field later
  // costs more than creating the object.
  if (lease === noLease && author === '' && writtenAt > 0) {
    return { key, value, createRevision, modRevision, version, writtenAt };
  }
  const pair: { -readonly [Name in keyof WireKeyValue]: WireKeyValue[Name] } = {
    key,
    value,
    createRevision,
    modRevision,
    version,
  };
  if (lease !== noLease) pair.lease = lease;
  if (writtenAt > 0) pair.writtenAt = writtenAt;
  if (author !== '') pair.author = author;
  return pair;
}

export function wireEvent(event: WatchEvent): WireEvent {
  const type = event.kv.version === 0 ? 'delete' : 'put';
  const kv = wirePair(event.kv);
  if (event.prevKv === undefined) return { type, kv };
  return { type, kv, prevKv: wirePair(event.prevKv) };
}

/**
 * Estimated size of a pair in a response without key and value: field names, revisions,
 * punctuation.
 */
export const pairOverheadBytes = 100;

/** Returns the estimated size of a response with these pairs, not counting escapes. */
export function estimateBytes(kvs: readonly KeyValue[]): number {
  let bytes = 0;
  for (const kv of kvs) bytes += kv.key.length + kv.value.length + pairOverheadBytes;
  return bytes;
}
