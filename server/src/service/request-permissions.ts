/** Authorizes whole requests. For a transaction, both branches are checked. */
import { noLease } from '@lockstep/client/internal/protocol';
import type { DeleteRangeRequest, LeaseRequest, PutRequest, Store, TxnRequest } from '../store.ts';
import { authorize, authorizePut, type Caller } from './caller.ts';
import { leaseDenied } from './permission-errors.ts';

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
