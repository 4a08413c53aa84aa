/** Builds `permission_denied` errors. They mention only keys that the caller supplied. */
import {
  arrayFromBytes,
  type ByteString,
  errorTable,
  fromKeyEnd,
  type LeaseId,
  prefixEnd,
  RequestError,
} from '@lockstep/client/internal/protocol';
import { goQuoted } from '@lockstep/editing/printable';
import type { KeyRange } from '../store.ts';

const shownBytesMax = 200;

export function keysDenied(action: string, range: KeyRange): RequestError {
  return permissionDenied(`permission to ${action} ${describeRange(range)}`);
}

export function leaseDenied(id: LeaseId, action: 'read' | 'write' = 'write'): RequestError {
  return permissionDenied(`permission to ${action} all keys attached to lease ${id}`);
}

export function emptyLeaseDenied(id: LeaseId): RequestError {
  return permissionDenied(
    `the root role, which it needs to revoke another user's empty lease ${id}`,
  );
}

export function rootDenied(): RequestError {
  return permissionDenied('the root role');
}

function permissionDenied(missing: string): RequestError {
  const { text } = errorTable.permission_denied;
  return new RequestError('permission_denied', `${text}; the user lacks ${missing}`, { missing });
}

function describeRange({ key, rangeEnd }: KeyRange): string {
  if (rangeEnd === '') return quoteKey(key);
  if (rangeEnd === fromKeyEnd)
    return key === fromKeyEnd ? 'all keys' : `all keys from ${quoteKey(key)} onward`;
  if (rangeEnd === prefixEnd(key)) return `all keys with the prefix ${quoteKey(key)}`;
  return `all keys from ${quoteKey(key)} to ${quoteKey(rangeEnd)}`;
}

function quoteKey(key: ByteString): string {
  const shown = goQuoted(arrayFromBytes(key.slice(0, shownBytesMax) as ByteString));
  return key.length > shownBytesMax ? `${shown}...` : shown;
}
