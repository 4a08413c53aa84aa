import { RequestError } from '@lockstep/client/internal/protocol';
import pRetry from 'p-retry';
import type { MemberService } from '../service/member-service.ts';

/**
 * Enables authentication in a new store if there is a password for root, and retries until the
 * cluster has a quorum.
 * @returns a warning if the password has no effect.
 * @throws Error (rejects) if the password cannot be used, or when the signal aborts.
 */
export async function enableAuth(
  service: MemberService,
  rootPassword: string | undefined,
  signal: AbortSignal,
): Promise<string | undefined> {
  if (rootPassword === undefined) return undefined;
  const isEnabled = await pRetry(() => service.enableAuthIfNew(rootPassword), {
    retries: Infinity,
    minTimeout: 50,
    maxTimeout: 1_000,
    signal,
    // Retry `user_name_empty` too. It occurs if another member has just enabled authentication,
    // which makes this call anonymous.
    shouldRetry: ({ error }) =>
      error instanceof RequestError && (error.kind.retryable || error.code === 'user_name_empty'),
  });
  if (isEnabled) return undefined;
  return 'ETCD_ROOT_PASSWORD has no effect on a store that is already in use without authentication; run "lockstep auth enable" instead';
}
