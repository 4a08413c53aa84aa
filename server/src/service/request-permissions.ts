/** Authorizes whole requests. For a transaction, both branches are checked. */
import { noLease } from '@lockstep/client/internal/protocol';
import type { DeleteRangeRequest, LeaseRequest, PutRequest, Store, TxnRequest } from '../store.ts';
import { authorize, authorizePut, type Caller } from './caller.ts';
import { emptyLeaseDenied, leaseDenied } from './permission-errors.ts';

/**
 * Authorizes a put. Attaching a key to a lease also needs the permission to write the other keys of
 * the lease, which is checked again when the put is applied.
 * @throws RequestError `permission_denied`.
 */
export function authorizeLeasedPut(
  caller: Caller,
  put: PutRequest,
  store: Pick<Store, 'mayUseLease'>,
): void {
  if (caller.permits === undefined) return;
  authorizePut(caller, put);
  if (put.lease !== noLease) authorizeLease(caller, { id: put.lease }, store);
}

/**
 * Renewing or revoking a lease needs the permission to write each of its keys.
 * @throws RequestError `permission_denied`.
 */
export function authorizeLease(
  caller: Caller,
  { id }: LeaseRequest,
  store: Pick<Store, 'mayUseLease'>,
): void {
  if (caller.permits !== undefined && !store.mayUseLease(caller.name, id)) throw leaseDenied(id);
}

/**
 * What a rule may look up while authorizing. A gateway doesn't know its cluster's users, or who owns
 * a lease.
 */
export type AuthLookup = Pick<Store, 'mayUseLease'> &
  Partial<Pick<Store, 'auth' | 'leaseOwnership'>>;

/**
 * A lease without keys has no permissions to protect it, so only its owner or root may revoke it.
 * This is never checked when the log is applied, where it would change acknowledged history.
 * @throws RequestError `permission_denied`.
 */
export function authorizeRevoke(caller: Caller, request: LeaseRequest, store: AuthLookup): void {
  authorizeLease(caller, request, store);
  if (!mayBeOthersLease(caller, request, store)) return;
  const lease = store.leaseOwnership?.(request.id);
  if (lease?.isEmpty === true && lease.owner !== '') throw emptyLeaseDenied(request.id);
}

/** Returns false for root and for the lease's owner, and while authentication is disabled. */
export function mayBeOthersLease(caller: Caller, { id }: LeaseRequest, store: AuthLookup): boolean {
  if (caller.permits === undefined || store.auth?.().permissionsOf(caller.name).isRoot)
    return false;
  return store.leaseOwnership?.(id)?.owner !== caller.name;
}

/** @throws RequestError `permission_denied`. */
export function authorizeDelete(caller: Caller, request: DeleteRangeRequest): void {
  authorize(caller, 'write', request);
  if (request.prevKv) authorize(caller, 'read', request);
}

/** @throws RequestError `permission_denied`. */
export function authorizeTxn(
  caller: Caller,
  request: TxnRequest,
  store: Pick<Store, 'mayUseLease'>,
): void {
  if (caller.permits === undefined) return;
  for (const compare of request.compares) authorize(caller, 'read', compare);
  for (const operation of [...request.success, ...request.failure]) {
    switch (operation.type) {
      case 'range':
        authorize(caller, 'read', operation.request);
        break;
      case 'put':
        authorizeLeasedPut(caller, operation.request, store);
        break;
      case 'deleteRange':
        authorizeDelete(caller, operation.request);
        break;
      case 'txn':
        authorizeTxn(caller, operation.request, store);
        break;
    }
  }
}
