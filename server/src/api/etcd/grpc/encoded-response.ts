import { prefixBytes, writePrefix } from '../../../etcd/messages/grpc-framing.ts';

/**
 * Encodes a large response over many event loop iterations, so that other requests run in between.
 */
export interface IncrementalEncoder {
  /** The estimated size of the encoded response, in bytes. */
  readonly size: number;
  /** Returns the length-prefixed message. */
  frame(): Promise<Buffer>;
  /** Returns the message as etcd's JSON. */
  json(): Promise<string>;
}

/** A response that is encoded when sent, so that a queued response holds no copy of its data. */
export class EncodedResponse {
  readonly #encode: () => Uint8Array;
  readonly incremental: IncrementalEncoder | undefined;
  /** The estimated size of the encoded response, in bytes. */
  readonly size: number;
  #frame: Buffer | undefined;

  /** Returns a response that is always encoded incrementally. */
  static large(incremental: IncrementalEncoder): EncodedResponse {
    const refuse = (): never => {
      throw new Error('prepare() was not called');
    };
    return new EncodedResponse(refuse, incremental.size, incremental);
  }

  constructor(write: () => Uint8Array, size = 0, incremental?: IncrementalEncoder) {
    this.size = size;
    this.incremental = incremental;
    this.#encode = write;
  }

  get bytes(): Uint8Array {
    return this.#encode();
  }

  /** Encodes the {@link frame} of a large response. */
  async prepare(): Promise<void> {
    this.#frame ??= await this.incremental?.frame();
  }

  /** The length-prefixed message, encoded once for all calls that send the response. */
  get frame(): Buffer {
    this.#frame ??= frameOf(this.#encode());
    return this.#frame;
  }
}

/** Returns the estimated size of a response; 0 if it is unknown. */
export function sizeOf(answer: unknown): number {
  return answer instanceof EncodedResponse ? answer.size : 0;
}

export function frameOf(bytes: Uint8Array): Buffer {
  const frame = Buffer.allocUnsafe(prefixBytes + bytes.length);
  writePrefix(frame, bytes.length);
  frame.set(bytes, prefixBytes);
  return frame;
}

let lastJoin: { readonly frames: readonly Buffer[]; readonly joined: Buffer } | undefined;

/**
 * Concatenates frames. Caches the last result, since watchers of the same keys receive the same
 * frames.
 */
export function joinFrames(frames: readonly Buffer[]): Buffer {
  const [only] = frames;
  if (frames.length === 1 && only !== undefined) return only;
  const isSame =
    lastJoin?.frames.length === frames.length &&
    lastJoin.frames.every((frame, at) => frame === frames[at]);
  if (lastJoin === undefined || !isSame) lastJoin = { frames, joined: Buffer.concat(frames) };
  return lastJoin.joined;
}
