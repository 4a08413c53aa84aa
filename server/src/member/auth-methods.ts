import { emptyBytes, fromKeyEnd, limits, RequestError } from '@lockstep/client/internal/protocol';
import { assert } from '../core/base/assert.ts';
import type {
  AuthChange,
  AuthPermission,
  AuthView,
  NewPassword,
  RunOptions,
  Stamped,
  StoreHandlers,
  StoreMethod,
} from '../store.ts';

/** The users and roles in the log. */
export interface UserRecords {
  /** Returns the current users and roles, with a linearizable read. */
  read(): Promise<Stamped<{ readonly auth: AuthView }>>;
  change(change: AuthChange, options: RunOptions): Promise<Stamped<object>>;
  /** @throws RequestError (rejects) if authentication must not be enabled. */
  checkEnabling(): Promise<void>;
}

export type UserMethod = Extract<StoreMethod, `auth.${string}`>;

/** Users, roles and permissions (etcd API, Auth). */
export function storedUserMethods(records: UserRecords): StoreHandlers<UserMethod> {
  const { read, change, checkEnabling } = records;
  return {
    'auth.status': async () => {
      const { auth, stamp } = await read();
      return { enabled: auth.enabled, revision: auth.revision, stamp };
    },
    'auth.enable': async ({ secret }, options) => {
      assert(secret !== undefined, 'authentication needs a secret that signs tokens');
      await checkEnabling();
      return change({ action: 'authEnable', secret }, options);
    },
    'auth.disable': (_request, options) => change({ action: 'authDisable' }, options),
    'auth.userAdd': async ({ name, password }, options) => {
      const noPassword = password === undefined;
      const passwordHash = noPassword ? '' : passwordHashOf(password);
      return change({ action: 'userAdd', name, passwordHash, noPassword }, options);
    },
    'auth.userDelete': ({ name }, options) =>
      change({ action: 'userDelete', name: truncateName(name) }, options),
    'auth.userChangePassword': async ({ name, password }, options) => {
      const passwordHash = passwordHashOf(password);
      return change(
        { action: 'userChangePassword', name: truncateName(name), passwordHash },
        options,
      );
    },
    'auth.userGrantRole': ({ name, role }, options) =>
      change(
        { action: 'userGrantRole', name: truncateName(name), role: truncateName(role) },
        options,
      ),
    'auth.userRevokeRole': ({ name, role }, options) =>
      change(
        { action: 'userRevokeRole', name: truncateName(name), role: truncateName(role) },
        options,
      ),
    'auth.userGet': async ({ name }) => {
      const { auth, stamp } = await read();
      const user = auth.user(name);
      if (user === undefined) throw new RequestError('user_not_found');
      return { roles: user.roles, stamp };
    },
    'auth.userList': async () => {
      const { auth, stamp } = await read();
      return { users: auth.userNames(), stamp };
    },
    'auth.roleAdd': ({ role }, options) => change({ action: 'roleAdd', role }, options),
    'auth.roleDelete': ({ role }, options) =>
      change({ action: 'roleDelete', role: truncateName(role) }, options),
    'auth.roleGrantPermission': ({ role, permission }, options) =>
      change({ action: 'roleGrantPermission', role: truncateName(role), permission }, options),
    'auth.roleRevokePermission': ({ role, range }, options) =>
      change({ action: 'roleRevokePermission', role: truncateName(role), range }, options),
    'auth.roleGet': async ({ role }) => {
      const { auth, stamp } = await read();
      const permissions = auth.role(role)?.permissions;
      if (permissions === undefined) throw new RequestError('role_not_found');
      return { permissions: role === 'root' ? [rootPermission] : permissions, stamp };
    },
    'auth.roleList': async () => {
      const { auth, stamp } = await read();
      return { roles: auth.roleNames(), stamp };
    },
  };
}

/** The permission that etcd reports for the role root (etcd API, RoleGet). */
const rootPermission: AuthPermission = { kind: 'readwrite', key: emptyBytes, rangeEnd: fromKeyEnd };

function passwordHashOf(password: NewPassword): string {
  assert('passwordHash' in password, 'the service hashes passwords');
  return password.passwordHash;
}

/**
 * Shortens a name that is too long to one character above the limit. The change still fails as for
 * any unknown name, but the request fits into the log.
 */
function truncateName(name: string): string {
  return name.slice(0, limits.authNameLengthMax + 1);
}
