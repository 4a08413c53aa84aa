import { pieceBytes } from './write-pieces.ts';

/** A response that is encoded on demand. Undefined stands for a slice of work without output. */
export type Parts = Iterator<Buffer | undefined>;

export interface PartSink {
  /** Calls `taken` when the buffers have left the process. */
  write(buffers: readonly Buffer[], taken: () => void, isLast: boolean): void;
  /** Called if the encoder throws. The response may have begun. */
  abort(thrown: unknown): void;
}

interface Part {
  readonly buffers: Buffer[];
  readonly bytes: number;
}

/** Encodes a large response as fast as its client reads, with one part in flight. */
export class Transfer {
  /** Encode the rest without waiting for the client, so that the reply can be freed. */
  isEager = false;
  /** Undefined once everything is encoded. */
  #parts: Parts | undefined;
  readonly #encoded: Part[] = [];
  readonly #sink: PartSink;
  readonly #onTaken: (bytes: number) => void;
  #isWriting = false;

  constructor(parts: Parts, sink: PartSink, onTaken: (bytes: number) => void) {
    this.#parts = parts;
    this.#sink = sink;
    this.#onTaken = onTaken;
  }

  get isEncoded(): boolean {
    return this.#parts === undefined;
  }

  get hasWork(): boolean {
    return this.#mayEncode || (!this.#isWriting && this.#encoded.length > 0);
  }

  get #mayEncode(): boolean {
    return !this.isEncoded && (this.isEager || !this.#isWriting);
  }

  /** Encodes and writes up to one part. Returns the work done, in bytes. */
  step(): number {
    try {
      const bytes = this.#mayEncode ? this.#encode() : 0;
      if (!this.#isWriting) this.#write();
      return bytes || pieceBytes;
    } catch (thrown) {
      this.#parts = undefined;
      this.#encoded.length = 0;
      this.#sink.abort(thrown);
      return pieceBytes;
    }
  }

  #encode(): number {
    const buffers: Buffer[] = [];
    let bytes = 0;
    while (bytes < pieceBytes) {
      const next = this.#parts?.next();
      if (next?.done) this.#parts = undefined;
      if (next?.value === undefined) break;
      buffers.push(next.value);
      bytes += next.value.length;
    }
    if (bytes > 0 || this.isEncoded) this.#encoded.push({ buffers, bytes });
    return bytes;
  }

  #write(): void {
    const part = this.#encoded.shift();
    if (part === undefined) return;
    this.#isWriting = true;
    const taken = (): void => {
      this.#isWriting = false;
      this.#onTaken(part.bytes);
    };
    this.#sink.write(part.buffers, taken, this.isEncoded && this.#encoded.length === 0);
  }
}
