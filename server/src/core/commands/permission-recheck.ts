/**
 * Checks the permissions of a user again when a command is applied. The result is the same on every
 * member.
 */
import type { ByteString, LeaseId } from '@lockstep/client/protocol';
import type { AuthState } from '../auth/auth-state.ts';
import type { LeaseTable } from '../lease/lease-table.ts';
import { pairsIn } from '../messages/reply-pairs.ts';
import { noLease, type TxnRequest } from '../model.ts';
import { isOwnSchemaRange } from '../schema-keys.ts';
import type { Command, Envelope } from './command.ts';
import type { Reply } from './reply.ts';

/**
 * Commands that only come from users, and so must carry auth info while auth is enabled. Members
 * may propose any other command themselves.
 */
const userCommands: ReadonlySet<Command['type']> = new Set([
  'put',
  'deleteRange',
  'txn',
  'leaseGrant',
  'leaseRevoke',
  'registerClient',
  'auth',
]);

/**
 * Refuses a command that was authorized at another auth revision or while auth was disabled. The
 * command could otherwise use a permission that was revoked while it waited. The client may retry.
 */
export function staleAuthRefusal(
  auth: AuthState,
  { command, authInfo }: Envelope,
): 'auth_revision_old' | undefined {
  if (!auth.enabled) return undefined;
  if (authInfo === undefined)
    return userCommands.has(command.type) ? 'auth_revision_old' : undefined;
  return authInfo.authRevision === auth.revision ? undefined : 'auth_revision_old';
}

/**
 * Attaching a key to a lease, or revoking the lease, affects all keys of the lease, so the user
 * needs write permission for them. This is checked when the command is applied, because more keys
 * may be attached after the proposal.
 */
export function leaseRefusal(
  auth: AuthState,
  leases: LeaseTable,
  { command, authInfo }: Envelope,
): 'permission_denied' | undefined {
  if (!auth.enabled || authInfo === undefined) return undefined;
  const permissions = auth.permissionsOf(authInfo.user);
  if (permissions.isRoot) return undefined;
  for (const lease of leasesOf(command)) {
    if (!permissions.mayWriteAll((start) => leases.keyFrom(lease, start)))
      return 'permission_denied';
  }
  return undefined;
}

/** Returns whether the user may still read the keys in a recorded reply. */
export function mayRead(
  auth: AuthState,
  { authInfo }: Envelope,
  reply: Reply,
  grantsOwnSchemas = false,
): boolean {
  if (!auth.enabled || authInfo === undefined) return true;
  const permissions = auth.permissionsOf(authInfo.user);
  return pairsIn(reply).every(({ key }) => {
    const range = { key, rangeEnd: noRangeEnd };
    return (
      permissions.permits('read', range) ||
      (grantsOwnSchemas && isOwnSchemaRange(permissions, range))
    );
  });
}

const noRangeEnd = '' as ByteString;

function leasesOf(command: Command): ReadonlySet<LeaseId> {
  const leases = new Set<LeaseId>();
  if (command.type === 'leaseRevoke') leases.add(command.id);
  else if (command.type === 'put') leases.add(command.lease);
  else if (command.type === 'txn') addLeases(command, leases);
  leases.delete(noLease);
  return leases;
}

/** Collects the leases of all puts in a transaction, even in branches that won't run. */
function addLeases(txn: TxnRequest, leases: Set<LeaseId>): void {
  for (const operation of [...txn.success, ...txn.failure]) {
    if (operation.type === 'put') leases.add(operation.request.lease);
    else if (operation.type === 'txn') addLeases(operation.request, leases);
  }
}
