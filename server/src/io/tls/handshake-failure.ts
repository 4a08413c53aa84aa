import type { TLSSocket } from 'node:tls';

/**
 * Returns why a client was refused; undefined if the client closed the connection itself, as port
 * scanners do.
 */
export function clientRefusal(error: NodeJS.ErrnoException, socket: TLSSocket): string | undefined {
  const failure = verificationFailure(socket);
  return failure ?? (error.code === 'ECONNRESET' ? undefined : handshakeFailure(error));
}

/** Returns why the other side's certificate failed verification, if it did. */
export function verificationFailure(socket: TLSSocket): string | undefined {
  // A string, although Node's types declare an Error.
  const code: unknown = socket.authorizationError;
  if (typeof code !== 'string') return undefined;
  return handshakeFailure(Object.assign(new Error(code), { code }));
}

/**
 * Describes a failed handshake with the same wording as the client's `describeTlsError`. Other
 * errors keep their message.
 */
export function handshakeFailure(error: NodeJS.ErrnoException): string {
  switch (error.code) {
    case 'ERR_SSL_PEER_DID_NOT_RETURN_A_CERTIFICATE':
      return 'it did not present a certificate';
    case 'CERT_HAS_EXPIRED':
      return 'its certificate has expired';
    case 'CERT_NOT_YET_VALID':
      return 'its certificate is not valid yet';
    case 'CERT_REVOKED':
      return 'its certificate has been revoked';
    case 'SELF_SIGNED_CERT_IN_CHAIN':
    case 'DEPTH_ZERO_SELF_SIGNED_CERT':
    case 'UNABLE_TO_VERIFY_LEAF_SIGNATURE':
    case 'UNABLE_TO_GET_ISSUER_CERT':
    case 'UNABLE_TO_GET_ISSUER_CERT_LOCALLY':
    case 'CERT_SIGNATURE_FAILURE':
      return `its certificate is not signed by a trusted CA (${error.code})`;
    case 'INVALID_PURPOSE':
      return 'its certificate has the wrong extended key usage (members need both serverAuth and clientAuth)';
    case 'ERR_TLS_CERT_ALTNAME_INVALID':
      return `its certificate does not match the host name: ${namesIn(error)}`;
    case 'ERR_SSL_WRONG_VERSION_NUMBER':
    case 'ERR_SSL_HTTP_REQUEST':
      return 'it does not use TLS';
    case 'ERR_SSL_UNSUPPORTED_PROTOCOL':
      return 'it uses a TLS version that this member does not allow';
    case 'ERR_TLS_HANDSHAKE_TIMEOUT':
      return 'the TLS handshake timed out';
    default:
      return error.message;
  }
}

/**
 * Describes which names the certificate covers. Node's own message omits them when connecting to an
 * IP address.
 */
function namesIn(error: Error & { host?: string; cert?: { subjectaltname?: string } }): string {
  const { host, cert, message } = error;
  if (cert?.subjectaltname === undefined) return message.replace(/^.*altnames?: /i, '');
  return `it covers ${cert.subjectaltname}, but not ${host}`;
}

/** Returns true if the bytes start a TLS handshake record (RFC 8446, 5.1). */
export function looksLikeTls(bytes: Uint8Array): boolean {
  return bytes[0] === 22 && (bytes.length < 2 || bytes[1] === 3);
}
