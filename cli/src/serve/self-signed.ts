/**
 * Creates the certificates for `--auto-tls` and `--peer-auto-tls` in the data directory, as etcd
 * does.
 */

import { createPrivateKey, X509Certificate } from 'node:crypto';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { isIP } from 'node:net';
import { hostname } from 'node:os';
import { dirname } from 'node:path';
import { messageOf } from '@lockstep/client/internal/base';
import { type MemberConfig, splitAddress } from '@lockstep/server/internal/config';
import type { MergedSettings } from '@lockstep/server/internal/etcd-settings';
import { createAuthority, isHostName, issue } from '../certificates/certificate.ts';

type SelfSigned = MergedSettings['selfSigned'][number];

const dayMs = 24 * 60 * 60 * 1_000;
/** A certificate with fewer days left than this is replaced when the member starts. */
const daysLeftMin = 30;

/** Creates each certificate that does not exist or expires soon. */
export async function createSelfSigned(
  certificates: readonly SelfSigned[],
  config: MemberConfig,
): Promise<void> {
  for (const { port, certFile, keyFile, years } of certificates) {
    if (await isUsable(certFile, keyFile)) continue;
    const validTo = new Date(Date.now() + years * 365 * dayMs);
    // The CA key is discarded, so it can't sign anything else.
    const authority = await createAuthority(`lockstep ${config.name} ${port}`, validTo);
    const { cert, key } = await issue(authority, {
      commonName: `lockstep ${port}`,
      usages: ['server', 'client'],
      hosts: hostsOf(config),
      validTo,
    });
    try {
      await mkdir(dirname(certFile), { recursive: true, mode: 0o700 });
      await writeFile(keyFile, key, { mode: 0o600 });
      await writeFile(certFile, cert + authority.cert);
    } catch (error) {
      const reason = messageOf(error);
      throw new Error(`cannot create the certificate ${certFile}: ${reason}`, { cause: error });
    }
  }
}

async function isUsable(certFile: string, keyFile: string): Promise<boolean> {
  try {
    const [cert, key] = await Promise.all([readFile(certFile), readFile(keyFile)]);
    const certificate = new X509Certificate(cert);
    const daysLeft = (Date.parse(certificate.validTo) - Date.now()) / dayMs;
    return certificate.checkPrivateKey(createPrivateKey(key)) && daysLeft >= daysLeftMin;
  } catch {
    return false;
  }
}

function hostsOf({ listen, advertise, alsoListen, peerAdvertise }: MemberConfig): string[] {
  const addresses = [listen, advertise, ...alsoListen, peerAdvertise];
  const hosts = addresses.map((address) => splitAddress(address).host);
  return [...new Set(['localhost', '127.0.0.1', '::1', hostname(), ...hosts])].filter(
    (host) => isIP(host) !== 0 || isHostName(host),
  );
}
