import type { Disk } from '../io-interfaces.ts';

const mebibyte = 1024 * 1024;
/**
 * The disk should hold at least this many WAL segments. The log is deleted in whole segments, so a
 * small disk needs small ones.
 */
const segmentsPerDisk = 32;

export interface DiskCapacity {
  readonly freeBytes: number;
  /** The free space plus the size of the member's files. */
  readonly totalBytes: number;
  /** The size of a new log segment. */
  readonly segmentBytes: number;
}

export function measureDisk(disk: Disk, segmentBytesMax: number): DiskCapacity {
  const freeBytes = disk.freeBytes?.() ?? Infinity;
  const totalBytes = freeBytes + (disk.usedBytes?.() ?? 0);
  const mebibytes = Math.max(1, Math.floor(totalBytes / segmentsPerDisk / mebibyte));
  return { freeBytes, totalBytes, segmentBytes: Math.min(segmentBytesMax, mebibytes * mebibyte) };
}
