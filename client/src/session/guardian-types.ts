import type { LeaseId } from '@lockstep/client/protocol';

export interface GuardedLease {
  readonly leaseId: LeaseId;
  readonly ttlMs: number;
  readonly handoverDelayMs: number;
}

/** Tells the guardian what has become of a lease. */
export interface Guard {
  revoked(): void;
  /** The lease is no longer renewed, and needs a guardian only until it expires. */
  abandoned(): void;
}
