import type { LeaseId } from '@lockstep/client/protocol';
import { allOperations } from '../../core/schema-keys.ts';
import { type Rule, rules } from '../../service/access-rules.ts';
import type { Caller } from '../../service/caller.ts';
import {
  isReadOnly,
  type KeyRange,
  type PutRequest,
  type RequestOf,
  type StoreMethod,
  type TxnRequest,
} from '../../store.ts';

export interface KeyRight {
  readonly action: 'read' | 'write';
  readonly range: KeyRange;
}

export interface Needs {
  readonly keys: readonly KeyRight[];
  readonly leases: ReadonlySet<LeaseId>;
  readonly root: boolean;
}

/** Returns the permissions that a Lockstep member would check, in the same order. */
export function needsOf<Name extends StoreMethod>(name: Name, request: RequestOf<Name>): Needs {
  const needs = { keys: [] as KeyRight[], leases: new Set<LeaseId>(), root: false };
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
  const rule: Rule<Name> = rules[name];
  rule.authorise(recorder, request, { mayUseLease });
  return needs;
}

/**
 * Returns whether every etcd version checks all the key permissions that a request needs. Many
 * check nothing in a nested transaction, and never check read permission for a put.
 */
export function isCheckedByEtcd(name: StoreMethod, request: object, isNumbered: boolean): boolean {
  if (name === 'kv.put') return needsOf(name, request as PutRequest).keys.length === 1;
  if (name !== 'kv.txn') return true;
  const txn = request as TxnRequest;
  // Adding the receipt turns this into a nested transaction.
  if (isNumbered && !isReadOnly(txn)) return false;
  return allOperations(txn).every((one) =>
    one.type === 'put' ? isCheckedByEtcd('kv.put', one.request, false) : one.type !== 'txn',
  );
}

/**
 * Returns whether etcd might run this transaction for an anonymous caller that it should reject.
 */
export function escapesEtcd(txn: TxnRequest, isNumbered: boolean): boolean {
  if (txn.compares.length > 0 || (isNumbered && !isReadOnly(txn))) return false;
  return txn.success.length > 0 && txn.success.every(({ type }) => type === 'txn');
}
