/** The requests with which a lease renewer reads and deletes its lease's keys. */
import { type LeaseId, limits } from '../../protocol/index.ts';
import type { Client } from '../core/client.ts';
import type { KeyValue } from '../kv/key-value.ts';
import { compare, op } from '../kv/txn.ts';

export function lastSegmentOf(key: string): string {
  return key.slice(key.lastIndexOf('/') + 1);
}

/** Lists the lease's keys, except for binary ones, which are never queue entries. */
export async function keysOf(client: Client, leaseId: LeaseId): Promise<string[]> {
  const lease = await client.leases.timeToLive(leaseId, { keys: true });
  return (lease?.keys ?? []).filter((key) => typeof key === 'string');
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

export function deleteKeys(
  client: Client,
  leaseId: LeaseId,
  keys: readonly string[],
): Promise<unknown> {
  return client.txn({
    // A key may have moved to another lease, as when the next session registers it again.
    compare: keys.map((key) => compare.lease(key, '=', leaseId)),
    success: keys.map((key) => op.delete(key)),
  });
}
