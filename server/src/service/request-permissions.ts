/** Authorises whole requests. For a transaction, both branches are checked. */
import { noLease } from '@lockstep/client/protocol';
import type { DeleteRangeRequest, LeaseRequest, PutRequest, Store, TxnRequest } from '../store.ts';
import { authorise, authorisePut, type Caller } from './caller.ts';
import { leaseDenied } from './permission-errors.ts';

/**
 * Authorises a put. Attaching a key to a lease also needs the permission to write the other keys of the
 * lease, which is checked again when the put is applied.
 * @throws TableError `permission_denied`.
 */
export function authoriseLeasedPut(
  caller: Caller,
  put: PutRequest,
  store: Pick<Store, 'mayUseLease'>,
): void {
  if (caller.permits === undefined) return;
  authorisePut(caller, put);
  if (put.lease !== noLease) authoriseLease(caller, { id: put.lease }, store);
}

/**
 * Renewing or revoking a lease needs the permission to write each of its keys.
 * @throws TableError `permission_denied`.
 */
export function authoriseLease(
  caller: Caller,
  { id }: LeaseRequest,
  store: Pick<Store, 'mayUseLease'>,
): void {
  if (caller.permits !== undefined && !store.mayUseLease(caller.name, id)) throw leaseDenied(id);
}

/** @throws TableError `permission_denied`. */
export function authoriseDelete(caller: Caller, request: DeleteRangeRequest): void {
  authorise(caller, 'write', request);
  if (request.prevKv) authorise(caller, 'read', request);
}

/** @throws TableError `permission_denied`. */
export function authoriseTxn(
  caller: Caller,
  request: TxnRequest,
  store: Pick<Store, 'mayUseLease'>,
): void {
  if (caller.permits === undefined) return;
  for (const compare of request.compares) authorise(caller, 'read', compare);
  for (const operation of [...request.success, ...request.failure]) {
    switch (operation.type) {
      case 'range':
        authorise(caller, 'read', operation.request);
        break;
      case 'put':
        authoriseLeasedPut(caller, operation.request, store);
        break;
      case 'deleteRange':
        authoriseDelete(caller, operation.request);
        break;
      case 'txn':
        authoriseTxn(caller, operation.request, store);
        break;
    }
  }
}
