import type { ByteString, LeaseId } from '@lockstep/client/protocol';
import { emptyBytes, isTombstone, type KeyValue, noLease } from '../model.ts';

export type WriteOrigin = Pick<KeyValue, 'writtenAt' | 'author'>;

export const unknownOrigin: WriteOrigin = { writtenAt: 0, author: '' };

export function tombstone(
  key: ByteString,
  revision: number,
  { writtenAt, author } = unknownOrigin,
): KeyValue {
  return {
    key,
    value: emptyBytes,
    createRevision: 0,
    modRevision: revision,
    version: 0,
    lease: noLease,
    writtenAt,
    author,
  };
}

export function nextVersion(
  previous: KeyValue | undefined,
  put: { key: ByteString; value: ByteString; lease: LeaseId },
  revision: number,
  { writtenAt, author } = unknownOrigin,
): KeyValue {
  const fresh = previous === undefined || isTombstone(previous);
  return {
    key: put.key,
    value: put.value,
    createRevision: fresh ? revision : previous.createRevision,
    modRevision: revision,
    version: fresh ? 1 : previous.version + 1,
    lease: put.lease,
    writtenAt,
    author,
  };
}

/**
 * Estimates the memory of a version: the object, its entries in the index and the event log, and
 * the value. The key is shared by all versions.
 */
export function versionBytes(kv: KeyValue): number {
  return versionOverheadBytes + kv.value.length;
}

export function keyBytes(key: ByteString): number {
  return keyOverheadBytes + key.length;
}

// Measured on Node 20 with a million keys: 88 bytes per object, 16 per string plus its characters.
const versionOverheadBytes = 128;
const keyOverheadBytes = 40;
