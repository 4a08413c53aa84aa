import type { SnapshotMeta } from '../../core/raft/types.ts';
import type { Disk, Done } from '../../io-interfaces.ts';
import type { StorageIdentity } from '../directory-identity.ts';
import { CorruptionError } from '../errors.ts';
import { parseSnapshotName, snapshotName } from './snapshot-format.ts';
import {
  chunksOf,
  readSnapshot,
  type SnapshotReader,
  snapshotNamesNewestFirst,
} from './snapshot-reader.ts';
import { SnapshotWriter } from './snapshot-writer.ts';

export { chunkBytesMax } from './snapshot-format.ts';
export type { SnapshotReader, SnapshotWriter };

/** Keep the previous snapshot too, in case the newest one is damaged. */
const snapshotsKept = 2;

export class SnapshotFiles {
  /** The newest valid snapshot. The log must contain all later entries. */
  readonly newest: SnapshotReader | undefined;
  /**
   * The errors of damaged snapshots newer than `newest`. Their files are deleted once a new
   * snapshot is durable.
   */
  readonly damaged: readonly CorruptionError[];
  readonly #disk: Disk;
  readonly #identity: StorageIdentity;
  /** File names, newest first. */
  #valid: string[];
  /** Damaged files, which are deleted once a new snapshot is durable. */
  #invalid: string[] = [];

  /**
   * Finds the newest valid snapshot, and removes incomplete files.
   * @param read must read all chunks of a snapshot, which verifies them. If the snapshot is
   * damaged, `read` is called again with an older one, and must discard the earlier result.
   * @throws DataDirectoryError for a snapshot of another member or in a newer format.
   */
  constructor(
    disk: Disk,
    identity: StorageIdentity,
    read: (snapshot: SnapshotReader) => void = verifyChunks,
  ) {
    this.#disk = disk;
    this.#identity = identity;
    for (const name of disk.list()) {
      if (name.startsWith('snapshot-') && name.endsWith('.tmp')) disk.remove(name);
    }
    this.#valid = snapshotNamesNewestFirst(disk);
    const damaged: CorruptionError[] = [];
    let newest: SnapshotReader | undefined;
    while (newest === undefined && this.#valid.length > 0) {
      try {
        const snapshot = readSnapshot(disk, this.#valid[0] ?? '', identity);
        read(snapshot);
        newest = snapshot;
      } catch (error) {
        if (!(error instanceof CorruptionError)) throw error;
        damaged.push(error);
        this.#invalid.push(...this.#valid.splice(0, 1));
      }
    }
    this.newest = newest;
    this.damaged = damaged;
  }

  /**
   * The index of the fallback snapshot, which is used if the newest is damaged; 0 if there is none.
   * Log entries up to and including it can be deleted.
   */
  get oldestIndex(): number {
    return indexOf(this.#valid[snapshotsKept - 1]);
  }

  get newestIndex(): number {
    return indexOf(this.#valid[0]);
  }

  /** Returns whether any snapshot file holds state from before `index`. */
  holdsBefore(index: number): boolean {
    return [...this.#valid, ...this.#invalid].some((name) => indexOf(name) < index);
  }

  /** Deletes all snapshots but the newest. */
  removeOlder(done: Done): void {
    const removed = [...this.#valid.splice(1), ...this.#invalid.splice(0)];
    if (removed.length === 0) done();
    else this.#disk.removeAll(removed, done);
  }

  /** See {@link SnapshotReader.chunks}. */
  chunksOf(meta: SnapshotMeta): ReturnType<SnapshotReader['chunks']> {
    return chunksOf(this.#disk, snapshotName(meta));
  }

  /** @param tag distinguishes the temporary file from others for the same state. */
  create(meta: SnapshotMeta, tag = ''): SnapshotWriter {
    const published = (name: string, done: Done) => this.#published(name, done);
    return new SnapshotWriter(this.#disk, this.#identity, { meta, tag, published });
  }

  #published(name: string, done: Done): void {
    const isOther = (other: string) => other !== name;
    const newestFirst = [name, ...this.#valid.filter(isOther)].sort().reverse();
    this.#valid = newestFirst.slice(0, snapshotsKept);
    const removed = [...newestFirst.slice(snapshotsKept), ...this.#invalid.filter(isOther)];
    this.#invalid = [];
    if (removed.length === 0) done();
    else this.#disk.removeAll(removed, done);
  }
}

function indexOf(name = ''): number {
  return parseSnapshotName(name)?.index ?? 0;
}

function verifyChunks(snapshot: SnapshotReader): void {
  for (const _chunk of snapshot.chunks());
}
