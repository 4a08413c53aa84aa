import type { SecureContextOptions } from 'node:tls';
import type { EtcdTls } from '../../etcd/client/dialing.ts';

/** Returns the TLS options for connections to members: the same as for etcd's API. */
export function secureOptions({ ca, cert, key }: EtcdTls = {}): SecureContextOptions {
  const bytes = (pem: string | Uint8Array): string | Buffer =>
    typeof pem === 'string' ? pem : Buffer.from(pem);
  return {
    minVersion: 'TLSv1.2',
    allowPartialTrustChain: true,
    ca: ca && bytes(ca),
    cert: cert && bytes(cert),
    key: key && bytes(key),
  };
}
