import {
  isReadOnly,
  type KeyRange,
  type ReplyOf,
  type RequestOf,
  type RoleRequest,
  type Store,
  type StoreMethod,
  type UserRequest,
} from '../store.ts';
import type { UserSecrets } from './auth/authenticator.ts';
import {
  checkedPermission,
  checkedRevocation,
  checkedRole,
  checkedUser,
  withHash,
  withSecret,
} from './auth/users.ts';
import { authorise, authoriseLeaseKeys, type Caller, requireAdministrator } from './caller.ts';
import {
  checkCompaction,
  checkGrant,
  checkPeerAddress,
  checkRange,
  checkTxn,
  checkStandalonePut,
  type RequestLimits,
} from './request-validation.ts';
import {
  authoriseDelete,
  authoriseLease,
  authoriseLeasedPut,
  authoriseTxn,
} from './request-permissions.ts';

/**
 * What happens if permissions change while a request runs:
 * - `read`: the request is authorised again before its reply.
 * - `change`: the change is proposed with the auth revision at which it was authorised. If the auth revision has
 *   increased when the change is applied, the change is refused, authorised again and repeated.
 * - `confirmed`: the change has no auth revision and cannot be undone. So the caller is authorised again when this member
 *   has applied all earlier acknowledged changes.
 * - `once`: nothing.
 */
export type Kind = 'read' | 'change' | 'confirmed' | 'once';

/** Limit of attempts when permissions change repeatedly while a request is in progress. */
export const attemptsMax = 8;

/** A gateway does not know the users of its cluster. */
type KnownPermissions = Pick<Store, 'mayUseLease'> & Partial<Pick<Store, 'auth'>>;

export interface AccessRule<Name extends StoreMethod> {
  readonly kind: Kind | ((request: RequestOf<Name>) => Kind);
  /** Validates the request before the caller is authorised. @throws TableError */
  readonly check?: (request: RequestOf<Name>, allowed: RequestLimits) => void;
  /** @throws TableError if the caller lacks a permission that the request needs. */
  readonly authorise: (caller: Caller, request: RequestOf<Name>, store: KnownPermissions) => void;
  /**
   * Checks and completes the request of an authorised caller. A gateway leaves that to its cluster.
   * @throws TableError (or rejects) if the request is refused.
   */
  readonly prepare?: (
    request: RequestOf<Name>,
    secrets: UserSecrets,
  ) => RequestOf<Name> | Promise<RequestOf<Name>>;
  /** For permissions that depend on the reply. @throws TableError */
  readonly authoriseReply?: (
    caller: Caller,
    reply: ReplyOf<Name>,
    request: RequestOf<Name>,
  ) => void;
}

/** Who may run each store method, and what is validated first. */
export const rules: { readonly [Name in StoreMethod]: AccessRule<Name> } = {
  'kv.range': { kind: 'read', check: checkKey, authorise: authoriseRead },
  'kv.scan': { kind: 'read', check: checkKey, authorise: authoriseRead },
  'kv.history': { kind: 'read', check: checkKey, authorise: authoriseRead },
  'kv.recall': { kind: 'read', check: checkKey, authorise: authoriseRead },
  'kv.put': { kind: 'change', check: checkStandalonePut, authorise: authoriseLeasedPut },
  'kv.deleteRange': { kind: 'change', check: checkKey, authorise: authoriseDelete },
  'kv.txn': {
    // A transaction without writes is not proposed.
    kind: (request) => (isReadOnly(request) ? 'read' : 'change'),
    check: checkTxn,
    authorise: authoriseTxn,
  },
  'kv.compact': { kind: 'change', check: checkCompaction, authorise: requireAdministrator },
  'lease.grant': { kind: 'change', check: checkGrant, authorise: anyCaller },
  'lease.revoke': { kind: 'change', authorise: authoriseLease },
  'lease.keepAlive': { kind: 'once', authorise: authoriseLease },
  'lease.timeToLive': {
    kind: 'once',
    authorise: anyCaller,
    authoriseReply: (caller, { keys }, { id }) => authoriseLeaseKeys(caller, id, keys),
  },
  'lease.list': { kind: 'read', authorise: anyCaller },
  'client.register': { kind: 'change', authorise: anyCaller },
  'cluster.members': { kind: 'once', authorise: anyCaller },
  'cluster.memberAdd': {
    kind: 'confirmed',
    check: checkPeerAddress,
    authorise: requireAdministrator,
  },
  'cluster.memberRemove': { kind: 'confirmed', authorise: requireAdministrator },
  'cluster.memberUpdate': {
    kind: 'confirmed',
    check: checkPeerAddress,
    authorise: requireAdministrator,
  },
  'cluster.memberPromote': { kind: 'confirmed', authorise: requireAdministrator },
  'cluster.memberReplace': {
    kind: 'confirmed',
    check: checkPeerAddress,
    authorise: requireAdministrator,
  },
  'maintenance.moveLeader': { kind: 'confirmed', authorise: requireAdministrator },
  'maintenance.alarms': { kind: 'read', authorise: anyCaller },
  'maintenance.arm': { kind: 'change', authorise: requireAdministrator },
  'maintenance.disarm': { kind: 'change', authorise: requireAdministrator },
  'maintenance.hash': { kind: 'read', authorise: requireAdministrator },
  'maintenance.hashKv': { kind: 'read', authorise: requireAdministrator },
  'maintenance.defragment': { kind: 'once', authorise: requireAdministrator },
  'maintenance.confirmSnapshot': { kind: 'read', authorise: requireAdministrator },
  'maintenance.erase': { kind: 'change', check: checkKey, authorise: requireAdministrator },
  'auth.status': { kind: 'once', authorise: anyCaller },
  'auth.enable': { kind: 'change', authorise: requireAdministrator, prepare: withSecret },
  'auth.disable': { kind: 'change', authorise: requireAdministrator },
  'auth.userAdd': { kind: 'change', authorise: requireAdministrator, prepare: checkedUser },
  'auth.userDelete': { kind: 'change', authorise: requireAdministrator },
  'auth.userChangePassword': { kind: 'change', authorise: requireAdministrator, prepare: withHash },
  'auth.userGrantRole': { kind: 'change', authorise: requireAdministrator },
  'auth.userRevokeRole': { kind: 'change', authorise: requireAdministrator },
  'auth.userGet': { kind: 'read', authorise: authoriseUserRead },
  'auth.userList': { kind: 'read', authorise: requireAdministrator },
  'auth.roleAdd': { kind: 'change', authorise: requireAdministrator, prepare: checkedRole },
  'auth.roleDelete': { kind: 'change', authorise: requireAdministrator },
  'auth.roleGrantPermission': {
    kind: 'change',
    authorise: requireAdministrator,
    prepare: checkedPermission,
  },
  'auth.roleRevokePermission': {
    kind: 'change',
    authorise: requireAdministrator,
    prepare: checkedRevocation,
  },
  'auth.roleGet': { kind: 'read', authorise: authoriseRoleRead },
  'auth.roleList': { kind: 'read', authorise: requireAdministrator },
};

function checkKey(range: KeyRange): void {
  checkRange(range);
}

/** For requests that need an authenticated caller but no permission. */
function anyCaller(): void {}

function authoriseRead(caller: Caller, range: KeyRange): void {
  authorise(caller, 'read', range);
}

/** Each user may read its own roles. */
function authoriseUserRead(caller: Caller, { name }: UserRequest): void {
  if (caller.authInfo?.user !== name) requireAdministrator(caller);
}

/** Each user may read the permissions of its own roles. */
function authoriseRoleRead(caller: Caller, { role }: RoleRequest, store: KnownPermissions): void {
  const { authInfo } = caller;
  const roles = authInfo === undefined ? [] : (store.auth?.().user(authInfo.user)?.roles ?? []);
  if (!roles.includes(role)) requireAdministrator(caller);
}
