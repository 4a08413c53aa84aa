/** Reads the names of certificates that a handshake has verified. */
import type { X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import type { Duplex } from 'node:stream';
import { TLSSocket } from 'node:tls';

export interface AllowedNames {
  /**
   * `hostname` compares the DNS names and IP addresses of the certificate, including wildcards;
   * `cn` compares its common name.
   */
  readonly kind: 'cn' | 'hostname';
  readonly names: readonly string[];
}

/**
 * Returns the common name in the client's certificate; undefined if the certificate is not verified
 * or does not have exactly one.
 */
export function commonNameOf(socket: Duplex): string | undefined {
  if (!(socket instanceof TLSSocket) || !socket.authorized) return undefined;
  return commonNames.getOrInsertComputed(socket, () =>
    onlyCommonName(socket.getPeerX509Certificate()),
  );
}

/** Caches each connection's common name, which is expensive to parse and never changes. */
const commonNames = new WeakMap<TLSSocket, string | undefined>();

/** Returns why a verified certificate is refused; undefined if the certificate is accepted. */
export function nameRefusal(
  certificate: X509Certificate | undefined,
  allowed: AllowedNames,
): string | undefined {
  if (certificate === undefined) return 'it did not present a certificate';
  const wanted = allowed.names.join(', ');
  if (allowed.kind === 'cn') {
    const name = onlyCommonName(certificate);
    if (name !== undefined && allowed.names.includes(name)) return undefined;
    return `its certificate is for ${JSON.stringify(name ?? certificate.subject)}, but only ${wanted} may connect`;
  }
  if (allowed.names.some((name) => matchesHost(certificate, name))) return undefined;
  const names = certificate.subjectAltName ?? 'no host name';
  return `its certificate is for ${names}, but only ${wanted} may connect`;
}

function matchesHost(certificate: X509Certificate, name: string): boolean {
  if (isIP(name) !== 0) return certificate.checkIP(name) !== undefined;
  return certificate.checkHost(name, { subject: 'never' }) !== undefined;
}

/** Returns undefined if the certificate has several common names. */
function onlyCommonName(certificate: X509Certificate | undefined): string | undefined {
  const subject: unknown = certificate?.toLegacyObject().subject.CN;
  return typeof subject === 'string' ? subject : undefined;
}
