import { unreachable } from '../base/assert.ts';
import type { AuthChange, AuthPermission, AuthRole, AuthUser, KeyRange } from '../model.ts';
import { type AuthRecords, AuthState, initialAuth, root } from './auth-state.ts';
import { isGrantable } from './permissions.ts';

export type AuthRefusal =
  | 'root_user_missing'
  | 'root_role_missing'
  | 'user_name_empty'
  | 'role_name_empty'
  | 'user_exists'
  | 'user_not_found'
  | 'role_exists'
  | 'role_not_found'
  | 'role_not_granted'
  | 'permission_not_granted'
  | 'permission_not_given'
  | 'invalid_auth_management'
  | 'permission_denied'
  | 'auth_revision_old';

type Action<Name extends AuthChange['action']> = Extract<AuthChange, { action: Name }>;

/**
 * The replicated users, roles and permissions (etcd API, Auth). Errors and the order of the checks
 * are the same as in etcd. Every change except `authEnable` increments the auth revision.
 */
export class AuthTable {
  #state: AuthState = initialAuth;
  #mayHaveBeenEnabled = false;

  get state(): AuthState {
    return this.#state;
  }

  /** False only if authentication has never been enabled. Not part of the replicated state. */
  get mayHaveBeenEnabled(): boolean {
    return this.#mayHaveBeenEnabled;
  }

  restore(records: AuthRecords): void {
    this.#mayHaveBeenEnabled = records.enabled || !hasOnlyGrown(records);
    this.#state = new AuthState(records);
  }

  apply(action: AuthChange): AuthRefusal | undefined {
    switch (action.action) {
      case 'authEnable':
        return this.#enable(action);
      case 'authDisable':
        // Deleting the secret invalidates all tokens.
        if (this.#state.enabled) this.#change({ enabled: false, secret: '' });
        return undefined;
      case 'userAdd':
        return this.#userAdd(action);
      case 'userDelete':
        return this.#userDelete(action);
      case 'userChangePassword':
        return this.#userChangePassword(action);
      case 'userGrantRole':
        return this.#userGrantRole(action);
      case 'userRevokeRole':
        return this.#userRevokeRole(action);
      case 'roleAdd':
        return this.#roleAdd(action);
      case 'roleDelete':
        return this.#roleDelete(action);
      case 'roleGrantPermission':
        return this.#roleGrantPermission(action);
      case 'roleRevokePermission':
        return this.#roleRevokePermission(action);
      default:
        return unreachable(action);
    }
  }

  #enable({ secret }: Action<'authEnable'>): AuthRefusal | undefined {
    const state = this.#state;
    if (state.enabled) return undefined;
    const user = state.users.get(root);
    if (user === undefined) return 'root_user_missing';
    if (!user.roles.includes(root)) return 'root_role_missing';
    const { revision, users, roles } = state;
    this.#mayHaveBeenEnabled = true;
    this.#state = new AuthState({ enabled: true, secret, revision, users, roles });
    return undefined;
  }

  #userAdd({ name, passwordHash, noPassword }: Action<'userAdd'>): AuthRefusal | undefined {
    if (name === '') return 'user_name_empty';
    if (this.#state.users.has(name)) return 'user_exists';
    this.#setUser({
      name,
      passwordHash,
      noPassword,
      passwordRevision: this.#nextRevision,
      roles: [],
    });
    return undefined;
  }

  #userDelete({ name }: Action<'userDelete'>): AuthRefusal | undefined {
    if (this.#state.enabled && name === root) return 'invalid_auth_management';
    if (!this.#state.users.has(name)) return 'user_not_found';
    const users = new Map(this.#state.users);
    users.delete(name);
    this.#change({ users });
    return undefined;
  }

  #userChangePassword(action: Action<'userChangePassword'>): AuthRefusal | undefined {
    const user = this.#state.users.get(action.name);
    if (user === undefined) return 'user_not_found';
    const passwordHash = user.noPassword ? '' : action.passwordHash;
    this.#setUser({ ...user, passwordHash, passwordRevision: this.#nextRevision });
    return undefined;
  }

  #userGrantRole({ name, role }: Action<'userGrantRole'>): AuthRefusal | undefined {
    const user = this.#state.users.get(name);
    if (user === undefined) return 'user_not_found';
    if (role !== root && !this.#state.roles.has(role)) return 'role_not_found';
    if (user.roles.includes(role)) return undefined;
    this.#setUser({ ...user, roles: [...user.roles, role].sort() });
    return undefined;
  }

  #userRevokeRole({ name, role }: Action<'userRevokeRole'>): AuthRefusal | undefined {
    if (this.#state.enabled && name === root && role === root) return 'invalid_auth_management';
    const user = this.#state.users.get(name);
    if (user === undefined) return 'user_not_found';
    if (!user.roles.includes(role)) return 'role_not_granted';
    this.#setUser(withoutRole(user, role));
    return undefined;
  }

  #roleAdd({ role: name }: Action<'roleAdd'>): AuthRefusal | undefined {
    if (name === '') return 'role_name_empty';
    if (this.#state.roles.has(name)) return 'role_exists';
    this.#setRole({ name, permissions: [] });
    return undefined;
  }

  #roleDelete({ role: name }: Action<'roleDelete'>): AuthRefusal | undefined {
    if (this.#state.enabled && name === root) return 'invalid_auth_management';
    if (!this.#state.roles.has(name)) return 'role_not_found';
    const roles = new Map(this.#state.roles);
    roles.delete(name);
    const users = new Map(this.#state.users);
    for (const [key, user] of users) {
      if (user.roles.includes(name)) users.set(key, withoutRole(user, name));
    }
    this.#change({ users, roles });
    return undefined;
  }

  #roleGrantPermission(action: Action<'roleGrantPermission'>): AuthRefusal | undefined {
    const { permission } = action;
    if (permission === undefined) return 'permission_not_given';
    if (!isGrantable(permission)) return 'invalid_auth_management';
    const role = this.#state.roles.get(action.role);
    if (role === undefined) return 'role_not_found';
    const others = role.permissions.filter((each) => !isSameRange(each, permission));
    const permissions = [...others, permission].sort(comparePermissions);
    this.#setRole({ name: role.name, permissions });
    return undefined;
  }

  #roleRevokePermission(action: Action<'roleRevokePermission'>): AuthRefusal | undefined {
    const role = this.#state.roles.get(action.role);
    if (role === undefined) return 'role_not_found';
    const permissions = role.permissions.filter((each) => !isSameRange(each, action.range));
    if (permissions.length === role.permissions.length) return 'permission_not_granted';
    this.#setRole({ name: role.name, permissions });
    return undefined;
  }

  get #nextRevision(): number {
    return this.#state.revision + 1;
  }

  #setUser(user: AuthUser): void {
    this.#change({ users: new Map(this.#state.users).set(user.name, user) });
  }

  #setRole(role: AuthRole): void {
    this.#change({ roles: new Map(this.#state.roles).set(role.name, role) });
  }

  #change(changed: Partial<AuthRecords>): void {
    const { enabled, secret, users, roles } = this.#state;
    const records = { enabled, secret, users, roles, ...changed, revision: this.#nextRevision };
    this.#state = new AuthState(records);
  }
}

/**
 * Returns true if additions account for every revision. A snapshot has no other trace of
 * `authDisable`, which takes a revision and adds nothing.
 */
function hasOnlyGrown({ revision, users, roles }: AuthRecords): boolean {
  let additions = users.size + roles.size;
  for (const user of users.values()) additions += user.roles.length;
  for (const role of roles.values()) additions += role.permissions.length;
  return revision === initialAuth.revision + additions;
}

function withoutRole(user: AuthUser, role: string): AuthUser {
  return { ...user, roles: user.roles.filter((name) => name !== role) };
}

function isSameRange(left: KeyRange, right: KeyRange): boolean {
  return left.key === right.key && left.rangeEnd === right.rangeEnd;
}

function comparePermissions(left: AuthPermission, right: AuthPermission): number {
  if (left.key !== right.key) return left.key < right.key ? -1 : 1;
  return left.rangeEnd < right.rangeEnd ? -1 : left.rangeEnd > right.rangeEnd ? 1 : 0;
}
