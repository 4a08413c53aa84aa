/** Encodes WebSocket frames (RFC 6455), so that the outbox can combine them into one write. */
import type { ByteString } from '@lockstep/client/protocol';

/**
 * Maximum size of an unmasked frame's header: 2 bytes, and up to 8 bytes of extended length (RFC
 * 6455, 5.2).
 */
export const headerBytesMax = 10;
const textFrame = 0x1;
const binaryFrame = 0x2;
const pingFrame = 0x9;
export const continuationFrame = 0x0;
export const finalBit = 0x80;
/** A binary message starts with the length of its text [W-15]. */
const textLengthBytes = 4;

export interface Message {
  readonly opcode: number;
  readonly text: string;
  readonly values: readonly ByteString[] | undefined;
  readonly size: number;
  /** The whole frame, if it was encoded in advance because many connections send it. */
  readonly frame: Buffer | undefined;
}

export const ping: Message = { ...messageOf('', undefined), opcode: pingFrame };

export function messageOf(text: string, values: readonly ByteString[] | undefined): Message {
  const textBytes = Buffer.byteLength(text);
  if (values === undefined)
    return { opcode: textFrame, text, values, size: textBytes, frame: undefined };
  const size = values.reduce((sum, { length }) => sum + length, textLengthBytes + textBytes);
  return { opcode: binaryFrame, text, values, size, frame: undefined };
}

/** Returns the same message with its frame encoded. */
export function encoded(message: Message): Message {
  const frame = Buffer.allocUnsafe(headerBytes(message.size) + message.size);
  writeFrame(frame, 0, message);
  return { ...message, frame };
}

/** Writes a whole message as one frame. Returns the offset after it. */
export function writeFrame(target: Buffer, at: number, message: Message): number {
  if (message.frame !== undefined) return at + message.frame.copy(target, at);
  const start = writeHeader(target, at, message.opcode | finalBit, message.size);
  return writePayload(target, start, message);
}

/** Returns the offset after the payload. */
export function writePayload(target: Buffer, at: number, { text, values }: Message): number {
  if (values === undefined) return at + target.write(text, at);
  const textBytes = target.write(text, at + textLengthBytes);
  let end = target.writeUInt32BE(textBytes, at) + textBytes;
  for (const value of values) end += target.write(value, end, 'latin1');
  return end;
}

export function writeHeader(target: Buffer, at: number, first: number, length: number): number {
  target[at] = first;
  if (length < 126) {
    target[at + 1] = length;
    return at + 2;
  }
  if (length < 65536) {
    target[at + 1] = 126;
    return target.writeUInt16BE(length, at + 2);
  }
  target[at + 1] = 127;
  target.writeUInt32BE(0, at + 2);
  return target.writeUInt32BE(length, at + 6);
}

export function headerBytes(length: number): number {
  if (length < 126) return 2;
  return length < 65536 ? 4 : headerBytesMax;
}
