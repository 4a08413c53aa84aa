/** The requests with which a lease renewer reads and changes its lease's keys. */
import { isLockEntry, type LeaseId, limits } from '../../protocol/index.ts';
import type { Client } from '../core/client.ts';
import { type Bytes, bytesOf, type KeyValue } from '../kv/key-value.ts';
import { compare, op } from '../kv/txn.ts';
import { parseMarkKey } from './entry-marks.ts';

/** Leaves room for the nested operations, which count toward the limit. */
const groupsPerTxnMax = limits.txnOperationsMax / 4;

export function lastSegmentOf(key: string): string {
  return key.slice(key.lastIndexOf('/') + 1);
}

/** Doesn't match `services/<lease in hex>`, under which programs register their addresses. */
export function isEntry(key: Bytes): key is string {
  return typeof key === 'string' && isLockEntry(key) && parseMarkKey(key) === undefined;
}

/** @throws DeniedError unless the user may read all of them. */
export async function keysOf(client: Client, leaseId: LeaseId): Promise<readonly Bytes[]> {
  const lease = await client.leases.timeToLive(leaseId, { keys: true });
  return (lease?.keys ?? []).map((key) => (typeof key === 'string' ? key : bytesOf(key)));
}

export async function readKeys(client: Client, keys: readonly string[]): Promise<KeyValue[]> {
  const kvs: KeyValue[] = [];
  for (let at = 0; at < keys.length; at += limits.txnOperationsMax) {
    const success = keys.slice(at, at + limits.txnOperationsMax).map((key) => op.get(key));
    for (const { kv } of (await client.txn({ success })).results) if (kv) kvs.push(kv);
  }
  return kvs;
}

/** Groups each entry with its companion key, which has the same create revision. */
export function byEntry(kvs: readonly KeyValue[]): string[][] {
  const entries = new Map<number, string[]>();
  for (const { key, createRevision } of kvs)
    entries.set(createRevision, [...(entries.get(createRevision) ?? []), key]);
  return [...entries.values()];
}

export async function deleteKeys(
  client: Client,
  leaseId: LeaseId,
  groups: readonly (readonly Bytes[])[],
): Promise<void> {
  const deletes = groups.map((keys) =>
    op.txn({
      // A key may have moved to another lease, as when the next session registers it again.
      compare: keys.map((key) => compare.lease(key, '=', leaseId)),
      success: keys.map((key) => op.delete(key)),
    }),
  );
  while (deletes.length > 0) await client.txn({ success: deletes.splice(0, groupsPerTxnMax) });
}

export async function putKeys(
  client: Client,
  lease: LeaseId,
  keys: readonly string[],
  value: string,
): Promise<void> {
  const puts = keys.map((key) => op.put(key, value, { lease }));
  while (puts.length > 0) await client.txn({ success: puts.splice(0, groupsPerTxnMax) });
}
