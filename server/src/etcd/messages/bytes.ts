import type { ByteString } from '@lockstep/client/protocol';

/** Copies the bytes, so that the received message can be freed. */
export function bytesOf(array: Uint8Array): ByteString {
  const { buffer, byteOffset, byteLength } = array;
  // A byte string has one character per byte.
  return Buffer.from(buffer, byteOffset, byteLength).toString('latin1') as ByteString;
}

export function arrayOf(bytes: ByteString): Uint8Array {
  return Buffer.from(bytes, 'latin1');
}
