import { crc32c } from '../../core/base/crc32c.ts';
import type { SnapshotMeta } from '../../core/raft/types.ts';
import { type StorageIdentity, storageFormat } from '../directory-identity.ts';
import { BackupError } from '../errors.ts';
import { type Frame, frameBytes, frameHeaderBytes, readFrame, viewOf } from '../frame.ts';
import {
  backupDigestBytes,
  backupPadding,
  chunkBytesMax,
  frameCrcBytes,
  headerBytesMax,
  snapshotKind,
} from './snapshot-format.ts';

/** The member that wrote the backup, and the log position of its state. */
export interface BackupHeader extends StorageIdentity {
  readonly format: number;
  readonly meta: SnapshotMeta;
}

const decoder = new TextDecoder();

/**
 * Verifies a backup while it is received, in pieces of any size: the checksum and the order of all
 * frames, and that the backup is complete. Keeps one frame in memory.
 *
 *   push(bytes) ... ─▶ onChunk(chunk) ... ─▶ finish()
 */
export class BackupDecoder {
  readonly #file: string;
  readonly #onChunk: (chunk: Uint8Array) => void;
  #header: BackupHeader | undefined;
  /** The frame that is being received, or only its header until that is complete. */
  #frameBuffer = new Uint8Array(frameHeaderBytes);
  #bufferedBytes = 0;
  /** The offset of that frame. */
  #offset = 0;
  #state: 'frames' | 'zeros' | 'digest' = 'frames';
  #leftBytes = 0;
  #count = 0;
  #chunkBytes = 0;
  #chainedCrc = 0;
  #hash = 0;

  constructor(file: string, onChunk: (chunk: Uint8Array) => void = () => {}) {
    this.#file = file;
    this.#onChunk = onChunk;
  }

  get header(): BackupHeader | undefined {
    return this.#header;
  }

  /** The checksum of the state. It equals `hash()` of a member at the same log index. */
  get hash(): number {
    return this.#hash;
  }

  /** Bytes of state received so far, without frame headers. */
  get chunkBytes(): number {
    return this.#chunkBytes;
  }

  /** @throws BackupError if the backup is damaged. */
  push(bytes: Uint8Array): void {
    let at = 0;
    while (at < bytes.length) {
      if (this.#state === 'frames') at = this.#readFrameBytes(bytes, at);
      else at = this.#readTail(bytes, at);
    }
  }

  /** Call this after the last `push`. @throws BackupError if the backup is incomplete. */
  finish(): BackupHeader {
    const end = this.#offset + this.#bufferedBytes;
    if (this.#header === undefined) {
      throw this.#fault(0, this.#withFormatHint(`the file is truncated after ${end} bytes`));
    }
    if (this.#bufferedBytes > 0) {
      const what = `the file ends ${this.#bufferedBytes} bytes into this record`;
      throw this.#fault(this.#offset, `${what}, so it is truncated or corrupt`);
    }
    if (this.#state === 'frames') {
      throw this.#fault(end, 'the file is truncated');
    }
    const isDigestTruncated = this.#state === 'digest' && this.#leftBytes % backupDigestBytes !== 0;
    if (this.#state === 'zeros' || isDigestTruncated) {
      throw this.#fault(end, 'the file is truncated');
    }
    return this.#header;
  }

  /** Collects the bytes of a frame. @returns the position of the next byte to read. */
  #readFrameBytes(bytes: Uint8Array, at: number): number {
    const frame = this.#frameBuffer;
    const end = Math.min(bytes.length, at + frame.length - this.#bufferedBytes);
    frame.set(bytes.subarray(at, end), this.#bufferedBytes);
    this.#bufferedBytes += end - at;
    if (this.#bufferedBytes < frame.length) return end;
    if (frame.length === frameHeaderBytes) {
      const length = viewOf(frame).getUint32(4, true);
      const most = this.#header === undefined ? headerBytesMax : chunkBytesMax;
      if (length > most)
        throw this.#fault(this.#offset, this.#withFormatHint('a length is out of range'));
      if (length > 0) {
        // Each frame has its own buffer, because `onChunk` may keep the payload.
        this.#frameBuffer = new Uint8Array(frameBytes(length));
        this.#frameBuffer.set(frame);
        return end;
      }
    }
    this.#frame(frame);
    this.#offset += frame.length;
    this.#frameBuffer = new Uint8Array(frameHeaderBytes);
    this.#bufferedBytes = 0;
    if (this.#state === 'zeros') this.#beginPadding();
    return end;
  }

  #frame(bytes: Uint8Array): void {
    const frame = readFrame({ bytes, view: viewOf(bytes) }, 0, 0);
    if (typeof frame === 'string') {
      throw this.#fault(this.#offset, this.#withFormatHint('a checksum does not match'));
    }
    const chain = this.#chainedCrc;
    this.#chainedCrc = crc32c(bytes, 0, frameCrcBytes, chain);
    if (this.#header === undefined) return this.#readHeader(frame);
    if (frame.index !== this.#count) {
      throw this.#fault(this.#offset, `chunk ${this.#count} is missing`);
    }
    if (frame.kind === snapshotKind.trailer) return this.#readTrailer(frame, chain);
    if (frame.kind !== snapshotKind.chunk) {
      throw this.#fault(this.#offset, `unexpected record of kind ${frame.kind}`);
    }
    this.#count++;
    this.#chunkBytes += frame.payload.length;
    this.#hash = crc32c(frame.payload, 0, frame.payload.length, this.#hash);
    this.#onChunk(frame.payload);
  }

  #withFormatHint(what: string): string {
    return this.#offset === 0 ? `${what}, so it may not be a Lockstep snapshot` : what;
  }

  #readHeader(frame: Frame): void {
    if (frame.kind !== snapshotKind.header) {
      throw this.#fault(this.#offset, `unexpected record of kind ${frame.kind}`);
    }
    // The cast is safe: the checksum proves that Lockstep wrote the header.
    const header: BackupHeader = JSON.parse(decoder.decode(frame.payload));
    if (header.format > storageFormat) {
      throw this.#fault(
        this.#offset,
        `the file uses format ${header.format} from a newer version of Lockstep, but this build supports only up to ${storageFormat}`,
      );
    }
    this.#header = header;
  }

  #readTrailer(trailer: Frame, chain: number): void {
    const view = viewOf(trailer.payload);
    const same =
      trailer.payload.length === 24 &&
      Number(view.getBigUint64(0, true)) === this.#count &&
      Number(view.getBigUint64(8, true)) === this.#chunkBytes &&
      view.getUint32(16, true) === chain;
    if (!same) throw this.#fault(this.#offset, 'the chunks do not match the trailer');
    this.#state = 'zeros';
  }

  /** Zeros and a digest follow the frames. */
  #beginPadding(): void {
    this.#leftBytes = backupPadding(this.#offset);
    if (this.#leftBytes === 0) this.#beginDigest();
  }

  #beginDigest(): void {
    this.#state = 'digest';
    this.#leftBytes = backupDigestBytes;
  }

  #readTail(bytes: Uint8Array, at: number): number {
    if (this.#leftBytes === 0)
      throw this.#fault(this.#offset, 'there is unexpected data after the last record');
    const end = Math.min(bytes.length, at + this.#leftBytes);
    for (let each = at; this.#state === 'zeros' && each < end; each++) {
      if (bytes[each] === 0) continue;
      throw this.#fault(this.#offset + each - at, 'the padding is not zero');
    }
    this.#leftBytes -= end - at;
    this.#offset += end - at;
    if (this.#state === 'zeros' && this.#leftBytes === 0) this.#beginDigest();
    return end;
  }

  #fault(offset: number, what: string): BackupError {
    return new BackupError(this.#file, offset, what);
  }
}
