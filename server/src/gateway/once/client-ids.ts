import { randomBytes } from 'node:crypto';
import type { LeaseId } from '@lockstep/client/protocol';

/** The upper 32 bits of all client ids: "lkst". etcd chooses an id with these bits once in four billion leases. */
const upperBits = 0x6c6b7374n;

/** Returns an id for the lease of a new client, by which every gateway recognises such leases. */
export function newClientId(): LeaseId {
  const lower = BigInt(randomBytes(4).readUInt32LE());
  return String((upperBits << 32n) | lower);
}

export function isClientId(id: LeaseId): boolean {
  return BigInt(id) >> 32n === upperBits;
}
