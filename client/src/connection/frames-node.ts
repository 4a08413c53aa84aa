/** The bytes of WebSocket messages, where `ws` is too slow or cannot know them. */
import { isUtf8 } from 'node:buffer';
import { randomFillSync } from 'node:crypto';
import type { WireBytes } from '@lockstep/client/protocol';

/** RFC 6455, 5.2. */
const finalTextFrame = 0x81;
const maskBit = 0x80;
const maskBytes = 4;
const headerBytesMax = 10 + maskBytes;

const masks = Buffer.alloc(1024 * maskBytes);
let maskAt = masks.length;

/** Returns masked text frames in one buffer. `ws` would write two buffers for each frame. */
export function textFrames(texts: readonly string[]): Buffer {
  const sizes = texts.map((text) => Buffer.byteLength(text));
  const target = Buffer.allocUnsafe(sizes.reduce((sum, size) => sum + headerBytesMax + size, 0));
  let at = 0;
  texts.forEach((text, index) => {
    const start = writeHeader(target, at, sizes[index] ?? 0) + maskBytes;
    at = start + target.write(text, start);
    mask(target, start, at);
  });
  return target.subarray(0, at);
}

/** Returns the offset of the mask. */
function writeHeader(target: Buffer, at: number, size: number): number {
  target[at] = finalTextFrame;
  if (size < 126) return target.writeUInt8(maskBit | size, at + 1);
  target[at + 1] = maskBit | (size < 65_536 ? 126 : 127);
  if (size < 65_536) return target.writeUInt16BE(size, at + 2);
  return target.writeBigUInt64BE(BigInt(size), at + 2);
}

/** Writes a new mask before `start`, and applies it to the payload (RFC 6455, 5.3). */
function mask(target: Buffer, start: number, end: number): void {
  if (maskAt === masks.length) {
    randomFillSync(masks);
    maskAt = 0;
  }
  const key = start - maskBytes;
  for (let at = key; at < start; at++) target[at] = masks[maskAt++] as number;
  for (let at = start; at < end; at++) {
    target[at] = (target[at] as number) ^ (target[key + ((at - start) & 3)] as number);
  }
}

const textLengthBytes = 4;

/** Protocol [W-15]: returns the response with its values put back; undefined if the message is invalid. */
export function parseBinaryMessage(
  bytes: Buffer,
): { readonly text: string; readonly response: unknown } | undefined {
  try {
    let at = textLengthBytes + bytes.readUInt32BE(0);
    const text = bytes.toString('utf8', textLengthBytes, at);
    const response: { result: { kvs: { value: WireBytes | number }[] } } = JSON.parse(text);
    for (const kv of response.result.kvs) {
      if (typeof kv.value !== 'number') continue;
      const value = bytes.subarray(at, at + kv.value);
      at += kv.value;
      kv.value = isUtf8(value) ? value.toString() : { base64: value.toString('base64') };
    }
    return at === bytes.length ? { text, response } : undefined;
  } catch {
    return undefined;
  }
}
