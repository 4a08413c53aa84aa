import { fromKeyEnd, prefixEnd } from '@lockstep/client/internal/protocol';
import {
  isReadOnly,
  type KeyRange,
  type ReplyOf,
  type RequestOf,
  type RoleRequest,
  type StoreMethod,
  type UserRequest,
} from '../store.ts';
import type { UserSecrets } from './auth/authenticator.ts';
import {
  prepareNewUser,
  validatePermission,
  validateRevocation,
  validateRole,
  withHash,
  withSecret,
} from './auth/prepare-auth-requests.ts';
import { authorize, authorizeLeaseKeys, type Caller, requireAdministrator } from './caller.ts';
import { keysDenied } from './permission-errors.ts';
import {
  type AuthLookup,
  authorizeDelete,
  authorizeLease,
  authorizeLeasedPut,
  authorizeRevoke,
  authorizeTxn,
  mayBeOthersLease,
} from './request-permissions.ts';
import {
  checkCompaction,
  checkLeaseGrant,
  checkPeerAddress,
  checkRange,
  checkStandalonePut,
  checkTxn,
  type RequestLimits,
} from './request-validation.ts';

/**
 * What happens if permissions change while a request runs:
 * - `read`: the request is authorized again before its reply.
 * - `change`: the change is proposed with the auth revision at which it was authorized. If the
 *   auth revision has increased when the change is applied, the change is refused, authorized again
 *   and repeated.
 * - `confirmed`: the change has no auth revision and cannot be undone. So the caller is
 *   authorized again when this member has applied all earlier acknowledged changes.
 * - `once`: nothing.
 */
export type ReauthMode = 'read' | 'change' | 'confirmed' | 'once';

/** Limit of attempts when permissions change repeatedly while a request is in progress. */
export const attemptsMax = 8;

export interface AccessRule<Name extends StoreMethod> {
  readonly kind: ReauthMode | ((request: RequestOf<Name>) => ReauthMode);
  /** Validates the request before the caller is authorized. @throws RequestError */
  readonly check?: (request: RequestOf<Name>, allowed: RequestLimits) => void;
  /** Whether the member must apply all acknowledged changes before it authorizes the request. */
  readonly needsLatestState?: (
    caller: Caller,
    request: RequestOf<Name>,
    store: AuthLookup,
  ) => boolean;
  /** @throws RequestError if the caller lacks a permission that the request needs. */
  readonly authorize: (caller: Caller, request: RequestOf<Name>, store: AuthLookup) => void;
  /**
   * Checks and completes the request of an authorized caller. A gateway leaves that to its cluster.
   * @throws RequestError (or rejects) if the request is refused.
   */
  readonly prepare?: (
    request: RequestOf<Name>,
    secrets: UserSecrets,
  ) => RequestOf<Name> | Promise<RequestOf<Name>>;
  /** Checks permissions that depend on the reply, such as a lease's keys. @throws RequestError */
  readonly authorizeReply?: (
    caller: Caller,
    reply: ReplyOf<Name>,
    request: RequestOf<Name>,
  ) => void;
}

/** Who may run each store method, and what is validated first. */
export const accessRules: { readonly [Name in StoreMethod]: AccessRule<Name> } = {
  'kv.range': { kind: 'read', check: checkKey, authorize: authorizeRead },
  'kv.scan': { kind: 'read', check: checkKey, authorize: authorizeRead },
  'kv.history': { kind: 'read', check: checkKey, authorize: authorizeRead },
  'kv.recall': { kind: 'read', check: checkKey, authorize: authorizeRead },
  'kv.put': { kind: 'change', check: checkStandalonePut, authorize: authorizeLeasedPut },
  'kv.deleteRange': { kind: 'change', check: checkKey, authorize: authorizeDelete },
  'kv.txn': {
    // A transaction without writes bypasses the Raft log, so it is authorized as a read.
    kind: (request) => (isReadOnly(request) ? 'read' : 'change'),
    check: checkTxn,
    authorize: authorizeTxn,
  },
  'kv.compact': { kind: 'change', check: checkCompaction, authorize: requireAdministrator },
  'lease.grant': { kind: 'change', check: checkLeaseGrant, authorize: anyCaller },
  'lease.revoke': {
    kind: 'change',
    needsLatestState: mayBeOthersLease,
    authorize: authorizeRevoke,
  },
  'lease.keepAlive': { kind: 'once', authorize: authorizeLease },
  'lease.timeToLive': {
    kind: 'once',
    authorize: anyCaller,
    authorizeReply: (caller, { keys }, { id }) => authorizeLeaseKeys(caller, id, keys),
  },
  'lease.list': { kind: 'read', authorize: anyCaller },
  'client.register': { kind: 'change', authorize: anyCaller },
  'cluster.members': { kind: 'once', authorize: anyCaller },
  'cluster.memberAdd': {
    kind: 'confirmed',
    check: checkPeerAddress,
    authorize: requireAdministrator,
  },
  'cluster.memberRemove': { kind: 'confirmed', authorize: requireAdministrator },
  'cluster.memberUpdate': {
    kind: 'confirmed',
    check: checkPeerAddress,
    authorize: requireAdministrator,
  },
  'cluster.memberPromote': { kind: 'confirmed', authorize: requireAdministrator },
  'cluster.memberReplace': {
    kind: 'confirmed',
    check: checkPeerAddress,
    authorize: requireAdministrator,
  },
  'maintenance.moveLeader': { kind: 'confirmed', authorize: requireAdministrator },
  'maintenance.alarms': { kind: 'read', authorize: anyCaller },
  'maintenance.arm': { kind: 'change', authorize: requireAdministrator },
  'maintenance.disarm': { kind: 'change', authorize: requireAdministrator },
  'maintenance.hash': { kind: 'read', authorize: requireAdministrator },
  'maintenance.hashKv': { kind: 'read', authorize: requireAdministrator },
  'maintenance.defragment': { kind: 'once', authorize: requireAdministrator },
  'maintenance.confirmSnapshot': { kind: 'read', authorize: requireAdministrator },
  'maintenance.erase': { kind: 'change', check: checkKey, authorize: requireAdministrator },
  'maintenance.usage': { kind: 'read', authorize: anyCaller, authorizeReply: authorizeUsage },
  'auth.status': { kind: 'once', authorize: anyCaller },
  'auth.enable': { kind: 'change', authorize: requireAdministrator, prepare: withSecret },
  'auth.disable': { kind: 'change', authorize: requireAdministrator },
  'auth.userAdd': { kind: 'change', authorize: requireAdministrator, prepare: prepareNewUser },
  'auth.userDelete': { kind: 'change', authorize: requireAdministrator },
  'auth.userChangePassword': { kind: 'change', authorize: requireAdministrator, prepare: withHash },
  'auth.userGrantRole': { kind: 'change', authorize: requireAdministrator },
  'auth.userRevokeRole': { kind: 'change', authorize: requireAdministrator },
  'auth.userGet': { kind: 'read', authorize: authorizeUserRead },
  'auth.userList': { kind: 'read', authorize: requireAdministrator },
  'auth.roleAdd': { kind: 'change', authorize: requireAdministrator, prepare: validateRole },
  'auth.roleDelete': { kind: 'change', authorize: requireAdministrator },
  'auth.roleGrantPermission': {
    kind: 'change',
    authorize: requireAdministrator,
    prepare: validatePermission,
  },
  'auth.roleRevokePermission': {
    kind: 'change',
    authorize: requireAdministrator,
    prepare: validateRevocation,
  },
  'auth.roleGet': { kind: 'read', authorize: authorizeRoleRead },
  'auth.roleList': { kind: 'read', authorize: requireAdministrator },
};

function checkKey(range: KeyRange): void {
  checkRange(range);
}

/** For requests that need an authenticated caller but no permission. */
function anyCaller(): void {}

function authorizeRead(caller: Caller, range: KeyRange): void {
  authorize(caller, 'read', range);
}

/** The store counts only what the user may read, but a permission may be revoked while it counts. */
function authorizeUsage(
  caller: Caller,
  { ranges }: ReplyOf<'maintenance.usage'>,
  { prefix }: RequestOf<'maintenance.usage'>,
): void {
  if (ranges.length === 0)
    throw keysDenied('read', { key: prefix || fromKeyEnd, rangeEnd: prefixEnd(prefix) });
  for (const range of ranges) authorizeRead(caller, range);
}

/** Each user may read its own roles. */
function authorizeUserRead(caller: Caller, { name }: UserRequest): void {
  if (caller.authInfo?.user !== name) requireAdministrator(caller);
}

/** Each user may read the permissions of its own roles. */
function authorizeRoleRead(caller: Caller, { role }: RoleRequest, store: AuthLookup): void {
  const { authInfo } = caller;
  const roles = authInfo === undefined ? [] : (store.auth?.().user(authInfo.user)?.roles ?? []);
  if (!roles.includes(role)) requireAdministrator(caller);
}
