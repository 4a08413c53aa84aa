/** Converts the bytes and 64-bit numbers of etcd's messages. Numbers beyond 2^53-1 saturate. */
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

const safeIntegerMax = BigInt(Number.MAX_SAFE_INTEGER);

/** Converts a revision or limit to a number. Negative values become 0, as in etcd. */
export function countOf(value: bigint): number {
  if (value <= 0n) return 0;
  return value > safeIntegerMax ? Number.MAX_SAFE_INTEGER : Number(value);
}

/** Converts a revision or watch ID to a number, keeping its sign. */
export function numberOf(value: bigint): number {
  if (value > safeIntegerMax) return Number.MAX_SAFE_INTEGER;
  return value < -safeIntegerMax ? -Number.MAX_SAFE_INTEGER : Number(value);
}
