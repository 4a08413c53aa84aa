/** Finds the reasons why clients or peers would reject a port's certificate. */
import type { X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';

const usageIds = { serverAuth: '1.3.6.1.5.5.7.3.1', clientAuth: '1.3.6.1.5.5.7.3.2' } as const;
type Usage = keyof typeof usageIds;

export interface CertRequirements {
  /** The host name or IP address that others connect to. */
  readonly host: string;
  readonly usages: readonly Usage[];
}

export interface CertProblem {
  readonly kind: 'time' | 'name' | Usage;
  /** The message, which is printed after the file name. */
  readonly text: string;
}

export type Validity = Pick<X509Certificate, 'validFrom' | 'validTo'>;

export function certProblemsOf(
  certificate: X509Certificate,
  purpose: CertRequirements | undefined,
): CertProblem[] {
  return [
    validityProblem(certificate),
    purpose && nameProblem(certificate, purpose.host),
    ...(purpose?.usages ?? []).map((usage) => usageProblem(certificate, usage)),
  ].filter((problem) => problem !== undefined);
}

export function firstToExpireOf(all: readonly X509Certificate[]): X509Certificate | undefined {
  return [...all].sort((a, b) => Date.parse(a.validTo) - Date.parse(b.validTo))[0];
}

export function validityProblem({ validFrom, validTo }: Validity): CertProblem | undefined {
  if (Date.parse(validTo) < Date.now()) return { kind: 'time', text: `expired on ${validTo}` };
  if (Date.parse(validFrom) > Date.now())
    return { kind: 'time', text: `is not valid before ${validFrom}; check the system clock` };
  return undefined;
}

function nameProblem(certificate: X509Certificate, host: string): CertProblem | undefined {
  const match = isIP(host) === 0 ? certificate.checkHost(host) : certificate.checkIP(host);
  if (match !== undefined) return undefined;
  const names = certificate.subjectAltName ?? 'no host name';
  const text = `is valid for ${names} but not for the advertised host ${host}, so connections will fail verification`;
  return { kind: 'name', text };
}

function usageProblem(certificate: X509Certificate, usage: Usage): CertProblem | undefined {
  // Node's `keyUsage` is the extended key usage. A certificate without it allows every usage.
  if (certificate.keyUsage?.includes(usageIds[usage]) ?? true) return undefined;
  return {
    kind: usage,
    text: `is missing the ${usage} extended key usage, so connections will fail verification`,
  };
}
