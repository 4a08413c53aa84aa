import { prefixBytes, writePrefix } from '../../../etcd/messages/grpc-framing.ts';
import type { ReplyWeight } from '../../large-responses.ts';
import type { Parts } from '../../transfer.ts';

/** Encodes a large response in parts, each when it is needed. */
export interface IncrementalEncoder {
  readonly weight: ReplyWeight;
  /** Returns the length-prefixed message. */
  frame(): Parts;
  /** Returns the message as etcd's JSON. */
  json(): Parts;
}

/** A response that is encoded when sent, so that a queued response holds no copy of its data. */
export class EncodedResponse {
  readonly #encode: () => Uint8Array;
  readonly incremental: IncrementalEncoder | undefined;
  #frame: Buffer | undefined;

  /** Returns a response that is always encoded incrementally. */
  static large(incremental: IncrementalEncoder): EncodedResponse {
    const refuse = (): never => {
      throw new Error('this response can only be encoded in parts');
    };
    return new EncodedResponse(refuse, incremental);
  }

  constructor(write: () => Uint8Array, incremental?: IncrementalEncoder) {
    this.#encode = write;
    this.incremental = incremental;
  }

  get bytes(): Uint8Array {
    return this.#encode();
  }

  /** The length-prefixed message, encoded once for all calls that send the response. */
  get frame(): Buffer {
    this.#frame ??= frameOf(this.#encode());
    return this.#frame;
  }
}

/** Returns undefined for a small response. */
export function incrementalOf(answer: unknown): IncrementalEncoder | undefined {
  return answer instanceof EncodedResponse ? answer.incremental : undefined;
}

/** Returns the estimated size of a large response, and 0 for others. */
export function sizeOf(answer: unknown): number {
  return incrementalOf(answer)?.weight.encodedBytes ?? 0;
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
