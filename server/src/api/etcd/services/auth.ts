import type { MessageInitShape } from '@bufbuild/protobuf';
import { type ByteString, RequestError } from '@lockstep/client/internal/protocol';
import { Permission_Type as Kind, type PermissionSchema } from '../../../etcd/gen/auth_pb.ts';
import type { Auth } from '../../../etcd/gen/rpc_pb.ts';
import { GrpcError, grpcCodes } from '../../../etcd/messages/grpc-status.ts';
import { arrayOf } from '../../../etcd/messages/scalars.ts';
import { anyone } from '../../../service/caller.ts';
import type { Service } from '../../../service/service.ts';
import type { AuthPermission, KeyRange, NewPassword, Stamped } from '../../../store.ts';
import type { CustomHandlers } from '../grpc/method-handlers.ts';
import { rangeOf } from '../messages/requests.ts';
import { headerOf } from '../messages/response-header.ts';

export function authHandlers(service: Service): CustomHandlers<typeof Auth> {
  const changed = ({ stamp }: Stamped<object>) => ({ header: headerOf(service.header(stamp)) });
  return {
    authStatus: async () => {
      const status = await service.run('auth.status', anyone, {});
      return { ...changed(status), enabled: status.enabled, authRevision: BigInt(status.revision) };
    },
    // Ignore the call's token, since a client that logs in again may send an expired one.
    authenticate: async ({ name, password }, { address }) => {
      const { token } = await service.count('auth.login', () =>
        service.auditLogin(name, address, service.authentication.login(name, password)),
      );
      return { header: headerOf(service.header()), token };
    },
    userAdd: async ({ name, password, options, hashedPassword }, { caller }) => {
      const hasNoPassword = options?.noPassword === true;
      const given = hasNoPassword ? undefined : passwordOf(password, hashedPassword);
      return changed(await service.run('auth.userAdd', caller, { name, password: given }));
    },
    userChangePassword: async ({ name, password, hashedPassword }, { caller }) => {
      const request = { name, password: passwordOf(password, hashedPassword) };
      return changed(await service.run('auth.userChangePassword', caller, request));
    },
    roleGet: async ({ role }, { caller }) => {
      const reply = await service.run('auth.roleGet', caller, { role });
      return { ...changed(reply), perm: reply.permissions.map(permissionOf) };
    },
    roleGrantPermission: async ({ name, perm }, { caller }) => {
      const kind = perm && permissionKinds[perm.permType];
      if (perm === undefined || kind === undefined) throw new RequestError('permission_not_given');
      const request = { role: name, permission: { kind, ...permissionRangeOf(perm) } };
      return changed(await service.run('auth.roleGrantPermission', caller, request));
    },
    roleRevokePermission: async (message, { caller }) => {
      const request = { role: message.role, range: permissionRangeOf(message) };
      return changed(await service.run('auth.roleRevokePermission', caller, request));
    },
  };
}

/** Permission kinds, indexed by etcd's Permission.Type enum. */
const permissionKinds = ['read', 'write', 'readwrite'] as const;
const lowestKey = '\0' as ByteString;

/**
 * Returns the plaintext password if there is one, or else the base64-decoded hash (etcd,
 * EtcdServer.UserChangePassword).
 */
function passwordOf(password: string, hashedPassword: string): NewPassword {
  if (password !== '' || hashedPassword === '') return { password };
  const hash = /^[A-Za-z0-9+/]+=*$/.test(hashedPassword)
    ? Buffer.from(hashedPassword, 'base64').toString('latin1')
    : '';
  if (!hash.startsWith('$2')) {
    throw new GrpcError(
      grpcCodes.invalidArgument,
      'hashedPassword must be a base64-encoded bcrypt hash',
    );
  }
  return { passwordHash: hash };
}

/** Returns a permission's key range. An empty key stands for the lowest possible key. */
function permissionRangeOf(message: Parameters<typeof rangeOf>[0]): KeyRange {
  const { key, rangeEnd } = rangeOf(message);
  return { key: key || lowestKey, rangeEnd };
}

function permissionOf({
  kind,
  key,
  rangeEnd,
}: AuthPermission): MessageInitShape<typeof PermissionSchema> {
  return { permType: etcdTypes[kind], key: arrayOf(key), rangeEnd: arrayOf(rangeEnd) };
}

const etcdTypes = { read: Kind.READ, write: Kind.WRITE, readwrite: Kind.READWRITE } as const;
