import type { MemberId } from '@lockstep/client/protocol';
import type { Raft } from '../../core/raft/raft.ts';
import type { Machine } from '../../core/state-machine.ts';
import type { DiskCapacity } from '../../storage/disk-capacity.ts';
import type { SnapshotFiles } from '../../storage/snapshots/snapshot-files.ts';
import type { Wal } from '../../storage/wal/wal.ts';
import type { MemberOptions } from '../options.ts';
import type { Links } from '../peers/links.ts';
import type { Snapshots } from '../snapshots/snapshots.ts';
import { type Limit, majorityBytes } from './quorum-capacity.ts';
import { clearThreshold, mebibytes } from './quota.ts';

export interface DiskSpaceContext {
  readonly options: Pick<MemberOptions, 'autoCompaction' | 'memberId' | 'tickMs'>;
  readonly raft: Pick<Raft, 'membership' | 'leader'>;
  readonly links: Pick<Links, 'peer' | 'announce'>;
  readonly wal: Wal;
  readonly snapshots: Snapshots;
  readonly machine: Machine;
  readonly appliedIndex: number;
  wakeUp(): void;
  fail(error: Error): void;
}

/**
 * A snapshot may take a third of the disk, which must hold the last snapshot, the next one, and the
 * log between them.
 */
const snapshotsPerDisk = 3;
/** A key takes at least this much more in memory than in a snapshot. */
const memoryOnlyBytes = 112;
/**
 * Free space thresholds, in WAL segments left after reserving space for the next snapshot: start
 * reclaiming space, pause the WAL, and consider the disk full.
 */
const segmentsLeft = { reclaim: 6, logWaits: 3, full: 1 } as const;
/** How often free space is measured even while idle, since other programs may fill the disk. */
const measureMs = 5_000;
/**
 * The disk counts as full only after this many ticks, because a file system may be slow to report
 * freed space.
 */
const fullAfterTicks = 3;
/** By this long after startup, a member has heard from every running peer. */
const startupGraceMs = 60_000;
/** Peers are notified immediately when the disk's limit changes by this fraction. */
const announceThreshold = 1 / 16;

/**
 * How to free disk space: delete the files that the newest snapshot covers, or save a new snapshot.
 */
type Remedy = 'none' | 'inProgress' | 'removeOlder' | 'saveSnapshot';

/**
 * Keeps a member's files from filling its disk. As space runs low, the older snapshot and its log
 * are deleted, and then the WAL waits for a new snapshot. History is compacted only if a majority
 * is low on space, so a single such member continues until its disk is full.
 */
export class DiskSpace {
  readonly #member: DiskSpaceContext;
  readonly #files: SnapshotFiles;
  readonly #saveSnapshot: () => void;
  #capacity: DiskCapacity;
  #measuredAtLogBytes = 0;
  #ticks = 0;
  #ticksSinceMeasured = 0;
  #fullTicks = 0;
  #announcedBytes = Infinity;
  #isRemoving = false;
  #wasReclaiming = false;
  #isLogWaiting = false;

  constructor(host: DiskSpaceContext, files: SnapshotFiles, saveSnapshot: () => void) {
    this.#member = host;
    this.#files = files;
    this.#saveSnapshot = saveSnapshot;
    this.#capacity = host.wal.measureDisk();
    host.wal.waitsForSpace = () => {
      this.#measure();
      this.#isLogWaiting = !this.#fitsSegments(segmentsLeft.logWaits) && this.#remedy() !== 'none';
      return this.#isLogWaiting;
    };
  }

  get freeBytes(): number {
    return this.#capacity.freeBytes;
  }

  /** True if compaction could not free enough space. */
  get isFull(): boolean {
    return this.#fullTicks >= fullAfterTicks;
  }

  get fullTicks(): number {
    return this.#fullTicks;
  }

  /** True if the state must not grow until it is compacted or more disk space is available. */
  get isExceeded(): boolean {
    if (this.#snapshotBytes < this.snapshotBytesMax) return false;
    return this.#fullTicks > 0 || this.#snapshotBytes >= majorityBytes(this.limits);
  }

  /** The largest snapshot size that each voter's disk allows. */
  get limits(): readonly Limit[] {
    const { voters } = this.#member.raft.membership;
    return voters.map((id) => ({
      memberId: id,
      bytes: this.#isAbsent(id) ? 0 : this.#limitOf(id),
    }));
  }

  /**
   * Returns true for an unreachable voter that never reported its disk size. It counts as having no
   * space.
   */
  #isAbsent(memberId: MemberId): boolean {
    const { options, links } = this.#member;
    const peer = links.peer(memberId);
    const isUnknown = peer !== undefined && !peer.isUp && peer.diskBytes === undefined;
    return isUnknown && this.#ticks * options.tickMs >= startupGraceMs;
  }

  /**
   * Returns the largest snapshot that a member's disk allows, or Infinity if unknown, which is no
   * reason to discard history.
   */
  #limitOf(memberId: MemberId): number {
    const { options, links } = this.#member;
    if (memberId === options.memberId) return this.snapshotBytesMax;
    return links.peer(memberId)?.diskBytes ?? Infinity;
  }

  /**
   * Returns true if the state is within the cluster's limit but too large for the member's disk.
   */
  isTooSmall(memberId: MemberId): boolean {
    const bytes = this.#snapshotBytes;
    return bytes >= this.#limitOf(memberId) && bytes < majorityBytes(this.limits);
  }

  /**
   * Returns true if the live data is far enough below a member's disk limit that it can't consider
   * itself full.
   */
  hasSpace(memberId: MemberId): boolean {
    return this.#liveBytes < clearThreshold * this.#limitOf(memberId);
  }

  /**
   * Bytes that live keys leave free on a majority's disks. History may use half. Infinity if
   * nothing is left, because discarding history doesn't help disks that are full without it.
   */
  get headroom(): number {
    const bytes = majorityBytes(this.limits) - this.#liveBytes;
    if (bytes <= 0) return Infinity;
    return Math.max(0, bytes - 2 * this.#member.machine.store.repeatedKeyBytes);
  }

  /**
   * True while old snapshots and WAL segments are being deleted. A snapshot from the leader must
   * wait, because it may need the space.
   */
  get isRemoving(): boolean {
    return this.#isRemoving;
  }

  get fitsSnapshot(): boolean {
    return this.#fitsSegments(segmentsLeft.full);
  }

  problems(nameOf: (memberId: MemberId) => string): string[] {
    const learners = this.#member.raft.membership.learners
      .filter((id) => this.isTooSmall(id))
      .map(
        (id) =>
          `member ${nameOf(id)} cannot be promoted from learner because it does not have enough disk space for the keys and their history; free up or add disk space`,
      );
    return [...this.#ownProblems(), ...learners];
  }

  #ownProblems(): string[] {
    const disk = `the disk holding ${this.#member.wal.location}`;
    const free = `(${mebibytes(this.freeBytes)} MiB free)`;
    if (this.isFull) return [`${disk} is nearly full ${free}; free up disk space or delete keys`];
    if (!this.isTooSmall(this.#member.options.memberId)) return [];
    return [
      `${disk} does not have enough space for the keys and their history ${free}. Free up or add disk space, or this member will stop when the disk fills up`,
    ];
  }

  tick(): void {
    this.#ticks++;
    const isDue = ++this.#ticksSinceMeasured * this.#member.options.tickMs >= measureMs;
    if (isDue || this.#fullTicks > 0) this.#measure();
    const part = this.isFull ? clearThreshold : 1;
    this.#fullTicks = this.#liveBytes >= part * this.snapshotBytesMax ? this.#fullTicks + 1 : 0;
    this.#announceChange();
  }

  #announceChange(): void {
    const bytes = Math.max(0, this.snapshotBytesMax);
    const [less, more] = [
      Math.min(bytes, this.#announcedBytes),
      Math.max(bytes, this.#announcedBytes),
    ];
    if (less >= (1 - announceThreshold) * more) return;
    this.#announcedBytes = bytes;
    this.#member.links.announce();
  }

  /**
   * Reclaims disk space if it is running low. Must not be called while a command is partially
   * applied.
   */
  step(): void {
    const { wal } = this.#member;
    const hasGrown =
      wal.appendedBytes - this.#measuredAtLogBytes >= this.#capacity.segmentBytes / 4;
    if (hasGrown || this.#wasReclaiming !== this.#isReclaiming) this.#measure();
    const remedy = this.#needsSpace ? this.#remedy() : 'none';
    if (remedy === 'removeOlder') this.#removeOlder();
    if (remedy === 'saveSnapshot') this.#saveSnapshot();
    this.#wasReclaiming = this.#isReclaiming;
    if (this.#isLogWaiting && !this.#isReclaiming) wal.resume();
  }

  get #needsSpace(): boolean {
    const { freeBytes, totalBytes, segmentBytes } = this.#capacity;
    // A snapshot from the leader doesn't announce its size.
    const incoming = this.#member.snapshots.receiver.isReceiving
      ? totalBytes / snapshotsPerDisk
      : 0;
    return (
      !this.#fitsSegments(segmentsLeft.reclaim) ||
      freeBytes < incoming + segmentsLeft.reclaim * segmentBytes
    );
  }

  get #isReclaiming(): boolean {
    return this.#isRemoving || this.#member.snapshots.isBusy || this.#member.wal.isReleasing;
  }

  get #memoryOnlyBytes(): number {
    return this.#member.machine.store.keys * memoryOnlyBytes;
  }

  /** An upper bound on the size of a snapshot taken now. */
  get #snapshotBytes(): number {
    const { stateBytes, store } = this.#member.machine;
    return stateBytes + store.repeatedKeyBytes - this.#memoryOnlyBytes;
  }

  get snapshotBytesMax(): number {
    const { freeBytes, totalBytes, segmentBytes } = this.#capacity;
    const isStuck = !this.fitsSnapshot && this.#remedy() === 'none';
    const fitting = isStuck ? freeBytes - segmentsLeft.full * segmentBytes : Infinity;
    return Math.min(totalBytes / snapshotsPerDisk, fitting);
  }

  /** The part of a snapshot that no automatic compaction removes. */
  get #liveBytes(): number {
    const { machine, options } = this.#member;
    if (options.autoCompaction.mode === 'off') return this.#snapshotBytes - machine.archive.bytes;
    return machine.store.liveBytes + machine.leases.bytes - this.#memoryOnlyBytes;
  }

  /**
   * Returns true if this many WAL segments fit after reserving space for the rest of the next
   * snapshot.
   */
  #fitsSegments(segments: number): boolean {
    const rest = Math.max(0, this.#snapshotBytes - this.#member.snapshots.writtenBytes);
    return this.#capacity.freeBytes - rest >= segments * this.#capacity.segmentBytes;
  }

  #remedy(): Remedy {
    const { wal, snapshots, appliedIndex } = this.#member;
    const { newestIndex } = this.#files;
    if (this.#isRemoving) return 'inProgress';
    if (this.#files.holdsBefore(newestIndex) || wal.releasable(newestIndex) > 0)
      return 'removeOlder';
    if (this.#isReclaiming) return 'inProgress';
    const hasShrunk = snapshots.lastBytes > 2 * this.#snapshotBytes + this.#capacity.segmentBytes;
    const helps = appliedIndex > newestIndex && (hasShrunk || wal.releasable(appliedIndex) > 0);
    return helps && this.fitsSnapshot ? 'saveSnapshot' : 'none';
  }

  #removeOlder(): void {
    const { newestIndex } = this.#files;
    this.#isRemoving = true;
    this.#files.removeOlder((error) => {
      if (error !== undefined) return this.#member.fail(error);
      this.#member.wal.release(newestIndex, () => {
        this.#isRemoving = false;
        this.#measure();
        this.#member.wakeUp();
      });
    });
  }

  #measure(): void {
    this.#capacity = this.#member.wal.measureDisk();
    this.#measuredAtLogBytes = this.#member.wal.appendedBytes;
    this.#ticksSinceMeasured = 0;
  }
}
