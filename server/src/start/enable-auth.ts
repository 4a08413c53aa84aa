import { RequestError } from '@lockstep/client/internal/protocol';
import pRetry from 'p-retry';
import type { MemberConfig } from '../config/config.ts';
import type { MemberService } from '../service/member-service.ts';

/**
 * Enables authentication in a new store if there is a password for root, and retries until the
 * cluster has a quorum.
 * @returns a warning if the password has no effect.
 * @throws Error (rejects) if the password cannot be used or would be ignored, if the store would be
 * open to the network by default, or when the signal aborts.
 */
export async function enableAuth(
  service: MemberService,
  { rootPassword, requiresAuth, listen }: MemberConfig,
  signal: AbortSignal,
): Promise<string | undefined> {
  if (rootPassword === undefined && !requiresAuth) return undefined;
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
  if (!isEnabled && requiresAuth) throw new Error(openStoreMessage(listen));
  // The operator of a store with a root user has left it open, as with `auth disable`.
  if (!isEnabled && !service.hasRootUser()) throw new Error(ignoredPasswordMessage);
  service.admitRequests();
  if (isEnabled) return undefined;
  return 'ETCD_ROOT_PASSWORD has no effect on a store that is already in use without authentication; run "lockstep auth enable" instead';
}

const ignoredPasswordMessage =
  'ETCD_ROOT_PASSWORD cannot protect a store that is already in use, because its clients have no ' +
  'users yet. Start without it, give the clients users, and then run "lockstep user add root" and ' +
  '"lockstep auth enable"';

function openStoreMessage(listen: string): string {
  return (
    `authentication is disabled, so anyone who can reach ${listen} could read and write every key. ` +
    `For a new store, set ETCD_ROOT_PASSWORD. To serve without a password, set LOCKSTEP_LISTEN=${listen}. ` +
    'A store that already has data needs that setting until you have run "lockstep user add root" and "lockstep auth enable"'
  );
}
