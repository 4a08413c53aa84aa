import type { MemberId } from '@lockstep/client/protocol';

/** How much state the disk or the quota of a member allows. */
export interface Limit {
  readonly memberId: MemberId;
  readonly bytes: number;
}

/**
 * Returns the smallest limits that form a majority, in ascending order. Above the last one, a
 * majority is out of space.
 */
export function smallestMajority(limits: readonly Limit[]): readonly Limit[] {
  return ascending(limits).slice(0, Math.floor(limits.length / 2) + 1);
}

/** Returns the size at which a majority runs out of space. */
export function majorityBytes(limits: readonly Limit[]): number {
  return smallestMajority(limits).at(-1)?.bytes ?? Infinity;
}

/**
 * Returns the largest size that a quorum can hold. Lower than `majorityBytes` only for an even
 * number of voters.
 */
export function quorumBytes(limits: readonly Limit[]): number {
  return ascending(limits)[Math.ceil(limits.length / 2) - 1]?.bytes ?? Infinity;
}

function ascending(limits: readonly Limit[]): Limit[] {
  return [...limits].sort((one, other) =>
    one.bytes === other.bytes ? 0 : one.bytes - other.bytes,
  );
}
