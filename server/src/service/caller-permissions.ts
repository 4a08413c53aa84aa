import { RequestError } from '@lockstep/client/internal/protocol';
import { isOwnSchemaRange } from '../core/schema-keys.ts';
import type { AuthPermissions, AuthView, Store } from '../store.ts';
import type { Caller, Permission } from './caller.ts';

/** Resolves callers' permissions. */
export class AccessControl {
  readonly #store: Store;
  readonly #wallMs: () => number;
  /** Refuses all requests while authentication is disabled. */
  needsAuth: boolean;

  constructor(store: Store, wallMs: () => number, needsAuth = false) {
    this.#store = store;
    this.#wallMs = wallMs;
    this.needsAuth = needsAuth;
  }

  /** @throws RequestError `no_leader` while authentication must be enabled first. */
  requireAdmission(): void {
    if (!this.needsAuth || this.#store.auth().enabled) return;
    throw new RequestError('no_leader', 'etcdserver: no leader; authentication is not enabled yet');
  }

  /**
   * Returns the caller with its current permissions.
   * @throws RequestError `user_name_empty` for a caller without an identity; `invalid_auth_token`
   * if its token has expired or was issued before a password change; `no_leader` while
   * authentication must be enabled first.
   */
  withCurrentPermissions(caller: Caller): Caller {
    this.requireAdmission();
    const view = this.#store.auth();
    if (!view.enabled) return caller.authInfo === undefined ? caller : withoutPermissions(caller);
    const { identity } = caller;
    if (identity === undefined || identity.user === '') throw new RequestError('user_name_empty');
    const { user, revision, expiresAtMs } = identity;
    if (revision !== undefined) {
      const known = view.user(user);
      const isRevoked = known === undefined || known.passwordRevision > revision;
      const isExpired = expiresAtMs !== undefined && expiresAtMs <= this.#wallMs();
      if (isRevoked || isExpired) throw new RequestError('invalid_auth_token');
    }
    return {
      name: user,
      identity,
      permits: permissionsOf(this.#store, view, user),
      authInfo: { user, authRevision: view.revision },
    };
  }
}

function withoutPermissions({ name, identity }: Caller): Caller {
  return { name, identity, permits: undefined };
}

function permissionsOf(
  store: Store,
  view: AuthView,
  user: string,
): (permission: Permission) => boolean {
  const permissions: AuthPermissions = view.permissionsOf(user);
  return ({ action, range }) => {
    if (permissions.isRoot) return true;
    if (action === 'administer') {
      // A certificate may contain a user name that does not exist in the cluster.
      if (view.user(user) === undefined) throw new RequestError('user_not_found');
      return false;
    }
    if (range === undefined) return false;
    if (permissions.permits(action, range)) return true;
    return action === 'read' && store.grantsOwnSchemas() && isOwnSchemaRange(permissions, range);
  };
}
