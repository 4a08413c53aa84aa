/** Encodes and decodes WebSocket messages where `ws` is too slow or doesn't know the format. */
import { isUtf8 } from 'node:buffer';
import { randomFillSync } from 'node:crypto';
import { applyMask, type WireBytes } from '../../protocol/index.ts';

/** RFC 6455, 5.2. */
const finalTextFrame = 0x81;
const maskBit = 0x80;
const maskBytes = 4;
const headerBytesMax = 10 + maskBytes;

const masks = new Int32Array(1024);
let usedMasks = masks.length;

/** Returns masked text frames in one buffer. `ws` would write two buffers for each frame. */
export function encodeTextFrames(texts: readonly string[]): Buffer {
  let bytesMax = 0;
  for (const text of texts) bytesMax += headerBytesMax + Buffer.byteLength(text);
  const target = Buffer.allocUnsafe(bytesMax);
  const view = new DataView(target.buffer, target.byteOffset, bytesMax);
  let at = 0;
  for (const text of texts) {
    const mask = nextMask();
    const start = writeHeader(view, at, Buffer.byteLength(text), mask);
    at = start + target.write(text, start);
    applyMask(view, start, at, mask);
  }
  return target.subarray(0, at);
}

/** Returns the offset of the payload. */
function writeHeader(target: DataView, at: number, size: number, mask: number): number {
  const lengthBytes = size < 126 ? 0 : size < 65_536 ? 2 : 8;
  target.setUint8(at, finalTextFrame);
  target.setUint8(at + 1, maskBit | (lengthBytes === 0 ? size : lengthBytes === 2 ? 126 : 127));
  if (lengthBytes === 2) target.setUint16(at + 2, size);
  if (lengthBytes === 8) target.setBigUint64(at + 2, BigInt(size));
  target.setInt32(at + 2 + lengthBytes, mask);
  return at + 2 + lengthBytes + maskBytes;
}

function nextMask(): number {
  if (usedMasks === masks.length) {
    randomFillSync(masks);
    usedMasks = 0;
  }
  return masks[usedMasks++] as number;
}

const textLengthBytes = 4;

/**
 * Protocol [W-15]: returns the response with its values put back; undefined if the message is
 * invalid.
 */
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
