/** Converts the 64-bit numbers of etcd's messages to JavaScript numbers. Values beyond 2^53-1 saturate. */

const most = BigInt(Number.MAX_SAFE_INTEGER);

/** For revisions and limits: negative values are treated as 0, as in etcd. */
export function countOf(value: bigint): number {
  if (value <= 0n) return 0;
  return value > most ? Number.MAX_SAFE_INTEGER : Number(value);
}

/** For revisions and watch ids, which may be negative. */
export function numberOf(value: bigint): number {
  if (value > most) return Number.MAX_SAFE_INTEGER;
  return value < -most ? -Number.MAX_SAFE_INTEGER : Number(value);
}
