/** The TLS options and error messages that WebSockets and HTTP requests share. */
import type { ConnectionOptions } from 'node:tls';
import type { ConnectionFault } from './connection-failures.ts';
import type { ClientTls } from './transport.ts';

export const faults: Readonly<Record<string, ConnectionFault>> = {
  ECONNRESET: 'reset',
  SELF_SIGNED_CERT_IN_CHAIN: 'untrusted',
  DEPTH_ZERO_SELF_SIGNED_CERT: 'untrusted',
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: 'untrusted',
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: 'untrusted',
  CERT_SIGNATURE_FAILURE: 'untrusted',
  ERR_TLS_CERT_ALTNAME_INVALID: 'misnamed',
};

export function secureOptions({ ca, cert, key, serverName }: ClientTls): ConnectionOptions {
  const bytes = (pem: string | Uint8Array): string | Buffer =>
    typeof pem === 'string' ? pem : Buffer.from(pem);
  return {
    minVersion: 'TLSv1.2',
    // Accept an intermediate CA as "ca", as etcd's clients do.
    allowPartialTrustChain: true,
    ca: ca && bytes(ca),
    cert: cert && bytes(cert),
    key: key && bytes(key),
    servername: serverName,
  };
}

/** Returns a phrase that describes a connection error. */
export function describeError(error: Error & { code?: string; errors?: readonly Error[] }): string {
  const inner = error.errors?.[0];
  if (inner !== undefined) return describeError(inner);
  switch (error.code) {
    case 'ECONNREFUSED':
      return 'connection refused';
    case 'ECONNRESET':
      return 'connection reset';
    case 'ENOTFOUND':
    case 'EAI_AGAIN':
      return 'no such host';
    default:
      return describeTlsError(error) ?? error.message;
  }
}

interface TlsError extends Error {
  readonly code?: string | undefined;
  /** With ERR_TLS_CERT_ALTNAME_INVALID: the address, and the certificate of the server. */
  readonly host?: string | undefined;
  readonly cert?: { readonly subjectaltname?: string };
}

/** Returns a phrase that describes a TLS error and its fix; undefined for other errors. */
function describeTlsError(error: TlsError): string | undefined {
  const { code, message } = error;
  if (faults[code ?? ''] === 'untrusted')
    return `the server certificate is not signed by a trusted CA: set tls.ca or --cacert (${code})`;
  switch (code) {
    case 'CERT_HAS_EXPIRED':
      return 'the server certificate has expired';
    case 'CERT_NOT_YET_VALID':
      return 'the server certificate is not valid yet: check the system clock';
    case 'ERR_TLS_CERT_ALTNAME_INVALID':
      // For an IP address, Node's message omits the host names of the certificate.
      return `the server certificate is not valid for ${error.host}; it covers ${error.cert?.subjectaltname ?? 'no names'}`;
    case 'ERR_SSL_TLSV13_ALERT_CERTIFICATE_REQUIRED':
      return 'the server requires a client certificate: set tls.cert and tls.key, or --cert and --key';
    case 'ERR_SSL_TLSV1_ALERT_UNKNOWN_CA':
    case 'ERR_SSL_SSLV3_ALERT_BAD_CERTIFICATE':
    case 'ERR_SSL_SSLV3_ALERT_CERTIFICATE_EXPIRED':
    case 'ERR_SSL_SSLV3_ALERT_CERTIFICATE_REVOKED':
    case 'ERR_SSL_SSLV3_ALERT_CERTIFICATE_UNKNOWN':
    case 'ERR_SSL_SSLV3_ALERT_UNSUPPORTED_CERTIFICATE':
      return `the server rejected the client certificate (${code
        .replace(/^.*ALERT_/, '')
        .toLowerCase()
        .replaceAll('_', ' ')})`;
    case 'ERR_SSL_WRONG_VERSION_NUMBER':
      return 'the server does not use TLS: connect with http:// and omit the certificates';
    case 'EPROTO':
      return /wrong version number/.test(message)
        ? 'the server does not use TLS: connect with http:// and omit the certificates'
        : message;
    default:
      return undefined;
  }
}
