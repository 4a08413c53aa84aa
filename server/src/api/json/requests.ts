/** Converts protocol params to store requests. The service validates the requests. */
import {
  type DeleteRangeParams,
  emptyBytes,
  type Once,
  type PutParams,
  type RangeParams,
  RequestError,
} from '@lockstep/client/internal/protocol';
import { deleteRangeMessage, putMessage, rangeMessage } from '../../core/messages/requests.ts';
import type { DeleteRangeRequest, PutRequest, RangeRequest, ReadOptions } from '../../store.ts';
import { decodeBytes, decodeKey, decodeRange } from './key-value-codec.ts';

/** @throws RequestError like {@link decodeRange}. */
export function rangeRequest(params: RangeParams, path?: string): RangeRequest {
  return rangeMessage.of(params, decodeRange(params, path));
}

export function readOptions(
  params: Pick<RangeParams, 'serializable' | 'minRevision'>,
): ReadOptions {
  return {
    serializable: params.serializable === true,
    minRevision: params.minRevision ?? 0,
  };
}

/** @throws RequestError `invalid_params`, `request_too_large`. */
export function putRequest(params: PutParams, path = 'params'): PutRequest {
  const { value } = params;
  if (value === undefined && params.ignoreValue !== true) {
    throw new RequestError(
      'invalid_params',
      `${path}.value is missing; use "" for an empty value, or set ignoreValue`,
    );
  }
  return putMessage.of(params, {
    key: decodeKey(params.key, 'key', path),
    value: value === undefined ? emptyBytes : decodeBytes(value, 'value', path),
  });
}

/** @throws RequestError like {@link decodeRange}. */
export function deleteRangeRequest(params: DeleteRangeParams, path?: string): DeleteRangeRequest {
  const { key, rangeEnd } = decodeRange(params, path);
  return deleteRangeMessage.of(params, { key, rangeEnd, keepsEntries: rangeEnd !== '' });
}

/**
 * Validates the sequence numbers of an exactly-once write.
 * @throws RequestError `invalid_params`.
 */
export function validateOnce(once: Once | undefined): Once | undefined {
  if (once === undefined) return undefined;
  if (once.sequence < 1) {
    throw new RequestError(
      'invalid_params',
      `params.once.sequence must be at least 1; got ${once.sequence}`,
    );
  }
  if (once.ackedBelow > once.sequence) {
    throw new RequestError(
      'invalid_params',
      `params.once.ackedBelow must be at most params.once.sequence (${once.sequence}); ` +
        `got ${once.ackedBelow}`,
    );
  }
  return once;
}
