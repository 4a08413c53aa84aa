/** Validates and completes admin requests for a store that manages its own users. */
import { limits, RequestError } from '@lockstep/client/internal/protocol';
import type { NewPassword, RequestOf } from '../../store.ts';
import { checkRange } from '../request-validation.ts';
import type { UserSecrets } from './authenticator.ts';
import { validateHash } from './password-hash.ts';

/** @throws RequestError `invalid_auth_management`. */
export function withSecret(_request: object, secrets: UserSecrets): RequestOf<'auth.enable'> {
  return { secret: secrets.generateSecret() };
}

/** @throws RequestError (rejects) `user_name_empty`, `invalid_params`, `too_many_requests`. */
export async function prepareNewUser(
  { name, password }: RequestOf<'auth.userAdd'>,
  secrets: UserSecrets,
): Promise<RequestOf<'auth.userAdd'>> {
  checkName(name, 'user_name_empty');
  return { name, password: password && (await hashPassword(password, secrets)) };
}

/** @throws RequestError (rejects) `invalid_params`, `too_many_requests`. */
export async function withHash(
  { name, password }: RequestOf<'auth.userChangePassword'>,
  secrets: UserSecrets,
): Promise<RequestOf<'auth.userChangePassword'>> {
  return { name, password: await hashPassword(password, secrets) };
}

async function hashPassword(password: NewPassword, secrets: UserSecrets): Promise<NewPassword> {
  if ('passwordHash' in password) return { passwordHash: validateHash(password.passwordHash) };
  return { passwordHash: await secrets.hash(password.password) };
}

/** @throws RequestError `role_name_empty`, `invalid_params`. */
export function validateRole(request: RequestOf<'auth.roleAdd'>): RequestOf<'auth.roleAdd'> {
  checkName(request.role, 'role_name_empty');
  return request;
}

/** @throws RequestError `empty_key`. */
export function validatePermission(
  request: RequestOf<'auth.roleGrantPermission'>,
): RequestOf<'auth.roleGrantPermission'> {
  checkRange(request.permission);
  return request;
}

/** @throws RequestError `empty_key`. */
export function validateRevocation(
  request: RequestOf<'auth.roleRevokePermission'>,
): RequestOf<'auth.roleRevokePermission'> {
  checkRange(request.range);
  return request;
}

function checkName(name: string, empty: 'user_name_empty' | 'role_name_empty'): void {
  if (name === '') throw new RequestError(empty);
  if (name.length <= limits.authNameLengthMax) return;
  throw new RequestError(
    'invalid_params',
    `a name must be at most ${limits.authNameLengthMax} characters long; got ${name.length}`,
  );
}
