/** Encodes and signs certificates. Import it on demand, because the library is slow to load. */
import 'reflect-metadata';
import { createPublicKey, type KeyObject } from 'node:crypto';
import { isIP } from 'node:net';
import {
  AuthorityKeyIdentifierExtension,
  BasicConstraintsExtension,
  ExtendedKeyUsage,
  ExtendedKeyUsageExtension,
  type Extension,
  type JsonGeneralName,
  KeyUsageFlags,
  KeyUsagesExtension,
  Name,
  PublicKey,
  SubjectAlternativeNameExtension,
  SubjectKeyIdentifierExtension,
  X509CertificateGenerator,
} from '@peculiar/x509';

export interface Issuer {
  readonly name: string;
  readonly privateKey: KeyObject;
}

export interface CertificateOptions {
  readonly commonName: string;
  readonly usages: readonly ('server' | 'client')[];
  /** DNS names and IP addresses for subjectAltName. */
  readonly hosts?: readonly string[];
  readonly validFrom?: Date;
  readonly validTo: Date;
}

/** Certificates are valid from an hour ago, so that hosts with a slow clock accept them. */
const clockSkewMs = 60 * 60 * 1_000;
const algorithm = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' } as const;

/** Returns the self-signed certificate of a CA in PEM. */
export function signAuthority(issuer: Issuer, validTo: Date): Promise<string> {
  return sign(issuer, createPublicKey(issuer.privateKey), { commonName: issuer.name, validTo }, [
    new BasicConstraintsExtension(true, undefined, true),
    new KeyUsagesExtension(KeyUsageFlags.keyCertSign | KeyUsageFlags.cRLSign, true),
  ]);
}

/** Returns the certificate of a server or client in PEM. */
export async function signLeaf(
  issuer: Issuer,
  publicKey: KeyObject,
  options: CertificateOptions,
): Promise<string> {
  const { usages, hosts = [] } = options;
  const names = hosts.map(
    (value): JsonGeneralName => ({ type: isIP(value) === 0 ? 'dns' : 'ip', value }),
  );
  return sign(issuer, publicKey, options, [
    new BasicConstraintsExtension(false, undefined, true),
    new KeyUsagesExtension(KeyUsageFlags.digitalSignature, true),
    new ExtendedKeyUsageExtension(usages.map((usage) => ExtendedKeyUsage[`${usage}Auth`])),
    await AuthorityKeyIdentifierExtension.create(keyOf(createPublicKey(issuer.privateKey))),
    ...(names.length === 0 ? [] : [new SubjectAlternativeNameExtension(names)]),
  ]);
}

async function sign(
  issuer: Issuer,
  publicKey: KeyObject,
  { commonName, validFrom, validTo }: Omit<CertificateOptions, 'usages'>,
  extensions: readonly Extension[],
): Promise<string> {
  const key = keyOf(publicKey);
  const pkcs8 = issuer.privateKey.export({ type: 'pkcs8', format: 'der' });
  const certificate = await X509CertificateGenerator.create({
    issuer: nameOf(issuer.name),
    subject: nameOf(commonName),
    notBefore: validFrom ?? new Date(Date.now() - clockSkewMs),
    notAfter: validTo,
    publicKey: key,
    signingKey: await crypto.subtle.importKey('pkcs8', pkcs8, algorithm, false, ['sign']),
    signingAlgorithm: algorithm,
    extensions: [...extensions, await SubjectKeyIdentifierExtension.create(key)],
  });
  return `${certificate.toString('pem')}\n`;
}

function keyOf(publicKey: KeyObject): PublicKey {
  return new PublicKey(publicKey.export({ type: 'spki', format: 'der' }));
}

/**
 * Go matches an issuer with its CA byte by byte, and existing CAs have a UTF8String, whereas the
 * library would choose a PrintableString.
 */
function nameOf(commonName: string): Name {
  return new Name([{ CN: [{ utf8String: commonName }] }]);
}
