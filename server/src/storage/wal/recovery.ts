import type { Entry, HardState } from '../../core/raft/types.ts';
import type { Disk } from '../../io-interfaces.ts';
import { describeMismatch, type StorageIdentity } from '../directory-identity.ts';
import { CorruptionError, DataDirectoryError, IncompleteDataError } from '../errors.ts';
import { endOfContent, type Frame } from '../frame.ts';
import type { LogPoint } from './batch.ts';
import { checksumSeed, hardStateOf, isBefore, type Position, recordKind } from './record.ts';
import {
  highestDurable,
  readSegmentHeader,
  type SegmentHeader,
  scanSegment,
  segmentName,
  sequenceOf,
} from './segment.ts';

const sharedBufferBytes = 256 * 1024;

export interface SegmentInfo {
  readonly sequence: number;
  /**
   * The lowest entry index in the segment; 0 if a snapshot has replaced entries, Infinity if there
   * are none.
   */
  indexMin: number;
  /** The highest entry index in the segment; 0 if there are no entries. */
  indexMax: number;
}

/** The content of the log files, before an unfinished write is truncated. */
export interface Recovery {
  readonly segments: readonly SegmentInfo[];
  /** The end of the valid data, in the last of `segments`. */
  readonly end: Position;
  /** The end of an unfinished write after `end`. Only zeros follow in this segment. */
  readonly contentEnd: number;
  readonly nextPrepared: boolean;
  /** Files to remove, because they are no longer part of the log. */
  readonly leftovers: readonly string[];
  readonly hardState: HardState;
  /** The entry before the first one in `entries`. The term is 0 if unknown. */
  readonly base: LogPoint;
  readonly entries: readonly Entry[];
}

/**
 * Reads the log. Each batch records up to which position the log was durable. All data up to the
 * highest such position must be valid. After it, the log ends at the first invalid frame: the last
 * batch was still being written, and its pages may have reached the disk in any order or not at
 * all.
 * @param snapshotIndex the entries up to it are checked, but not returned.
 * @throws CorruptionError if durable data is damaged.
 * @throws DataDirectoryError if there is no log, or the log belongs to another member.
 */
export function recoverLog(disk: Disk, identity: StorageIdentity, snapshotIndex: number): Recovery {
  const names = disk.list();
  const leftovers = names.filter((name) => name.startsWith('wal-') && name.endsWith('.tmp'));
  const sequences = names.map(sequenceOf).filter((sequence) => sequence !== undefined);
  const run = segmentsAfterLastGap(sequences.sort((left, right) => left - right));
  for (const sequence of sequences) {
    if (!run.includes(sequence)) leftovers.push(segmentName(sequence));
  }
  if (run.length === 0) {
    throw new IncompleteDataError(
      `${disk.location} was initialized for a member, but its log files (wal-*.log) are missing.`,
    );
  }
  const reader = new LogReader(disk, identity, snapshotIndex);
  const recovery = reader.read(run, leftovers);
  reader.close();
  return recovery;
}

/**
 * Returns the segments after the last gap in the numbers. Segments before a gap were already
 * released: some file systems do not preserve the order of removals.
 */
function segmentsAfterLastGap(sequences: readonly number[]): number[] {
  let start = 0;
  sequences.forEach((sequence, at) => {
    if (at > 0 && sequence !== (sequences[at - 1] ?? 0) + 1) start = at;
  });
  return sequences.slice(start);
}

class LogReader {
  readonly #disk: Disk;
  readonly #identity: StorageIdentity;
  readonly #seed: number;
  readonly #snapshotIndex: number;
  readonly #segments: SegmentInfo[] = [];
  #base: LogPoint = { index: 0, term: 0 };
  #entries: Entry[] = [];
  #hardState: HardState = { term: 0, vote: '', commit: 0 };
  #buffer = new Uint8Array(0);
  /** The unused part of the buffer that holds the latest payloads. */
  #freeSpace = new Uint8Array(0);
  /** Caches the last segment read, because the end of the log is read several times. */
  #lastRead: { readonly sequence: number; readonly bytes: Uint8Array } | undefined;

  constructor(disk: Disk, identity: StorageIdentity, snapshotIndex: number) {
    this.#disk = disk;
    this.#identity = identity;
    this.#seed = checksumSeed(identity);
    this.#snapshotIndex = snapshotIndex;
  }

  /** Frees the buffer now, because an idle member may never collect garbage again. */
  close(): void {
    this.#buffer.buffer.transfer(0);
  }

  read(run: readonly number[], leftovers: string[]): Recovery {
    let end: Position = { sequence: run[0] ?? 0, offset: 0 };
    let contentEnd = 0;
    let remaining: readonly number[] = [];
    for (const [at, sequence] of run.entries()) {
      const bytes = this.#bytesOf(sequence);
      const header = this.#headerOf(bytes, sequence);
      if (header === undefined) {
        // This segment has no complete batch, so the log ends in the previous segment.
        remaining = run.slice(at);
        break;
      }
      if (at === 0) {
        this.#base = header.base;
        this.#hardState = header.hardState;
      } else this.#checkComplete(end, header);
      const scan = this.#scan(bytes, sequence);
      end = { sequence, offset: scan.end };
      contentEnd = endOfContent(bytes, scan.end);
      if (!scan.clean && !this.#isContinued(end, run[at + 1])) {
        remaining = run.slice(at + 1);
        break;
      }
    }
    if (this.#segments.length === 0) {
      throw this.#corruptionError({ sequence: end.sequence, offset: 0 }, 'its header is invalid');
    }
    const next = this.#checkAfterEnd(end, remaining);
    for (const sequence of remaining) {
      if (sequence !== next) leftovers.push(segmentName(sequence));
    }
    return {
      segments: this.#segments,
      end,
      contentEnd,
      nextPrepared: next !== undefined,
      leftovers,
      hardState: this.#hardState,
      base: this.#base,
      entries: this.#entries,
    };
  }

  /** Reads a whole segment file. The returned view is valid until the next call. */
  #bytesOf(sequence: number): Uint8Array {
    if (this.#lastRead?.sequence === sequence) return this.#lastRead.bytes;
    const file = this.#disk.open(segmentName(sequence), 'read');
    try {
      const size = file.size();
      if (this.#buffer.length < size) this.#buffer = new Uint8Array(size);
      const bytes = file.read(0, size, this.#buffer);
      this.#lastRead = { sequence, bytes };
      return bytes;
    } finally {
      file.close();
    }
  }

  #headerOf(bytes: Uint8Array, sequence: number): SegmentHeader | undefined {
    const header = readSegmentHeader(bytes);
    if (typeof header === 'string') return undefined;
    const difference = describeMismatch(header.identity, this.#identity);
    if (difference !== undefined) {
      throw new DataDirectoryError(
        `${this.#disk.location}/${segmentName(sequence)} does not match this data directory: ${difference}. ` +
          'Restore the files that belong to this member, or choose a different --data-dir.',
      );
    }
    if (header.sequence !== sequence) {
      throw this.#corruptionError(
        { sequence, offset: 0 },
        `it was written as segment ${header.sequence}`,
      );
    }
    return header;
  }

  #scan(bytes: Uint8Array, sequence: number): { end: number; clean: boolean } {
    const info: SegmentInfo = { sequence, indexMin: Infinity, indexMax: 0 };
    this.#segments.push(info);
    return scanSegment({ bytes, sequence, seed: this.#seed }, (frame, offset) => {
      this.#apply(frame, { sequence, offset });
      const isEntry = frame.kind === recordKind.command || frame.kind === recordKind.membership;
      if (isEntry && frame.index > info.indexMax) info.indexMax = frame.index;
      if (isEntry) info.indexMin = Math.min(info.indexMin, frame.index);
      else if (frame.kind === recordKind.reset) info.indexMin = 0;
    });
  }

  #apply(frame: Frame, position: Position): void {
    switch (frame.kind) {
      case recordKind.hardState:
        this.#hardState = hardStateOf(frame);
        return;
      case recordKind.reset:
        this.#base = { index: frame.index, term: frame.term };
        this.#entries = [];
        return;
      case recordKind.command:
      case recordKind.membership:
        this.#addEntry(frame, position);
        return;
      default:
        throw new DataDirectoryError(
          `${this.#disk.location}/${segmentName(position.sequence)} contains a record ` +
            `of unknown kind ${frame.kind} at offset ${position.offset}, so it was written ` +
            'by a newer version of Lockstep. Start the member with that version or later.',
        );
    }
  }

  #addEntry(frame: Frame, position: Position): void {
    const { index, term } = frame;
    const last = this.#base.index + this.#entries.length;
    if (index > last + 1) {
      throw this.#corruptionError(position, `entry ${index} follows entry ${last}`);
    }
    if (index <= this.#snapshotIndex) {
      this.#base = { index, term };
      this.#entries.length = 0;
      return;
    }
    if (index <= this.#base.index) {
      this.#base = { index: index - 1, term: 0 };
      this.#entries = [];
    } else if (index <= last) this.#entries.length = index - this.#base.index - 1;
    const kind = frame.kind === recordKind.command ? 'command' : 'membership';
    this.#entries.push({ index, term, kind, payload: this.#copyOf(frame.payload) });
  }

  /** Small payloads share buffers, since one of their own would double the size of an entry. */
  #copyOf(payload: Uint8Array): Uint8Array {
    const { length } = payload;
    if (length > sharedBufferBytes / 16) return payload.slice();
    if (length > this.#freeSpace.length)
      this.#freeSpace = new Uint8Array(Math.min(sharedBufferBytes, this.#buffer.length));
    const copy = this.#freeSpace.subarray(0, length);
    this.#freeSpace = this.#freeSpace.subarray(length);
    copy.set(payload);
    return copy;
  }

  /**
   * Returns true if the next segment continues at `end`. The data after `end` then does not belong
   * to an unfinished write.
   */
  #isContinued(end: Position, next: number | undefined): boolean {
    if (next === undefined) return false;
    return this.#headerOf(this.#bytesOf(next), next)?.previousEnd === end.offset;
  }

  /**
   * Throws unless a segment ends where the next one's header says. It was fully durable before the
   * next was started, so a mismatch is corruption.
   */
  #checkComplete(end: Position, next: SegmentHeader): void {
    if (end.offset !== next.previousEnd) {
      throw this.#lostDataError(end, { sequence: end.sequence, offset: next.previousEnd });
    }
  }

  /**
   * Checks the data after the end of the log. Durable data is damaged if a later batch records that
   * the log was durable beyond `end`. Returns the number of the prepared segment, if any.
   */
  #checkAfterEnd(end: Position, remaining: readonly number[]): number | undefined {
    let highest = this.#highestDurable(this.#bytesOf(end.sequence), end);
    let prepared: number | undefined;
    let headerDamaged = false;
    for (const sequence of remaining) {
      const bytes = this.#bytesOf(sequence);
      if (endOfContent(bytes, 0) === 0) {
        if (sequence === end.sequence + 1) prepared = sequence;
        continue;
      }
      const found = this.#highestDurable(bytes, { sequence, offset: 0 });
      if (found === undefined) continue;
      if (highest === undefined || isBefore(highest, found)) highest = found;
      headerDamaged = true;
    }
    if (highest === undefined || !isBefore(end, highest)) return prepared;
    const clean = headerDamaged && highest.sequence > end.sequence && this.#endsClean(end);
    throw this.#lostDataError(clean ? { sequence: end.sequence + 1, offset: 0 } : end, highest);
  }

  #endsClean(end: Position): boolean {
    return endOfContent(this.#bytesOf(end.sequence), end.offset) === end.offset;
  }

  #highestDurable(bytes: Uint8Array, from: Position): Position | undefined {
    return highestDurable({ bytes, sequence: from.sequence, seed: this.#seed }, from.offset);
  }

  #lostDataError(at: Position, durable: Position): CorruptionError {
    const syncedUpTo =
      durable.sequence === at.sequence
        ? `offset ${durable.offset}`
        : `offset ${durable.offset} of ${segmentName(durable.sequence)}`;
    return this.#corruptionError(
      at,
      `no valid record was found, although the log had been synced up to ${syncedUpTo}`,
    );
  }

  #corruptionError(position: Position, what: string): CorruptionError {
    const file = segmentName(position.sequence);
    return new CorruptionError({
      location: this.#disk.location,
      file,
      offset: position.offset,
      what,
    });
  }
}
