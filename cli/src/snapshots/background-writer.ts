import type { FileHandle } from 'node:fs/promises';

const batchBytes = 1024 * 1024;

/** Appends small pieces to a file in batches, and collects the next batch while it writes one. */
export class BackgroundWriter {
  readonly #handle: FileHandle;
  #pieces: Uint8Array[] = [];
  #batchedBytes = 0;
  #totalBytes = 0;
  #writing: Promise<void> = Promise.resolve();

  constructor(handle: FileHandle) {
    this.#handle = handle;
  }

  /** The caller must not reuse the piece's memory. @throws the error of an earlier write. */
  async write(piece: Uint8Array): Promise<void> {
    this.#pieces.push(piece);
    this.#batchedBytes += piece.length;
    if (this.#batchedBytes >= batchBytes) await this.#startBatch();
  }

  /** Resolves with the number of bytes, once all are written. */
  async finish(): Promise<number> {
    await this.#startBatch();
    await this.#writing;
    return this.#totalBytes;
  }

  async #startBatch(): Promise<void> {
    await this.#writing;
    this.#writing = this.#handle.writeFile(Buffer.concat(this.#pieces));
    // The next call reports the error, unless the download fails first.
    this.#writing.catch(() => {});
    this.#totalBytes += this.#batchedBytes;
    this.#pieces = [];
    this.#batchedBytes = 0;
  }
}
