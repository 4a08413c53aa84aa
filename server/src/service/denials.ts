/** Builds `permission_denied` errors. They mention only keys that the caller supplied. */
import {
  arrayFromBytes,
  type ByteString,
  errorTable,
  fromKeyEnd,
  type LeaseId,
  prefixEnd,
  TableError,
} from '@lockstep/client/protocol';
import { goQuoted } from '@lockstep/editing/printable';
import type { KeyRange } from '../store.ts';

const shownBytesMax = 200;

export function keysDenied(action: string, range: KeyRange): TableError {
  return denied(`permission to ${action} ${named(range)}`);
}

export function leaseDenied(id: LeaseId, action: 'read' | 'write' = 'write'): TableError {
  return denied(`permission to ${action} all keys attached to lease ${id}`);
}

export function rootDenied(): TableError {
  return denied('the root role');
}

function denied(lacking: string): TableError {
  const { text } = errorTable.permission_denied;
  return new TableError('permission_denied', `${text}; the user lacks ${lacking}`);
}

function named({ key, rangeEnd }: KeyRange): string {
  if (rangeEnd === '') return quoted(key);
  if (rangeEnd === fromKeyEnd)
    return key === fromKeyEnd ? 'all keys' : `all keys from ${quoted(key)} onward`;
  if (rangeEnd === prefixEnd(key)) return `all keys with the prefix ${quoted(key)}`;
  return `all keys from ${quoted(key)} to ${quoted(rangeEnd)}`;
}

function quoted(key: ByteString): string {
  const shown = goQuoted(arrayFromBytes(key.slice(0, shownBytesMax) as ByteString));
  return key.length > shownBytesMax ? `${shown}...` : shown;
}
