import { fromBinary } from '@bufbuild/protobuf';
import type { ByteString, PermissionKind } from '@lockstep/client/protocol';
import { AuthState } from '../../core/auth/auth-state.ts';
import type { AuthPermission, AuthRole, AuthUser } from '../../core/model.ts';
import { Permission_Type, RoleSchema, UserSchema } from '../gen/auth_pb.ts';
import { bytesOf } from '../messages/scalars.ts';
import type { Database, Entry } from './bbolt-reader.ts';
import { authKeys, buckets } from './buckets.ts';

const lowestKey = '\0' as ByteString;
export const permissionTypes = {
  read: Permission_Type.READ,
  write: Permission_Type.WRITE,
  readwrite: Permission_Type.READWRITE,
} as const satisfies Readonly<Record<PermissionKind, Permission_Type>>;
const kinds = ['read', 'write', 'readwrite'] as const;

/**
 * Reads the users, roles and authentication status from an etcd database.
 * @param secret the token signing key, which etcd keeps outside the database.
 */
export function readAuthState(database: Database, secret: string): AuthState {
  let enabled = false;
  let revision = 1;
  for (const { key, value } of database.entries(buckets.auth)) {
    if (key.toString() === authKeys.enabled) enabled = value[0] === 1;
    if (key.toString() === authKeys.revision) revision = Number(value.readBigUInt64BE(0));
  }
  const users = [...database.entries(buckets.authUsers)].map((entry) => userOf(entry, revision));
  const roles = [...database.entries(buckets.authRoles)].map(roleOf);
  return new AuthState({
    enabled,
    revision,
    secret: enabled ? secret : '',
    users: new Map(users.map((user) => [user.name, user])),
    roles: new Map(roles.map((role) => [role.name, role])),
  });
}

function userOf({ value }: Entry, passwordRevision: number): AuthUser {
  const { name, password, roles, options } = fromBinary(UserSchema, value);
  return {
    name: Buffer.from(name).toString(),
    passwordHash: Buffer.from(password).toString(),
    noPassword: options?.noPassword === true,
    passwordRevision,
    roles: [...roles].sort(),
  };
}

function roleOf({ value }: Entry): AuthRole {
  const { name, keyPermission } = fromBinary(RoleSchema, value);
  const permissions = keyPermission.map(
    ({ permType, key, rangeEnd }): AuthPermission => ({
      kind: kindOf(permType),
      // An empty key means the first possible key.
      key: bytesOf(key) || lowestKey,
      rangeEnd: bytesOf(rangeEnd),
    }),
  );
  return { name: Buffer.from(name).toString(), permissions: permissions.sort(byRange) };
}

function kindOf(type: Permission_Type): PermissionKind {
  const kind = kinds.find((each) => permissionTypes[each] === type);
  if (kind === undefined) throw new RangeError('a permission has an unknown type');
  return kind;
}

function byRange(left: AuthPermission, right: AuthPermission): number {
  if (left.key !== right.key) return left.key < right.key ? -1 : 1;
  return left.rangeEnd < right.rangeEnd ? -1 : 1;
}
