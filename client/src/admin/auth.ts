import type { PermissionKind, WireBytes, WirePermission } from '@lockstep/client/protocol';
import type { CallOptions } from '../calls/call.ts';
import type { Client } from '../core/client.ts';
import { type Selector, wireSelector } from '../kv/key-value.ts';
import { operatorCalls } from './admin-calls.ts';

export interface AuthStatus {
  readonly enabled: boolean;
  /** Incremented by each change to users, roles or permissions. */
  readonly authRevision: number;
}

/** Keys that are not valid UTF-8 are base64-encoded. */
export interface Permission {
  readonly permission: PermissionKind;
  readonly key: WireBytes;
  /**
   * Exclusive end of the range. Undefined for a single key, or "\0" for all keys from `key` onward.
   */
  readonly rangeEnd: WireBytes | undefined;
}

/**
 * Manages a cluster's users, roles and permissions: `new Auth(client)`. When authentication is
 * enabled, changes require the `root` role.
 */
export class Auth {
  readonly #call: ReturnType<typeof operatorCalls>;

  constructor(client: Client) {
    this.#call = operatorCalls(client);
  }

  async status(options: CallOptions = {}): Promise<AuthStatus> {
    const { enabled, authRevision } = await this.#call('auth.status', {}, options);
    return { enabled, authRevision };
  }

  /**
   * Enables authentication, so that every request needs credentials.
   * @throws LockstepError `root_user_missing`, `root_role_missing`.
   */
  async enable(options: CallOptions = {}): Promise<void> {
    await this.#call('auth.enable', {}, options);
  }

  async disable(options: CallOptions = {}): Promise<void> {
    await this.#call('auth.disable', {}, options);
  }

  /**
   * Adds a user. Without a password, the user can log in only with a client certificate or a signed
   * token.
   */
  async addUser(
    name: string,
    password: string | undefined,
    options: CallOptions = {},
  ): Promise<void> {
    const params = password === undefined ? { name, noPassword: true } : { name, password };
    await this.#call('auth.userAdd', params, options);
  }

  async deleteUser(name: string, options: CallOptions = {}): Promise<void> {
    await this.#call('auth.userDelete', { name }, options);
  }

  /** Changes the password and invalidates the user's tokens. */
  async changePassword(name: string, password: string, options: CallOptions = {}): Promise<void> {
    await this.#call('auth.userChangePassword', { name, password }, options);
  }

  async grantRole(name: string, role: string, options: CallOptions = {}): Promise<void> {
    await this.#call('auth.userGrantRole', { name, role }, options);
  }

  async revokeRole(name: string, role: string, options: CallOptions = {}): Promise<void> {
    await this.#call('auth.userRevokeRole', { name, role }, options);
  }

  async rolesOf(name: string, options: CallOptions = {}): Promise<readonly string[]> {
    return (await this.#call('auth.userGet', { name }, options)).roles;
  }

  async users(options: CallOptions = {}): Promise<readonly string[]> {
    return (await this.#call('auth.userList', {}, options)).users;
  }

  async addRole(role: string, options: CallOptions = {}): Promise<void> {
    await this.#call('auth.roleAdd', { role }, options);
  }

  async deleteRole(role: string, options: CallOptions = {}): Promise<void> {
    await this.#call('auth.roleDelete', { role }, options);
  }

  /** Grants a permission on keys, replacing the role's existing permission on the same keys. */
  async grantPermission(
    role: string,
    permission: PermissionKind,
    selector: Selector,
    options: CallOptions = {},
  ): Promise<void> {
    const params = { role, permission, ...wireSelector(selector) };
    await this.#call('auth.roleGrantPermission', params, options);
  }

  /** Revokes a permission. The selector must be the same as in {@link grantPermission}. */
  async revokePermission(
    role: string,
    selector: Selector,
    options: CallOptions = {},
  ): Promise<void> {
    const params = { role, ...wireSelector(selector) };
    await this.#call('auth.roleRevokePermission', params, options);
  }

  async permissionsOf(role: string, options: CallOptions = {}): Promise<readonly Permission[]> {
    const { permissions } = await this.#call('auth.roleGet', { role }, options);
    return permissions.map(({ permission, key, rangeEnd }: WirePermission) => ({
      permission,
      key,
      rangeEnd,
    }));
  }

  async roles(options: CallOptions = {}): Promise<readonly string[]> {
    return (await this.#call('auth.roleList', {}, options)).roles;
  }
}
