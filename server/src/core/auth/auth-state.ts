import type { AuthRole, AuthUser, AuthView } from '../model.ts';
import { noPermissions, Permissions } from './permissions.ts';

/** The name of the user and of the role with all permissions. Both must exist to enable auth. */
export const root = 'root';

export interface AuthRecords {
  readonly enabled: boolean;
  readonly revision: number;
  readonly secret: string;
  readonly users: ReadonlyMap<string, AuthUser>;
  readonly roles: ReadonlyMap<string, AuthRole>;
}

export class AuthState implements AuthRecords, AuthView {
  readonly enabled: boolean;
  readonly revision: number;
  readonly secret: string;
  readonly users: ReadonlyMap<string, AuthUser>;
  readonly roles: ReadonlyMap<string, AuthRole>;
  /** Caches each user's combined permissions, by user name. Not part of the replicated state. */
  readonly #permissions = new Map<string, Permissions>();

  constructor({ enabled, revision, secret, users, roles }: AuthRecords) {
    this.enabled = enabled;
    this.revision = revision;
    this.secret = secret;
    this.users = users;
    this.roles = roles;
  }

  user(name: string): AuthUser | undefined {
    return this.users.get(name);
  }

  /** Returns the same users and roles, for whom no earlier token is valid. */
  withNewSecret(generate: () => string): AuthState {
    return this.enabled ? new AuthState({ ...this, secret: generate() }) : this;
  }

  role(name: string): AuthRole | undefined {
    return this.roles.get(name);
  }

  userNames(): readonly string[] {
    return [...this.users.keys()].sort();
  }

  roleNames(): readonly string[] {
    return [...this.roles.keys()].sort();
  }

  permissionsOf(name: string): Permissions {
    const known = this.#permissions.get(name);
    if (known !== undefined) return known;
    const user = this.users.get(name);
    if (user === undefined) return noPermissions;
    const permissions = user.roles.flatMap((role) => this.roles.get(role)?.permissions ?? []);
    const compiled = new Permissions(permissions, user.roles.includes(root));
    this.#permissions.set(name, compiled);
    return compiled;
  }
}

export const initialAuth = new AuthState({
  enabled: false,
  revision: 1,
  secret: '',
  users: new Map(),
  roles: new Map(),
});
