import type { LeaseId } from '@lockstep/client/protocol';
import { allOperations } from '../../core/schema-keys.ts';
import { type AccessRule, accessRules } from '../../service/access-rules.ts';
import type { Caller } from '../../service/caller.ts';
import {
  isReadOnly,
  type KeyRange,
  type PutRequest,
  type RequestOf,
  type StoreMethod,
  type TxnRequest,
} from '../../store.ts';

export interface KeyPermission {
  readonly action: 'read' | 'write';
  readonly range: KeyRange;
}

export interface RequiredPermissions {
  readonly keys: readonly KeyPermission[];
  readonly leases: ReadonlySet<LeaseId>;
  readonly root: boolean;
}

/** Returns the permissions that a Lockstep member would check, in the same order. */
export function requiredPermissions<Name extends StoreMethod>(
  name: Name,
  request: RequestOf<Name>,
): RequiredPermissions {
  const needs = { keys: [] as KeyPermission[], leases: new Set<LeaseId>(), root: false };
  const recorder: Caller = {
    name: '',
    permits: ({ action, range }) => {
      if (action === 'administer' || range === undefined) needs.root = true;
      else needs.keys.push({ action, range: { key: range.key, rangeEnd: range.rangeEnd } });
      return true;
    },
  };
  const mayUseLease = (_user: string, id: LeaseId): boolean => {
    needs.leases.add(id);
    return true;
  };
  const rule: AccessRule<Name> = accessRules[name];
  rule.authorize(recorder, request, { mayUseLease });
  return needs;
}

/**
 * Returns whether every etcd version checks all the key permissions that a request needs. Many
 * check nothing in a nested transaction, and never check read permission for a put.
 */
export function isCheckedByEtcd(
  name: StoreMethod,
  request: object,
  isExactlyOnce: boolean,
): boolean {
  if (name === 'kv.put') return requiredPermissions(name, request as PutRequest).keys.length === 1;
  if (name !== 'kv.txn') return true;
  const txn = request as TxnRequest;
  // Adding the receipt turns this into a nested transaction.
  if (isExactlyOnce && !isReadOnly(txn)) return false;
  return allOperations(txn).every((one) =>
    one.type === 'put' ? isCheckedByEtcd('kv.put', one.request, false) : one.type !== 'txn',
  );
}

/**
 * Returns whether etcd might run this transaction for an anonymous caller that it should reject.
 */
export function bypassesEtcdAuth(txn: TxnRequest, isExactlyOnce: boolean): boolean {
  if (txn.compares.length > 0 || (isExactlyOnce && !isReadOnly(txn))) return false;
  return txn.success.length > 0 && txn.success.every(({ type }) => type === 'txn');
}
