import { errorCodes, frameBytesMax, frameHeadBytes, Http2Error } from './frames.ts';

/** @param payload a view of the received chunk. */
export type FrameHandler = (type: number, flags: number, stream: number, payload: Buffer) => void;

/** Splits the bytes of a connection into frames (RFC 9113, 4.1). */
export class FrameReader {
  readonly #onFrame: FrameHandler;
  readonly #isPaused: () => boolean;
  /** A copy of the partial frame: a view would keep the whole received chunk in memory. */
  #partial: Buffer | undefined;

  /** @param isPaused called before each frame; {@link push} returns early if the result is true. */
  constructor(take: FrameHandler, isPaused: () => boolean = () => false) {
    this.#onFrame = take;
    this.#isPaused = isPaused;
  }

  /**
   * Returns the unread bytes if the reader is paused; push them again later.
   * @throws Http2Error `frameSize` if a frame is too large, and any error of `take`.
   */
  push(chunk: Buffer): Buffer | undefined {
    const bytes = this.#partial === undefined ? chunk : Buffer.concat([this.#partial, chunk]);
    let at = 0;
    while (at + frameHeadBytes <= bytes.length) {
      if (this.#isPaused()) {
        this.#partial = undefined;
        return bytes.subarray(at);
      }
      const length = bytes.readUIntBE(at, 3);
      if (length > frameBytesMax) {
        const sentence = `a frame must not exceed ${frameBytesMax} bytes, got ${length}`;
        throw new Http2Error(errorCodes.frameSize, sentence);
      }
      const begin = at + frameHeadBytes;
      if (begin + length > bytes.length) break;
      const stream = bytes.readUInt32BE(at + 5) & 0x7fffffff;
      this.#onFrame(
        bytes[at + 3] ?? 0,
        bytes[at + 4] ?? 0,
        stream,
        bytes.subarray(begin, begin + length),
      );
      at = begin + length;
    }
    this.#partial = at < bytes.length ? Buffer.from(bytes.subarray(at)) : undefined;
    return undefined;
  }
}
