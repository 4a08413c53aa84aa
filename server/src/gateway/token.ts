import type { EtcdTls } from '../etcd/client/dialing.ts';
import { withoutCertificate } from '../etcd/client/etcd-client.ts';
import type { UpstreamUser } from '../store.ts';

/** No cluster accepts this token. */
const anonymousToken = 'anonymous';

/**
 * Returns the token for the requests of a user. With a client certificate, a request without a token would have the
 * permissions of the gateway's own user.
 * @param version that of etcd. 3.4 refuses an invalid token also while authentication is disabled.
 */
export function tokenOf(
  user: UpstreamUser | undefined,
  tls: EtcdTls | undefined,
  version = '',
): string | undefined {
  if (user !== undefined || tls?.cert === undefined) return user?.token;
  return version.startsWith('3.4.') ? withoutCertificate : anonymousToken;
}
