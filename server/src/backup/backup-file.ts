import { createHash } from 'node:crypto';
import { closeSync, fstatSync, openSync, readSync, statSync } from 'node:fs';
import { messageOf } from '@lockstep/client/internal/base';
import type { Machine } from '../core/state-machine.ts';
import { MachineRestorer } from '../core/state-restorer.ts';
import { isDatabase, type ReadableFile } from '../etcd/file/bbolt-reader.ts';
import { readEtcdSnapshot } from '../etcd/file/snapshot-reader.ts';
import { limitGarbage } from '../io/limit-garbage.ts';
import { BackupError } from '../storage/errors.ts';
import { BackupDecoder, type BackupHeader } from '../storage/snapshots/backup-decoder.ts';
import { backupBlockBytes, backupDigestBytes } from '../storage/snapshots/snapshot-format.ts';

const readBufferBytes = 256 * 1024;

export interface BackupStatus {
  /** Hash of the contents. With authentication, it differs for each backup, which has its own key. */
  readonly hash: number;
  readonly revision: number;
  readonly compactRevision: number;
  readonly keys: number;
  readonly leases: number;
  readonly bytes: number;
  /** The cluster and member that created the backup, and the log position. */
  readonly clusterId: string;
  readonly memberId: string;
  readonly index: number;
  readonly term: number;
  readonly members: readonly string[];
  readonly clusterVersion: number;
}

export interface BackupRead {
  readonly header: BackupHeader;
  readonly hash: number;
  readonly chunkBytes: number;
  readonly bytes: number;
}

/**
 * Reads an entire Lockstep or etcd backup and verifies all checksums.
 * @param onChunk called with each verified chunk. Discard the chunks if this function throws.
 * @throws BackupError with the file and offset, or a system error if the file cannot be read.
 */
export function readBackup(file: string, onChunk?: (chunk: Uint8Array) => void): BackupRead {
  const descriptor = openBackupFile(file);
  try {
    const readable = readableFile(file, descriptor);
    if (isDatabase(readable)) return readEtcdSnapshot(readable, onChunk);
    const decoder = new BackupDecoder(file, onChunk);
    const { size } = fstatSync(descriptor);
    const hasDigest = size % backupBlockBytes === backupDigestBytes;
    const digest = hasDigest ? createHash('sha256') : undefined;
    const digestOffset = size - backupDigestBytes;
    const buffer = Buffer.alloc(readBufferBytes);
    let offset = 0;
    let storedDigest = Buffer.alloc(0);
    for (;;) {
      const count = readSync(descriptor, buffer, 0, buffer.length, offset);
      if (count === 0) break;
      const bytes = buffer.subarray(0, count);
      decoder.push(bytes);
      const split = Math.max(0, Math.min(count, digestOffset - offset));
      digest?.update(bytes.subarray(0, split));
      if (digest !== undefined) storedDigest = Buffer.concat([storedDigest, bytes.subarray(split)]);
      offset += count;
    }
    const header = decoder.finish();
    if (digest?.digest().equals(storedDigest) === false) {
      throw new BackupError(
        file,
        digestOffset,
        "the file's SHA-256 checksum does not match its contents",
      );
    }
    return { header, hash: decoder.hash, chunkBytes: decoder.chunkBytes, bytes: offset };
  } finally {
    closeSync(descriptor);
  }
}

/** Like {@link readBackup}, but also returns the state. */
export function loadBackup(file: string): BackupRead & { readonly machine: Machine } {
  limitGarbage();
  const restorer = new MachineRestorer();
  const read = readBackup(file, (chunk) => restorer.push(chunk));
  return { ...read, machine: restorer.finish() };
}

function openBackupFile(file: string): number {
  try {
    if (!statSync(file).isFile()) throw new Error('it is not a regular file');
    return openSync(file, 'r');
  } catch (error) {
    const reason = messageOf(error);
    throw new Error(`cannot read the snapshot ${file} (${reason})`, { cause: error });
  }
}

function readableFile(name: string, descriptor: number): ReadableFile {
  return {
    name,
    bytes: fstatSync(descriptor).size,
    read(offset, length) {
      const buffer = Buffer.allocUnsafe(length);
      return buffer.subarray(0, readSync(descriptor, buffer, 0, length, offset));
    },
  };
}

/**
 * Verifies a backup and returns a summary of its contents.
 * @throws BackupError if the file is corrupt; Error if it cannot be read.
 */
export function backupStatus(file: string): BackupStatus {
  const { machine, header, hash, bytes } = loadBackup(file);
  const { clusterId, memberId, meta } = header;
  const { store, leases, members, clusterVersion } = machine;
  return {
    hash,
    revision: store.revision,
    compactRevision: store.compactRevision,
    keys: store.keys,
    leases: leases.size,
    bytes,
    clusterId,
    memberId,
    index: meta.index,
    term: meta.term,
    members: members
      .list()
      .map(({ name }) => name)
      .sort(),
    clusterVersion,
  };
}
