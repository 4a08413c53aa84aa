/**
 * A synchronous issuer of X.509 certificates (RFC 5280), which shares no code with the CLI's. Its
 * parts also build what the CLI can't: revocation lists and intermediate CAs.
 */
import {
  createHash,
  createPrivateKey,
  createPublicKey,
  generateKeyPairSync,
  type KeyObject,
  randomBytes,
  sign,
} from 'node:crypto';
import { isIP } from 'node:net';
import type {
  CertificateOptions,
  IssuedCertificate,
} from '../../cli/src/certificates/certificate.ts';
import {
  addressBytes,
  bits,
  booleanTrue,
  integer,
  objectId,
  octets,
  sequence,
  setOf,
  tagged,
  time,
  utf8,
} from './der.ts';

export interface Authority extends IssuedCertificate {
  readonly name: string;
  readonly privateKey: KeyObject;
  readonly keyId: Buffer;
}

export const oids = {
  commonName: '2.5.4.3',
  ecdsaWithSha256: '1.2.840.10045.4.3.2',
  subjectKeyIdentifier: '2.5.29.14',
  keyUsage: '2.5.29.15',
  subjectAltName: '2.5.29.17',
  basicConstraints: '2.5.29.19',
  authorityKeyIdentifier: '2.5.29.35',
  extendedKeyUsage: '2.5.29.37',
  serverAuth: '1.3.6.1.5.5.7.3.1',
  clientAuth: '1.3.6.1.5.5.7.3.2',
} as const;

const hourMs = 60 * 60 * 1_000;
/** Certificates are valid from an hour ago, so that hosts with a slow clock accept them. */
const clockSkewMs = hourMs;
const usageBits = { digitalSignature: 0x80, keyCertSign: 0x04, crlSign: 0x02 } as const;

/** Creates a self-signed CA. */
export function createAuthority(
  name: string,
  validTo: Date,
  validFrom = backdatedNow(),
): Authority {
  const { publicKey, privateKey } = newKeyPair();
  const spki = publicKey.export({ type: 'spki', format: 'der' });
  const keyId = keyIdOf(publicKey);
  const cert = signFields(privateKey, [
    ...leadingFields(name, validFrom, validTo, name, spki),
    extensions([
      criticalExtension(oids.basicConstraints, sequence(booleanTrue())),
      criticalExtension(
        oids.keyUsage,
        bits(Buffer.from([usageBits.keyCertSign | usageBits.crlSign]), 1),
      ),
      extension(oids.subjectKeyIdentifier, octets(keyId)),
    ]),
  ]);
  return { name, privateKey, keyId, cert: pem('CERTIFICATE', cert), key: pemOfKey(privateKey) };
}

/** Generates a key pair and a certificate signed by the CA. */
export function issue(authority: Authority, options: CertificateOptions): IssuedCertificate {
  const { publicKey, privateKey } = newKeyPair();
  const { commonName, usages, hosts = [], validFrom = backdatedNow(), validTo } = options;
  const spki = publicKey.export({ type: 'spki', format: 'der' });
  const purposes = usages.map((usage) => objectId(oids[`${usage}Auth`]));
  const cert = signFields(authority.privateKey, [
    ...leadingFields(authority.name, validFrom, validTo, commonName, spki),
    extensions([
      criticalExtension(oids.basicConstraints, sequence()),
      criticalExtension(oids.keyUsage, bits(Buffer.from([usageBits.digitalSignature]), 7)),
      extension(oids.extendedKeyUsage, sequence(...purposes)),
      extension(oids.subjectKeyIdentifier, octets(keyIdOf(publicKey))),
      extension(oids.authorityKeyIdentifier, sequence(tagged(0x80, authority.keyId))),
      ...(hosts.length === 0
        ? []
        : [extension(oids.subjectAltName, sequence(...hosts.map(generalName)))]),
    ]),
  ]);
  return { cert: pem('CERTIFICATE', cert), key: pemOfKey(privateKey) };
}

function backdatedNow(): Date {
  return new Date(Date.now() - clockSkewMs);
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

/** Returns the fields of a TBSCertificate up to subjectPublicKeyInfo. */
function leadingFields(
  issuer: string,
  from: Date,
  to: Date,
  subject: string,
  spki: Buffer,
): Buffer[] {
  // Random, with a positive sign and no leading zeros.
  const serial = randomBytes(16);
  serial[0] = ((serial[0] ?? 0) & 0x7f) | 0x40;
  return [
    tagged(0xa0, integer(Buffer.from([2]))),
    integer(serial),
    ecdsa,
    nameOf(issuer),
    sequence(time(from), time(to)),
    nameOf(subject),
    spki,
  ];
}

const ecdsa = sequence(objectId(oids.ecdsaWithSha256));

export function nameOf(commonName: string): Buffer {
  return sequence(setOf(sequence(objectId(oids.commonName), utf8(commonName))));
}

/** Returns a signed structure: a certificate or a revocation list. */
export function signFields(privateKey: KeyObject, fields: readonly Buffer[]): Buffer {
  const body = sequence(...fields);
  return sequence(body, ecdsa, bits(sign('sha256', body, privateKey)));
}

/** Method 1 of RFC 5280, 4.2.1.2: SHA-1 of the public key without its algorithm. */
function keyIdOf(publicKey: KeyObject): Buffer {
  const { x = '', y = '' } = publicKey.export({ format: 'jwk' });
  const point = [Buffer.from([4]), Buffer.from(x, 'base64url'), Buffer.from(y, 'base64url')];
  return createHash('sha1').update(Buffer.concat(point)).digest();
}

function extensions(all: readonly Buffer[]): Buffer {
  return tagged(0xa3, sequence(...all));
}

function extension(oid: string, value: Buffer): Buffer {
  return sequence(objectId(oid), octets(value));
}

function criticalExtension(oid: string, value: Buffer): Buffer {
  return sequence(objectId(oid), booleanTrue(), octets(value));
}

function generalName(host: string): Buffer {
  return isIP(host) === 0 ? tagged(0x82, Buffer.from(host)) : tagged(0x87, addressBytes(host));
}

export function pem(label: string, der: Uint8Array): string {
  const lines =
    Buffer.from(der)
      .toString('base64')
      .match(/.{1,64}/g) ?? [];
  return [`-----BEGIN ${label}-----`, ...lines, `-----END ${label}-----`, ''].join('\n');
}
