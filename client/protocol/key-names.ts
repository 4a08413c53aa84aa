import type { LeaseId } from './model.ts';

/** The JSON Schema for the keys with a prefix is the value of this key followed by the prefix. */
export const schemaKeyStart = '.lockstep-schema/';

/** The name of the key in a folder that tells which values of an imported file are text. */
export const shapeName = '.lockstep-document';

/**
 * The last part of the key of a queue entry, for locks and elections: `<lease in hex>` as written by etcd's concurrency
 * package, `<lease>.<id>` by version 0.1.0, or `<lease>.<kind>-<id>`.
 */
export function isQueueKeyOf(lease: LeaseId, last: string): boolean {
  return last.split('.', 1)[0] === leaseInHex(lease);
}

/** Returns undefined for entries without a kind. Their ids begin with hexadecimal digits, which no kind consists of. */
export function kindInQueueKey(last: string): string | undefined {
  return /^[^.]*\.([a-z]*[g-z][a-z]*)-/.exec(last)?.[1];
}

export function leaseInHex(lease: LeaseId): string {
  return BigInt.asUintN(64, BigInt(lease)).toString(16);
}
