import { RequestError } from '@lockstep/client/internal/protocol';
import type { UpstreamUser } from '../service/caller.ts';

/**
 * Logins to try per request. The first may return another request's cached token, which can be
 * stale too.
 */
const loginsMax = 2;

/**
 * Runs a request, and again after a new login if the cluster refuses the token of a caller with a
 * password. A JWT of etcd is refused after any change of a user or role.
 * @param run sends the request with the token of its parameter.
 */
export function withReauth<Answer>(
  user: UpstreamUser | undefined,
  run: (user: UpstreamUser | undefined) => Promise<Answer>,
): Promise<Answer> {
  return user?.logInAgain === undefined ? run(user) : runWithPassword(user, run);
}

async function runWithPassword<Answer>(
  user: UpstreamUser,
  run: (user: UpstreamUser) => Promise<Answer>,
): Promise<Answer> {
  for (let logins = 0; ; logins++) {
    try {
      return await run(withoutPassword(user));
    } catch (error) {
      const isTokenRefused = error instanceof RequestError && error.code === 'invalid_auth_token';
      if (!isTokenRefused || logins === loginsMax || !(await tryReauth(user))) throw error;
    }
  }
}

/** Returns the user with only the current token. */
export function withoutPassword({ name, token }: UpstreamUser): UpstreamUser {
  return { name, token };
}

/**
 * Returns false if the password is no longer valid. @throws RequestError (rejects) if the login may
 * succeed later.
 */
async function tryReauth(user: UpstreamUser): Promise<boolean> {
  try {
    await user.logInAgain?.();
    return true;
  } catch (error) {
    if (error instanceof RequestError && error.kind.retryable) throw error;
    return false;
  }
}
