import type { WireBytes } from './bytes.ts';
import type { Header, KeySelector } from './model.ts';

export type PermissionKind = 'read' | 'write' | 'readwrite';

export interface AuthStatusResult {
  readonly header: Header;
  readonly enabled: boolean;
  /** Starts at 1 and is incremented by each change to users, roles or permissions. */
  readonly authRevision: number;
}

export interface AuthChangeResult {
  readonly header: Header;
}

/** Either `name` and `password`, or a `token` from an earlier login. */
export interface LoginParams {
  readonly name?: string | undefined;
  readonly password?: string | undefined;
  readonly token?: string | undefined;
}

export interface LoginResult {
  readonly header: Header;
  readonly name: string;
  /**
   * The auth token. All members accept it, including over HTTP as `Authorization: Bearer <token>`.
   */
  readonly token: string;
  readonly expiresInMs: number;
}

export interface UserAddParams {
  readonly name: string;
  /** Required unless `passwordHash` or `noPassword` is set. */
  readonly password?: string | undefined;
  /** A bcrypt hash with a cost from 10 to 14, instead of the password. */
  readonly passwordHash?: string | undefined;
  /** The user can log in only with a client certificate or a signed token. */
  readonly noPassword?: boolean | undefined;
}

export interface UserParams {
  readonly name: string;
}

export interface PasswordParams {
  readonly name: string;
  readonly password?: string | undefined;
  readonly passwordHash?: string | undefined;
}

export interface UserRoleParams {
  readonly name: string;
  readonly role: string;
}

export interface UserGetResult {
  readonly header: Header;
  readonly roles: readonly string[];
}

export interface UserListResult {
  readonly header: Header;
  readonly users: readonly string[];
}

export interface RoleParams {
  readonly role: string;
}

export interface RoleGetResult {
  readonly header: Header;
  readonly permissions: readonly WirePermission[];
}

export interface WirePermission {
  readonly permission: PermissionKind;
  readonly key: WireBytes;
  /** The exclusive end of the range. Absent for a single key; "\0" for all keys from `key` on. */
  readonly rangeEnd?: WireBytes | undefined;
}

export interface RoleListResult {
  readonly header: Header;
  readonly roles: readonly string[];
}

export interface GrantPermissionParams extends KeySelector {
  readonly role: string;
  readonly permission: PermissionKind;
}

export interface RevokePermissionParams extends KeySelector {
  readonly role: string;
}
