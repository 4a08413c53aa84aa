/**
 * Decides whether the certificate in an invitation replaces the one on this host. No subject
 * alternative name is dropped without a warning.
 */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import type { Paths } from '../../host-files/paths.ts';
import { type PlannedFile, readIfAny } from '../../setup/host-changes.ts';
import { parseMemberAddress } from '../../setup/member-address.ts';
import {
  addedNames,
  certificateFiles,
  installedCertificate,
  loopbackNames,
  namesOf,
  without,
} from '../../setup/member-certificate.ts';
import type { Invitation } from './invitation.ts';

export interface CertificatePlan {
  readonly files: readonly PlannedFile[];
  readonly warnings: readonly string[];
}

const unchanged: CertificatePlan = { files: [], warnings: [] };

/**
 * Returns the certificate files to install, without writing them.
 * @param isNewMember if false, the certificate is replaced only to add a name.
 */
export async function planCertificate(
  paths: Paths,
  invitation: Invitation,
  isNewMember: boolean,
): Promise<CertificatePlan> {
  const { address, certificate, extendedCertificate } = invitation;
  const cert = certificate?.cert ?? extendedCertificate;
  if (cert === undefined) return unchanged;
  const offered = new X509Certificate(cert);
  if (certificate === undefined && !(await hasKeyOf(paths, offered))) {
    throw new Error(
      `the invitation's certificate is not for ${paths.memberKey}, so nothing was changed; get a new invitation or, if the member uses a certificate of your own, add the name to that one`,
    );
  }
  const files = certificateFiles(paths, certificate ?? { cert });
  const missing = (names: readonly string[]): string[] => {
    if (names.length === 0) return [];
    const flags = names.map((name) => ` --tls-san '${name}'`).join('');
    return [
      `the member's certificate is not valid for ${names.join(', ')}; to fix that, run:\n  lockstep member invite ${address}${flags} | lockstep member join -`,
    ];
  };
  const installed = await usableCertificate(paths, invitation);
  const lost = without(await addedNames(paths), namesOf(offered));
  if (installed === undefined) return { files, warnings: missing(lost) };
  const gained = without(namesOf(offered), namesOf(installed));
  // Keep the installed certificate if the offered one lacks some of its names. Merging the names
  // needs the CA key, so `invite` does it once this member is running.
  if (lost.length > 0) return { files: [], warnings: missing(without(gained, loopbackNames)) };
  return isNewMember || gained.length > 0 ? { files, warnings: [] } : unchanged;
}

/** Returns the host's certificate if the invited member could run with it. */
async function usableCertificate(
  paths: Paths,
  { address, ca }: Invitation,
): Promise<X509Certificate | undefined> {
  const installed = await installedCertificate(paths);
  if (installed === undefined) return undefined;
  const { host } = parseMemberAddress(address, 'the address in the invitation');
  const isUsable =
    (isIP(host) === 0 ? installed.checkHost(host) : installed.checkIP(host)) !== undefined &&
    installed.verify(new X509Certificate(ca).publicKey) &&
    Date.parse(installed.validTo) > Date.now() &&
    (await hasKeyOf(paths, installed));
  return isUsable ? installed : undefined;
}

async function hasKeyOf(paths: Paths, certificate: X509Certificate): Promise<boolean> {
  const key = (await readIfAny(paths.memberKey)) ?? '';
  try {
    return certificate.checkPrivateKey(createPrivateKey(key));
  } catch {
    return false;
  }
}
