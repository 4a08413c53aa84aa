/** X.509 certificates (RFC 5280) with ECDSA keys on P-256, signed with SHA-256. */
import {
  createPrivateKey,
  createPublicKey,
  generateKeyPairSync,
  type KeyObject,
  X509Certificate,
} from 'node:crypto';
import { isIP } from 'node:net';
import type { CertificateOptions, Issuer } from './sign-certificate.ts';

export type { CertificateOptions };

/** A certificate and its private key, both PEM-encoded. */
export interface IssuedCertificate {
  readonly cert: string;
  readonly key: string;
}

export interface Authority extends IssuedCertificate, Issuer {}

/** Creates a self-signed CA, by default with a new key. */
export async function createAuthority(
  name: string,
  validTo: Date,
  privateKey: KeyObject = newKeyPair().privateKey,
): Promise<Authority> {
  const { signAuthority } = await import('./sign-certificate.ts');
  const cert = await signAuthority({ name, privateKey }, validTo);
  return { name, privateKey, cert, key: pemOfKey(privateKey) };
}

export function isAuthorityKey(privateKey: KeyObject): boolean {
  return privateKey.asymmetricKeyDetails?.namedCurve === 'prime256v1';
}

/**
 * Parses a CA certificate and its key. Returns undefined unless `createAuthority` could have made
 * them.
 */
export function readAuthority({ cert, key }: IssuedCertificate): Authority | undefined {
  try {
    const [certificate, privateKey] = [new X509Certificate(cert), createPrivateKey(key)];
    const name = /^CN=(.*)$/.exec(certificate.subject)?.[1];
    const isPair = isAuthorityKey(privateKey) && certificate.checkPrivateKey(privateKey);
    return name === undefined || !isPair ? undefined : { name, privateKey, cert, key };
  } catch {
    return undefined;
  }
}

/**
 * Generates a key pair and a certificate signed by the CA.
 * @throws RangeError if a host is neither a host name nor an IP address.
 */
export async function issue(
  authority: Authority,
  options: CertificateOptions,
): Promise<IssuedCertificate> {
  const { publicKey, privateKey } = newKeyPair();
  return { cert: await certify(authority, publicKey, options), key: pemOfKey(privateKey) };
}

/** Like {@link issue}, for an existing key. Returns the certificate in PEM. */
export async function certify(
  authority: Authority,
  publicKey: KeyObject,
  options: CertificateOptions,
): Promise<string> {
  for (const host of options.hosts ?? []) {
    // A certificate can't hold the zone of an IPv6 address, and the library misreads an IPv4 part.
    const isValid = isIP(host) === 6 ? !/[.%]/.test(host) : isHostName(host);
    if (!isValid) throw new RangeError(`"${host}" is neither a hostname nor an IP address`);
  }
  const { signLeaf } = await import('./sign-certificate.ts');
  return signLeaf(authority, publicKey, options);
}

/**
 * Generates a P-256 key pair. The keys are reimported from PEM, because Node deadlocks if the
 * garbage collector runs while a key object that came directly from `generateKeyPairSync` is being
 * exported as a JWK.
 */
function newKeyPair(): { publicKey: KeyObject; privateKey: KeyObject } {
  const { publicKey, privateKey } = generateKeyPairSync('ec', {
    namedCurve: 'P-256',
    publicKeyEncoding: { type: 'spki', format: 'pem' },
    privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
  });
  return { publicKey: createPublicKey(publicKey), privateKey: createPrivateKey(privateKey) };
}

function pemOfKey(privateKey: KeyObject): string {
  return privateKey.export({ type: 'pkcs8', format: 'pem' }).toString();
}

/** Accepts wildcards such as `*.example.com`. */
export function isHostName(host: string): boolean {
  const label = '[A-Za-z0-9_]([A-Za-z0-9_-]{0,61}[A-Za-z0-9_])?';
  return host.length <= 253 && new RegExp(`^(\\*\\.)?${label}(\\.${label})*$`).test(host);
}
