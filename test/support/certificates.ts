/** Certificates for tests. */
import { createPublicKey, X509Certificate } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import type {
  CertificateOptions,
  IssuedCertificate,
} from '../../cli/src/certificates/certificate.ts';
import { TlsIdentity, type TlsIdentityOptions } from '../../server/src/io/tls/tls-identity.ts';
import { booleanTrue, integer, objectId, octets, sequence, tagged, time } from './der.ts';
import {
  type Authority,
  createAuthority,
  issue,
  nameOf,
  oids,
  pem,
  signFields,
} from './test-issuer.ts';

const dayMs = 24 * 60 * 60 * 1_000;

export function inDays(days: number): Date {
  return new Date(Date.now() + days * dayMs);
}

export interface Kept extends IssuedCertificate {
  readonly certFile: string;
  readonly keyFile: string;
}

/** Returns a certificate revocation list (RFC 5280, 5.1). */
function revocationList(
  authority: Authority,
  revoked: readonly string[],
  nextUpdate: Date,
): string {
  const ecdsa = sequence(objectId(oids.ecdsaWithSha256));
  const rows = revoked.map((cert) => {
    const { serialNumber } = new X509Certificate(cert);
    return sequence(integer(Buffer.from(serialNumber, 'hex')), time(inDays(-1)));
  });
  const version = integer(Buffer.from([1]));
  const fields = [version, ecdsa, nameOf(authority.name), time(inDays(-2)), time(nextUpdate)];
  const list = rows.length === 0 ? [] : [sequence(...rows)];
  return pem('X509 CRL', signFields(authority.privateKey, [...fields, ...list]));
}

/** Returns a CA whose certificate another CA has signed. */
function intermediateAuthority(root: Authority): Authority {
  const own = createAuthority('intermediate authority', inDays(30));
  const key = createPublicKey(own.privateKey).export({ type: 'spki', format: 'der' });
  const isAuthority = sequence(
    objectId(oids.basicConstraints),
    booleanTrue(),
    octets(sequence(booleanTrue())),
  );
  const fields = [
    tagged(0xa0, integer(Buffer.from([2]))),
    integer(Buffer.from([7])),
    sequence(objectId(oids.ecdsaWithSha256)),
    nameOf(root.name),
    sequence(time(inDays(-1)), time(inDays(30))),
    nameOf(own.name),
    key,
    tagged(0xa3, sequence(isAuthority)),
  ];
  return { ...own, cert: pem('CERTIFICATE', signFields(root.privateKey, fields)) };
}

/** Returns the certificate of a CA that has expired. */
export function expiredAuthority(): string {
  return createAuthority('old authority', inDays(-1), inDays(-9)).cert;
}

export class TestAuthority {
  readonly authority: Authority;
  readonly caFile: string;
  readonly #directory: string;

  /**
   * @param root signs the certificate of this authority. By default the authority signs it itself.
   */
  constructor(t: Pick<TestContext, 'after'>, root?: TestAuthority) {
    this.authority =
      root === undefined
        ? createAuthority('test authority', inDays(90))
        : intermediateAuthority(root.authority);
    this.#directory = mkdtempSync(join(tmpdir(), 'lockstep-tls-'));
    t.after(() => rmSync(this.#directory, { recursive: true, force: true }));
    this.caFile = this.file('ca.pem', this.authority.cert);
  }

  get ca(): string {
    return this.authority.cert;
  }

  file(name: string, text: string): string {
    const path = join(this.#directory, name);
    writeFileSync(path, text, { mode: 0o600 });
    return path;
  }

  /** Writes a revocation list with these certificates and returns its path. */
  revoke(...revoked: readonly IssuedCertificate[]): string {
    return this.revokeUntil(inDays(9), ...revoked);
  }

  /** Like {@link revoke}, with the time at which the next list is due. */
  revokeUntil(nextUpdate: Date, ...revoked: readonly IssuedCertificate[]): string {
    const certs = revoked.map(({ cert }) => cert);
    return this.file('crl.pem', revocationList(this.authority, certs, nextUpdate));
  }

  /** Issues a certificate and writes certificate and key to files named after `name`. */
  issue(name: string, options: Partial<CertificateOptions> = {}): Kept {
    const issued = issue(this.authority, {
      commonName: name,
      usages: ['server', 'client'],
      hosts: ['localhost', '127.0.0.1'],
      validTo: inDays(20),
      ...options,
    });
    const certFile = this.file(`${name}.pem`, issued.cert);
    return { ...issued, certFile, keyFile: this.file(`${name}-key.pem`, issued.key) };
  }
}

export interface OpenIdentity {
  readonly identity: TlsIdentity;
  readonly reloaded: string[];
  readonly warned: string[];
}

/** Opens a server certificate whose files are checked for changes at every connection. */
export async function openIdentity(
  { certFile, keyFile }: Pick<Kept, 'certFile' | 'keyFile'>,
  options: Partial<TlsIdentityOptions> = {},
): Promise<OpenIdentity> {
  const reloaded: string[] = [];
  const warned: string[] = [];
  const identity = await TlsIdentity.open(
    { certFile, keyFile, minVersion: 'TLSv1.2', maxVersion: 'TLSv1.3', ...options },
    { reloaded: (sentence) => reloaded.push(sentence), warned: (text) => warned.push(text) },
    0,
  );
  return { identity, reloaded, warned };
}
