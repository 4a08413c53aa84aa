import { crc32c } from '../../core/base/crc32c.ts';
import type { SnapshotMeta } from '../../core/raft/types.ts';
import type { Disk, DiskFile } from '../../io-interfaces.ts';
import { describeMismatch, type StorageIdentity, storageFormat } from '../directory-identity.ts';
import { CorruptionError, DataDirectoryError } from '../errors.ts';
import { type Frame, frameBytes, frameHeaderBytes, readFrame, viewOf } from '../frame.ts';
import {
  chunkBytesMax,
  frameCrcBytes,
  headerBytesMax,
  parseSnapshotName,
  snapshotKind,
} from './snapshot-format.ts';

const decoder = new TextDecoder();

export function snapshotNamesNewestFirst(disk: Disk): string[] {
  // The numbers in the names have a fixed width, so the names sort by index.
  return disk
    .list()
    .filter((name) => parseSnapshotName(name) !== undefined)
    .sort()
    .reverse();
}

export interface SnapshotReader {
  readonly name: string;
  readonly meta: SnapshotMeta;
  readonly fileBytes: number;
  /**
   * Verifies and yields the chunks. Each chunk overwrites the previous one in memory. The data is
   * only valid if the iteration completes.
   * @throws CorruptionError if the file is damaged.
   */
  chunks(): Generator<Uint8Array, void, undefined>;
}

/**
 * Opens a snapshot file, verifying only its header.
 * @throws CorruptionError if the header is damaged.
 * @throws DataDirectoryError for a snapshot of another member or in a newer format.
 */
export function readSnapshot(disk: Disk, name: string, identity: StorageIdentity): SnapshotReader {
  const file = disk.open(name, 'read');
  try {
    const frames = new FrameReader(disk, file);
    const meta = metaOf(disk, name, frames, identity);
    return { name, meta, fileBytes: file.size(), chunks: () => chunksOf(disk, name) };
  } finally {
    file.close();
  }
}

function metaOf(
  disk: Disk,
  name: string,
  frames: FrameReader,
  identity: StorageIdentity,
): SnapshotMeta {
  const frame = frames.next(snapshotKind.header, headerBytesMax);
  // The cast is safe: the checksum proves that Lockstep wrote the header.
  const header: StorageIdentity & { format: number; meta: SnapshotMeta } = JSON.parse(
    decoder.decode(frame.payload),
  );
  const filePath = `${disk.location}/${name}`;
  if (header.format > storageFormat) {
    throw new DataDirectoryError(
      `${filePath} was written by a newer version of Lockstep (format ${header.format}; this ` +
        `build supports up to ${storageFormat}). Start the member with that version or later.`,
    );
  }
  const difference = describeMismatch(header, identity);
  if (difference !== undefined) {
    throw new DataDirectoryError(
      `${filePath} does not match this data directory: ${difference}. Restore the files that belong to this member, or ` +
        'choose a different --data-dir.',
    );
  }
  const named = parseSnapshotName(name);
  if (named?.index !== header.meta.index || named.term !== header.meta.term) {
    throw frames.damage(
      0,
      `it contains the snapshot at index ${header.meta.index}, which does not match its file name`,
    );
  }
  return header.meta;
}

export function* chunksOf(disk: Disk, name: string): Generator<Uint8Array, void, undefined> {
  const file = disk.open(name, 'read');
  try {
    const frames = new FrameReader(disk, file);
    frames.next(snapshotKind.header, headerBytesMax);
    let bytes = 0;
    for (let count = 0; ; count++) {
      const { chain } = frames;
      const frame = frames.next(undefined, chunkBytesMax);
      if (frame.index !== count) throw frames.damage(frames.start, `chunk ${count} is missing`);
      if (frame.kind === snapshotKind.trailer) {
        checkTotals(frames, frame, { bytes, chain });
        return;
      }
      bytes += frame.payload.length;
      yield frame.payload;
    }
  } finally {
    file.close();
  }
}

function checkTotals(
  frames: FrameReader,
  trailer: Frame,
  read: { readonly bytes: number; readonly chain: number },
): void {
  const view = viewOf(trailer.payload);
  const same =
    Number(view.getBigUint64(0, true)) === trailer.index &&
    Number(view.getBigUint64(8, true)) === read.bytes &&
    view.getUint32(16, true) === read.chain;
  if (!same) throw frames.damage(frames.start, 'the chunks do not match the trailer');
  if (!frames.atEnd)
    throw frames.damage(frames.offset, 'there is unexpected data after the last record');
}

class FrameReader {
  readonly #disk: Disk;
  readonly #file: DiskFile;
  readonly #size: number;
  readonly #head = new Uint8Array(frameHeaderBytes);
  #buffer = new Uint8Array(0);
  /** The start of the last frame that was read, and its end. */
  start = 0;
  offset = 0;
  chain = 0;

  constructor(disk: Disk, file: DiskFile) {
    this.#disk = disk;
    this.#file = file;
    this.#size = file.size();
  }

  get atEnd(): boolean {
    return this.offset === this.#size;
  }

  next(kind: number | undefined, payloadBytesMax: number): Frame {
    this.start = this.offset;
    const head = this.#file.read(this.offset, frameHeaderBytes, this.#head);
    if (head.length < frameHeaderBytes) throw this.damage(this.offset, 'the file is truncated');
    const length = viewOf(head).getUint32(4, true);
    if (length > payloadBytesMax) throw this.damage(this.offset, 'a length is out of range');
    const size = frameBytes(length);
    if (size > this.#size - this.offset) throw this.damage(this.offset, 'the file is truncated');
    if (this.#buffer.length < size) this.#buffer = new Uint8Array(size);
    const bytes = this.#file.read(this.offset, size, this.#buffer);
    if (bytes.length < size) throw this.damage(this.offset, 'the file is truncated');
    const frame = readFrame({ bytes, view: viewOf(bytes) }, 0, 0);
    if (typeof frame === 'string') throw this.damage(this.offset, 'a checksum does not match');
    const known = frame.kind === snapshotKind.chunk || frame.kind === snapshotKind.trailer;
    if (kind === undefined ? !known : frame.kind !== kind) {
      throw this.damage(this.offset, `unexpected record of kind ${frame.kind}`);
    }
    this.chain = crc32c(bytes, 0, frameCrcBytes, this.chain);
    this.offset += bytes.length;
    return frame;
  }

  damage(offset: number, what: string): CorruptionError {
    const { name: file } = this.#file;
    return new CorruptionError({ location: this.#disk.location, file, offset, what });
  }
}
