import {
  type AuthChangeResult,
  type PasswordParams,
  RequestError,
  type WirePermission,
  wireFromBytes,
} from '@lockstep/client/internal/protocol';
import type { Service } from '../../../service/service.ts';
import type { AuthPermission, NewPassword, Stamped } from '../../../store.ts';
import { decodeRange } from '../key-value-codec.ts';
import type { MethodGroup } from './method-types.ts';

export function authMethods(service: Service): MethodGroup<'auth.'> {
  const changed = ({ stamp }: Stamped<object>): AuthChangeResult => ({
    header: service.header(stamp),
  });
  return {
    'auth.status': async (_params, store) => {
      const { enabled, revision, stamp } = await store.run('auth.status', {});
      return { header: service.header(stamp), enabled, authRevision: revision };
    },
    'auth.login': async ({ name, password, token }) => {
      const { authentication } = service;
      authentication.requireEnabled();
      if (token !== undefined && name === undefined && password === undefined) {
        return { header: service.header(), ...(await authentication.loginOf(token)) };
      }
      if (token !== undefined || name === undefined || password === undefined) {
        throw new RequestError(
          'invalid_params',
          'auth.login requires either name and password, or token alone',
        );
      }
      const login = await authentication.login(name, password);
      return { header: service.header(), ...login };
    },
    'auth.userAdd': async (params, store) => {
      const { name, noPassword = false } = params;
      const password = noPassword
        ? undefined
        : parseNewPassword(params, 'provide a password or set noPassword');
      return changed(await store.run('auth.userAdd', { name, password }));
    },
    'auth.userChangePassword': async (params, store) => {
      const password = parseNewPassword(params, 'provide the new password');
      const request = { name: params.name, password };
      return changed(await store.run('auth.userChangePassword', request));
    },
    'auth.roleGrantPermission': async (params, store) => {
      const permission = { kind: params.permission, ...decodeRange(params) };
      const request = { role: params.role, permission };
      return changed(await store.run('auth.roleGrantPermission', request));
    },
    'auth.roleRevokePermission': async (params, store) => {
      const request = { role: params.role, range: decodeRange(params) };
      return changed(await store.run('auth.roleRevokePermission', request));
    },
    'auth.roleGet': async (params, store) => {
      const { permissions, stamp } = await store.run('auth.roleGet', params);
      return { header: service.header(stamp), permissions: permissions.map(wirePermission) };
    },
  };
}

/** @throws RequestError `invalid_params` unless exactly one of password and passwordHash is set. */
function parseNewPassword(
  { password, passwordHash }: Omit<PasswordParams, 'name'>,
  advice: string,
): NewPassword {
  if (password !== undefined && passwordHash !== undefined) {
    throw new RequestError(
      'invalid_params',
      'params.password and params.passwordHash are mutually exclusive',
    );
  }
  if (passwordHash !== undefined) return { passwordHash };
  if (password !== undefined) return { password };
  throw new RequestError('invalid_params', `params.password is missing; ${advice}`);
}

function wirePermission({ kind, key, rangeEnd }: AuthPermission): WirePermission {
  const permission = { permission: kind, key: wireFromBytes(key) };
  return rangeEnd === '' ? permission : { ...permission, rangeEnd: wireFromBytes(rangeEnd) };
}
