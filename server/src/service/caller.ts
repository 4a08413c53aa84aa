import { type ByteString, type LeaseId, RequestError } from '@lockstep/client/internal/protocol';
import { folderRange, schemaPrefixOf } from '../core/schema-keys.ts';
import { type AuthInfo, type KeyRange, type PutRequest, requiresExistingKey } from '../store.ts';
import type { ClientConnection } from './clients/client-connection.ts';
import { keysDenied, leaseDenied, rootDenied } from './permission-errors.ts';

export type Action = 'read' | 'write' | 'administer';

/** An action and its keys; `administer` has no keys. */
export interface Permission {
  readonly action: Action;
  readonly range: KeyRange | undefined;
}

export interface Identity {
  readonly user: string;
  /**
   * The auth revision at authentication: a later password change invalidates the identity.
   * Undefined for a certificate.
   */
  readonly revision: number | undefined;
  /**
   * When the identity expires, in Unix milliseconds; undefined if it lasts as long as the
   * connection.
   */
  readonly expiresAtMs: number | undefined;
}

/**
 * A user whose requests a gateway forwards. The upstream cluster verifies the token and the
 * permissions.
 */
export interface UpstreamUser {
  readonly name: string;
  /** The upstream auth token. A new login updates it in place, so that running watches continue. */
  token: string;
  /**
   * The name in a token of another gateway, which this one has not verified. `name` is then a hash
   * of the token.
   */
  readonly claimedName?: string | undefined;
  /**
   * Set if the caller has sent a password: replaces `token` by that of a new login. @throws
   * RequestError (rejects) for a refused login.
   */
  readonly logInAgain?: (() => Promise<void>) | undefined;
}

export interface Caller {
  readonly name: string;
  /**
   * Undefined for an anonymous caller, whose requests are refused while authentication is enabled.
   */
  readonly identity?: Identity | undefined;
  /**
   * Tests whether the caller has a permission. The service sets it for each request; undefined
   * permits everything.
   */
  readonly permits: ((permission: Permission) => boolean) | undefined;
  /**
   * The user and auth revision behind {@link permits}, which are proposed along with the request's
   * writes.
   */
  readonly authInfo?: AuthInfo | undefined;
  /** On a gateway, the user that requests are forwarded as. */
  readonly upstreamUser?: UpstreamUser | undefined;
  /** The IP address that the request came from, for the audit log. */
  readonly address?: string | undefined;
  readonly connection?: ClientConnection | undefined;
}

export const anyone: Caller = { name: 'anyone', permits: undefined };

/** Places a caller that an authenticator has identified, and makes it its connection's user. */
export function callerAt(
  address: string | undefined,
  caller: Caller,
  connection?: ClientConnection,
): Caller {
  const { name, identity, permits, upstreamUser } = caller;
  if (connection !== undefined) connection.user = upstreamUser?.claimedName ?? identity?.user;
  return { name, identity, permits, upstreamUser, address, connection };
}

/**
 * Returns the caller with an identity that does not expire. A password change or the deletion of
 * the user still invalidates the identity.
 */
export function withoutExpiry(caller: Caller): Caller {
  const { identity } = caller;
  if (identity?.expiresAtMs === undefined) return caller;
  return { ...caller, identity: { ...identity, expiresAtMs: undefined } };
}

/**
 * Returns the caller after a login. The watches of the earlier caller continue with the new token
 * of the same user.
 */
export function afterLogin(earlier: Caller, caller: Caller): Caller {
  const [known, user] = [earlier.upstreamUser, caller.upstreamUser];
  if (known === undefined || known.name !== user?.name) return caller;
  known.token = user.token;
  return { ...caller, upstreamUser: known };
}

/** @throws RequestError `permission_denied`. */
export function authorize(caller: Caller, action: Action, range: KeyRange | undefined): void {
  if (caller.permits === undefined || caller.permits({ action, range })) return;
  throw range === undefined ? rootDenied() : keysDenied(action, range);
}

/** @throws RequestError `permission_denied`. */
export function requireAdministrator(caller: Caller): void {
  authorize(caller, 'administer', undefined);
}

/**
 * A put that keeps or returns the stored value also needs read permission for the key. Putting a
 * schema needs it for the whole prefix, because validation errors reveal the keys' contents.
 * @throws RequestError `permission_denied`.
 */
export function authorizePut(caller: Caller, put: PutRequest): void {
  const range = { key: put.key, rangeEnd: '' as PutRequest['key'] };
  authorize(caller, 'write', range);
  if (put.prevKv || requiresExistingKey(put)) authorize(caller, 'read', range);
  const prefix = schemaPrefixOf(put.key);
  if (prefix?.endsWith('/') !== true) return;
  if (caller.permits?.({ action: 'read', range: folderRange(prefix) }) !== false) return;
  throw new RequestError(
    'permission_denied',
    'etcdserver: permission denied; setting a schema requires permission to read all keys under its prefix',
    { missing: 'permission to read all keys under the prefix of the schema' },
  );
}

/** @throws RequestError `permission_denied` unless the caller may read each of the keys. */
export function authorizeLeaseKeys(
  { permits }: Caller,
  id: LeaseId,
  keys: readonly ByteString[],
): void {
  if (permits === undefined) return;
  for (const key of keys) {
    if (!permits({ action: 'read', range: { key, rangeEnd: '' as ByteString } }))
      throw leaseDenied(id, 'read');
  }
}
