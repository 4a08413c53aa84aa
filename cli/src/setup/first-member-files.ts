/** Generates the secrets and files of a cluster's first member. */
import { type KeyObject, randomBytes } from 'node:crypto';
import { hostname } from 'node:os';
import type { Authority } from '../certificates/certificate.ts';
import { createAuthority, type IssuedCertificate } from '../certificates/certificate.ts';
import { assignment, markerOf } from '../host-files/env-file.ts';
import type { Paths } from '../host-files/paths.ts';
import { type PlannedFile, publicMode, secretMode } from './host-changes.ts';
import type { MemberAddress } from './member-address.ts';
import { certificateFiles } from './member-certificate.ts';
import { nameIn, ownedByMember, settingsFile } from './member-yaml.ts';

/**
 * Certificates last ten years, because nothing renews them, and a fleet that can't reach its store
 * stays unpatched.
 */
const certificateLifetimeMs = 3_650 * 24 * 3_600_000;

/** With the key of an earlier CA, the result is interchangeable with that CA's certificate. */
export function newAuthority(key?: KeyObject): Promise<Authority> {
  return createAuthority('Lockstep members', new Date(Date.now() + certificateLifetimeMs), key);
}

export function newRootPassword(): string {
  return randomBytes(16).toString('hex');
}

export function authorityFiles(paths: Paths, { cert, key }: Authority): PlannedFile[] {
  return [
    { path: paths.ca, text: cert, mode: publicMode },
    { path: paths.caKey, text: key, mode: secretMode },
  ];
}

export function newAdminFile(paths: Paths, address: MemberAddress, password: string): PlannedFile {
  const variables = {
    LOCKSTEP_ENDPOINTS: address.client,
    LOCKSTEP_CACERT: paths.ca,
    LOCKSTEP_USER: 'root',
    LOCKSTEP_PASSWORD: password,
  };
  const lines = Object.entries(variables).map((pair) => `export ${assignment(...pair)}`);
  return { path: paths.admin, text: withMarker(lines), mode: secretMode };
}

export function firstMemberSettings(
  paths: Paths,
  address: MemberAddress,
  earlier: string | undefined,
): PlannedFile {
  const name = nameIn(earlier) ?? (hostname().split('.')[0] || 'a');
  return settingsFile(paths, { name, address }, earlier);
}

/** Returns the files that the member and root use to authenticate each other. */
export function credentialFiles(
  paths: Paths,
  certificate: IssuedCertificate,
  password: string,
): PlannedFile[] {
  const dropIn = [
    '# A new store requires this password from its first request.',
    '[Service]',
    `Environment=ETCD_ROOT_PASSWORD_FILE=${paths.rootPassword}`,
  ];
  return [
    ...certificateFiles(paths, certificate),
    { path: paths.rootPassword, text: `${password}\n`, ...ownedByMember },
    { path: paths.dropIn, text: withMarker(dropIn), mode: publicMode },
  ];
}

function withMarker(lines: readonly string[]): string {
  return [markerOf('member init'), ...lines, ''].join('\n');
}
