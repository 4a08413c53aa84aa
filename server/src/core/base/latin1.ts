/**
 * Converts between bytes and strings with one character per byte (ISO 8859-1). The methods of
 * `Buffer` accept any Uint8Array, which saves creating a view for each key and value.
 */
import { Buffer } from 'node:buffer';
import type { ByteString } from '@lockstep/client/protocol';

export function decodeLatin1(bytes: Uint8Array, start: number, end: number): ByteString {
  return Buffer.prototype.toString.call(bytes, 'latin1', start, end) as ByteString;
}

/** Writes `text` at `at`. The array must have room for it. */
export function encodeLatin1(text: ByteString, bytes: Uint8Array, at: number): void {
  Buffer.prototype.write.call(bytes, text, at, text.length, 'latin1');
}
