import { randomBytes } from 'node:crypto';
import type { MessageInitShape } from '@bufbuild/protobuf';
import { type ByteString, RequestError } from '@lockstep/client/internal/protocol';
import { Permission_Type as Kind, type Permission } from '../etcd/gen/auth_pb.ts';
import { Auth, Maintenance, type ResponseHeader } from '../etcd/gen/rpc_pb.ts';
import { bytesOf } from '../etcd/messages/scalars.ts';
import type { CustomInEtcd } from '../passthrough-methods.ts';
import { checkPasswordLength, validateHash } from '../service/auth/password-hash.ts';
import type { AuthPermission, Stamped } from '../store.ts';
import { rangeMessage, stampOf } from './kv-codec.ts';
import type { EtcdHandlers, EtcdUser } from './upstream-types.ts';

const { method } = Auth;

export type UserMethod = Exclude<Extract<CustomInEtcd, `auth.${string}`>, 'auth.status'>;

/**
 * Implements the user and role methods as etcd calls. The cluster checks the caller's permissions.
 */
export const userMethods: EtcdHandlers<EtcdUser, UserMethod> = {
  'auth.userAdd': async (etcd, { name, password }) => {
    if (password === undefined) {
      return change(etcd, method.userAdd, { name, options: { noPassword: true } });
    }
    if ('password' in password) {
      checkPasswordLength(password.password);
      return change(etcd, method.userAdd, { name, ...password });
    }
    return addWithHash(etcd, name, await encodeHash(etcd, password.passwordHash));
  },
  'auth.userChangePassword': async (etcd, { name, password }) => {
    if ('passwordHash' in password) {
      const hashedPassword = await encodeHash(etcd, password.passwordHash);
      return change(etcd, method.userChangePassword, { name, hashedPassword });
    }
    checkPasswordLength(password.password);
    return change(etcd, method.userChangePassword, { name, ...password });
  },
  'auth.roleGrantPermission': (etcd, { role, permission }) => {
    const perm = { permType: etcdTypes[permission.kind], ...rangeMessage(permission) };
    return change(etcd, method.roleGrantPermission, { name: role, perm });
  },
  'auth.roleRevokePermission': (etcd, { role, range }) =>
    change(etcd, method.roleRevokePermission, { role, ...rangeMessage(range) }),
  'auth.roleGet': async (etcd, { role }) => {
    const { perm, header } = await etcd.call(method.roleGet, { role });
    return { permissions: perm.map(permissionOf), stamp: stampOf(header) };
  },
};

async function change<Method extends ChangeMethod>(
  etcd: EtcdUser,
  called: Method,
  request: MessageInitShape<Method['input']>,
): Promise<Stamped<object>> {
  const { header }: { header?: ResponseHeader | undefined } = await etcd.call(called, request);
  return { stamp: stampOf(header) };
}

/**
 * Creates a user with a random password, then sets the hash. etcd ignores a hash at creation, which
 * would allow logging in with an empty password.
 */
async function addWithHash(
  etcd: EtcdUser,
  name: string,
  hashedPassword: string,
): Promise<Stamped<object>> {
  const password = randomBytes(32).toString('base64url');
  await change(etcd, method.userAdd, { name, password });
  try {
    return await change(etcd, method.userChangePassword, { name, hashedPassword });
  } catch (error) {
    await change(etcd, method.userDelete, { name }).catch(() => {});
    throw error;
  }
}

/**
 * Returns a hash as etcd expects it.
 * @throws RequestError (rejects) `invalid_params`, `cluster_too_old`.
 */
async function encodeHash(etcd: EtcdUser, passwordHash: string): Promise<string> {
  const checked = validateHash(passwordHash);
  // Read the etcd version as the caller. Some versions report it only to root, but only root
  // manages users.
  const { version } = await etcd.call(Maintenance.method.status, {});
  const [major = 0, minor = 0] = version.split('.').map(Number);
  if (!(major > 3 || (major === 3 && minor >= 5))) {
    throw new RequestError(
      'cluster_too_old',
      `setting a password hash requires etcd 3.5 or later, but the upstream cluster version is ${version || 'unknown'}; set a password instead`,
    );
  }
  return Buffer.from(checked, 'latin1').toString('base64');
}

/** The methods whose response is only a header. */
type ChangeMethod = (typeof method)[
  | `user${'Add' | 'Delete' | 'ChangePassword'}`
  | `role${'Grant' | 'Revoke'}Permission`];

const etcdTypes = { read: Kind.READ, write: Kind.WRITE, readwrite: Kind.READWRITE } as const;
/** Permission kinds, indexed by etcd's Permission.Type enum. */
const permissionKinds = ['read', 'write', 'readwrite'] as const;
const lowestKey = '\0' as ByteString;

/**
 * Converts an etcd permission. The root role's has an empty key, which stands for the lowest
 * possible key.
 */
function permissionOf({ permType, key, rangeEnd }: Permission): AuthPermission {
  const kind = permissionKinds[permType] ?? 'read';
  return { kind, key: bytesOf(key) || lowestKey, rangeEnd: bytesOf(rangeEnd) };
}
