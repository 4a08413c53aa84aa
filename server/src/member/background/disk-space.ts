import type { Machine } from '../../core/machine.ts';
import type { DiskRoom } from '../../storage/disk-room.ts';
import type { SnapshotFiles } from '../../storage/snapshots/snapshot-files.ts';
import type { Wal } from '../../storage/wal/wal.ts';
import type { MemberOptions } from '../options.ts';
import type { Snapshots } from '../snapshots/snapshots.ts';
import { clearedAt, mebibytes } from './quota.ts';

export interface DiskSpaceHost {
  readonly options: Pick<MemberOptions, 'autoCompaction' | 'tickMs'>;
  readonly wal: Wal;
  readonly snapshots: Snapshots;
  readonly machine: Machine;
  readonly appliedIndex: number;
  wakeUp(): void;
  fail(error: Error): void;
}

/** A disk must hold the last snapshot, the next one, and the log between them. */
const snapshotsPerDisk = 3;
/** A key takes at least this much more in memory than in a snapshot. */
const memoryOnlyBytes = 112;
/** What happens when fewer segments than these would fit beside the next snapshot. */
const segmentsLeft = { reclaim: 6, logWaits: 3, full: 1 } as const;
/** Other programs may fill the disk of an idle member. */
const measureMs = 5_000;
/** A file system may report the space of a deleted file late. */
const fullAfterTicks = 3;

/** What makes room: to delete what the newest snapshot covers, or to save a newer snapshot. */
type Remedy = 'none' | 'inProgress' | 'removeOlder' | 'saveSnapshot';

/**
 * Keeps the files of a member within its disk. As room gets short, history is compacted, then the
 * spare snapshot and its log go, and then the log waits for a snapshot. The disk counts as full
 * only if none of these helps.
 */
export class DiskSpace {
  readonly #host: DiskSpaceHost;
  readonly #files: SnapshotFiles;
  readonly #saveSnapshot: () => void;
  #room: DiskRoom;
  #measuredAtLogBytes = 0;
  #ticksSinceMeasured = 0;
  #fullTicks = 0;
  #isRemoving = false;
  #wasWorking = false;
  #isLogWaiting = false;

  constructor(host: DiskSpaceHost, files: SnapshotFiles, saveSnapshot: () => void) {
    this.#host = host;
    this.#files = files;
    this.#saveSnapshot = saveSnapshot;
    this.#room = host.wal.measureRoom();
    host.wal.waitsForRoom = () => {
      this.#measure();
      this.#isLogWaiting = !this.#leaves(segmentsLeft.logWaits) && this.#remedy() !== 'none';
      return this.#isLogWaiting;
    };
  }

  get freeBytes(): number {
    return this.#room.freeBytes;
  }

  /** True if no compaction would make enough room. */
  get isFull(): boolean {
    return this.#fullTicks >= fullAfterTicks;
  }

  get fullTicks(): number {
    return this.#fullTicks;
  }

  /** True if the state must not grow before it is compacted or the disk has more room. */
  get isExceeded(): boolean {
    return this.#snapshotBytes >= this.#snapshotBytesMax;
  }

  /**
   * What the existing keys leave for history, which may take half of it. Infinity if they leave
   * nothing, because history is not given up for a disk that is full without it.
   */
  get roomBytes(): number {
    const bytes = this.#snapshotBytesMax - this.#lastingBytes;
    if (bytes <= 0) return Infinity;
    return Math.max(0, bytes - 2 * this.#host.machine.store.repeatedKeyBytes);
  }

  /** A snapshot from the leader must wait for this, because it may need the room. */
  get isRemoving(): boolean {
    return this.#isRemoving;
  }

  get fitsSnapshot(): boolean {
    return this.#leaves(segmentsLeft.full);
  }

  problems(): string[] {
    if (!this.isFull) return [];
    return [
      `the disk of ${this.#host.wal.location} is nearly full, with ${mebibytes(this.freeBytes)} MiB free: free disk space, or delete keys`,
    ];
  }

  tick(): void {
    const isDue = ++this.#ticksSinceMeasured * this.#host.options.tickMs >= measureMs;
    if (isDue || this.#fullTicks > 0) this.#measure();
    const part = this.isFull ? clearedAt : 1;
    this.#fullTicks = this.#lastingBytes >= part * this.#snapshotBytesMax ? this.#fullTicks + 1 : 0;
  }

  /** Must be called only between two commands. */
  step(): void {
    const { wal } = this.#host;
    const hasGrown = wal.appendedBytes - this.#measuredAtLogBytes >= this.#room.segmentBytes / 4;
    if (hasGrown || this.#wasWorking !== this.#isWorking) this.#measure();
    const remedy = this.#leaves(segmentsLeft.reclaim) ? 'none' : this.#remedy();
    if (remedy === 'removeOlder') this.#removeOlder();
    if (remedy === 'saveSnapshot') this.#saveSnapshot();
    this.#wasWorking = this.#isWorking;
    if (this.#isLogWaiting && !this.#isWorking) wal.resume();
  }

  get #isWorking(): boolean {
    return this.#isRemoving || this.#host.snapshots.isBusy || this.#host.wal.isReleasing;
  }

  get #memoryOnlyBytes(): number {
    return this.#host.machine.store.keys * memoryOnlyBytes;
  }

  /** At least the size that a snapshot would have now. */
  get #snapshotBytes(): number {
    const { stateBytes, store } = this.#host.machine;
    return stateBytes + store.repeatedKeyBytes - this.#memoryOnlyBytes;
  }

  get #snapshotBytesMax(): number {
    const { freeBytes, totalBytes, segmentBytes } = this.#room;
    const isStuck = !this.fitsSnapshot && this.#remedy() === 'none';
    const fitting = isStuck ? freeBytes - segmentsLeft.full * segmentBytes : Infinity;
    return Math.min(totalBytes / snapshotsPerDisk, fitting);
  }

  /** The part of a snapshot that no automatic compaction removes. */
  get #lastingBytes(): number {
    const { machine, options } = this.#host;
    if (options.autoCompaction.mode === 'off') return this.#snapshotBytes - machine.archive.bytes;
    return machine.store.liveBytes + machine.leases.bytes - this.#memoryOnlyBytes;
  }

  /** Returns whether the rest of the next snapshot leaves room for so many segments. */
  #leaves(segments: number): boolean {
    const rest = Math.max(0, this.#snapshotBytes - this.#host.snapshots.writtenBytes);
    return this.#room.freeBytes - rest >= segments * this.#room.segmentBytes;
  }

  #remedy(): Remedy {
    const { wal, snapshots, appliedIndex } = this.#host;
    const { newestIndex } = this.#files;
    if (this.#isRemoving) return 'inProgress';
    if (this.#files.holdsBefore(newestIndex) || wal.releasable(newestIndex) > 0)
      return 'removeOlder';
    if (this.#isWorking) return 'inProgress';
    const hasShrunk = snapshots.lastBytes > 2 * this.#snapshotBytes + this.#room.segmentBytes;
    const helps = appliedIndex > newestIndex && (hasShrunk || wal.releasable(appliedIndex) > 0);
    return helps && this.fitsSnapshot ? 'saveSnapshot' : 'none';
  }

  #removeOlder(): void {
    const { newestIndex } = this.#files;
    this.#isRemoving = true;
    this.#files.removeOlder((error) => {
      if (error !== undefined) return this.#host.fail(error);
      this.#host.wal.release(newestIndex, () => {
        this.#isRemoving = false;
        this.#measure();
        this.#host.wakeUp();
      });
    });
  }

  #measure(): void {
    this.#room = this.#host.wal.measureRoom();
    this.#measuredAtLogBytes = this.#host.wal.appendedBytes;
    this.#ticksSinceMeasured = 0;
  }
}
