import type { SnapshotFiles } from '../storage/snapshots/snapshot-files.ts';
import type { Wal } from '../storage/wal/wal.ts';

export interface ErasureEvents {
  saveSnapshot(): void;
  /** Returns an upper bound on the size of a snapshot. */
  stateBytes(): number;
  /** Called once if the erasure must wait for `bytes` more free space. */
  postponed(bytes: number): void;
  /** Called when the next step is possible. */
  changed(): void;
  failed(error: Error): void;
}

/**
 * Deletes the files that may hold erased values. It starts a new WAL segment, takes a snapshot that
 * covers the older segments, then deletes those and the older snapshots. Each step is derived from
 * the files on disk, so the work resumes after a crash.
 */
export class DiskErasure {
  readonly #wal: Wal;
  readonly #files: SnapshotFiles;
  readonly #events: ErasureEvents;
  #isRemoving = false;
  /** Log indexes of the last erasure started, and the last one postponed for lack of disk space. */
  #begunIndex = 0;
  #postponedIndex = 0;

  constructor(wal: Wal, files: SnapshotFiles, events: ErasureEvents) {
    this.#wal = wal;
    this.#files = files;
    this.#events = events;
  }

  /**
   * Returns true if files on disk may still hold erased values.
   * @param index the log index of the latest erasure; 0 if there was none.
   */
  isPending(index: number): boolean {
    return (
      index > 0 && (this.#isRemoving || this.#files.holdsBefore(index) || this.#wal.holds(index))
    );
  }

  /**
   * Runs the next step of a pending erasure. Must not be called while a snapshot is being saved or
   * received.
   */
  step(index: number, appliedIndex: number): void {
    if (this.#isRemoving || !this.isPending(index) || !this.#hasSpace(index)) return;
    const needed = this.#wal.closeUpTo(index, this.#events.changed);
    if (needed === undefined || appliedIndex < needed) return;
    if (this.#files.newestIndex < needed) return this.#events.saveSnapshot();
    this.#isRemoving = true;
    this.#files.removeOlder((error) => {
      if (error !== undefined) return this.#events.failed(error);
      this.#wal.release(needed, () => {
        this.#isRemoving = false;
      });
    });
  }

  /**
   * Returns true if there is disk space for the extra snapshot. All members erase at the same time,
   * so running out would stop the whole cluster.
   */
  #hasSpace(index: number): boolean {
    if (this.#begunIndex === index || this.#files.newestIndex >= index) return true;
    const shortfall = this.#events.stateBytes() - this.#wal.spareBytes;
    if (shortfall <= 0) this.#begunIndex = index;
    else if (this.#postponedIndex !== index) {
      this.#postponedIndex = index;
      this.#events.postponed(shortfall);
    }
    return shortfall <= 0;
  }
}
