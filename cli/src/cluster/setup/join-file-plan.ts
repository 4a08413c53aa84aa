/** Checks a joining host's existing files, and plans the files that `member join` writes. */
import { existsSync } from 'node:fs';
import { hostname } from 'node:os';
import type { MemberInfo } from '@lockstep/client';
import { hasSetupMarker } from '../../host-files/env-file.ts';
import type { Paths } from '../../host-files/paths.ts';
import { adminAccess, adminFile } from '../../setup/admin-credentials.ts';
import { dataDirOf, listDataFiles } from '../../setup/data-directory.ts';
import { type PlannedFile, publicMode, readIfAny } from '../../setup/host-changes.ts';
import type { MemberAddress } from '../../setup/member-address.ts';
import { hasCustomSettings, isAtAddress, nameIn, settingsFile } from '../../setup/member-yaml.ts';
import { memberUnit } from '../../setup/systemd-host.ts';
import type { Invitation } from './invitation.ts';

/**
 * Inspects the host's files without changing them, and reports whether it has member data.
 * @throws Error if the files belong to another cluster.
 */
export async function checkHost(
  paths: Paths,
  invitation: Invitation,
): Promise<{ readonly hasData: boolean }> {
  const settings = await readIfAny(paths.member);
  const dataDir = await dataDirOf(paths);
  const hasData = (await listDataFiles(dataDir)).length > 0;
  if ((await readIfAny(paths.ca)) !== invitation.ca) {
    const { ca, caKey, memberCert, memberKey, rootPassword, admin, dropIn } = paths;
    const found = [
      ...(hasCustomSettings(settings) ? [paths.member] : []),
      ...[ca, caKey, memberCert, memberKey, rootPassword, admin, dropIn].filter(existsSync),
      ...(hasData ? [dataDir] : []),
    ];
    if (found.length === 0) return { hasData };
    throw new Error(
      `this host has files from another cluster, so nothing was changed; to abandon that cluster, stop ${memberUnit} and move these aside: ${found.join(' ')}`,
    );
  }
  return { hasData };
}

/** A read-only check. @throws Error if this host is already a member at a different address. */
export async function checkFormerMember(
  paths: Paths,
  address: MemberAddress,
  members: readonly MemberInfo[],
): Promise<void> {
  const settings = (await readIfAny(paths.member)) ?? '';
  if (isAtAddress(settings, address)) return;
  const former = members.find(({ peerAddress: peer }) => isAtAddress(settings, { peer }));
  if (former === undefined) return;
  throw new Error(
    `this host is already member ${former.name} at a different address, ${former.peerAddress}; to move it, stop ${memberUnit}, run "lockstep member remove ${former.memberId}" as an administrator, and invite this host again`,
  );
}

interface JoinedMember {
  readonly address: MemberAddress;
  readonly members: readonly MemberInfo[];
  readonly ca: string;
  readonly certificateFiles: readonly PlannedFile[];
}

/**
 * Returns the files that the new member needs, without writing them.
 * @throws Error if the existing settings were written by hand.
 */
export async function planFiles(
  paths: Paths,
  { address, members, ca, certificateFiles }: JoinedMember,
): Promise<PlannedFile[]> {
  const earlier = await readIfAny(paths.member);
  if (hasCustomSettings(earlier) && !hasSetupMarker(earlier)) {
    throw new Error(
      `${paths.member} contains settings that were not written by join, so nothing was changed; to replace them, move that file aside`,
    );
  }
  const others = members.filter(
    ({ name, peerAddress }) => name !== '' && peerAddress !== address.peer,
  );
  const join = others.map(({ peerAddress }) => peerAddress);
  const name = chooseMemberName(address, members, earlier);
  const endpoints = [address.client, ...others.map(({ clientAddress }) => clientAddress)];
  return [
    // The CA comes first, because a rerun uses it to tell that the other files belong to this
    // cluster.
    { path: paths.ca, text: ca, mode: publicMode },
    ...certificateFiles,
    settingsFile(paths, { name, address, join }, earlier),
    // If this host has an admin.env, it is taking over from the cluster's first host, so update the
    // endpoints in that file.
    ...((await adminAccess(paths)) === undefined ? [] : [await adminFile(paths, endpoints)]),
  ];
}

/**
 * Chooses the member's name. A replacement keeps the old name, as does a host that moves, because
 * its old data has that name. A new member uses its host name, or its address if that name is
 * taken, as with hosts built from one image.
 */
function chooseMemberName(
  { peer, client }: MemberAddress,
  members: readonly MemberInfo[],
  settings = '',
): string {
  const before = members.find(({ name, peerAddress }) => name !== '' && peerAddress === peer);
  if (before !== undefined) return before.name;
  const own = nameIn(settings) ?? hostname().split('.')[0] ?? '';
  const isFree = own !== '' && members.every(({ name }) => name !== own);
  return isFree
    ? own
    : client
        .replace(/:2379$/, '')
        .replace(/[^\w.]+/g, '-')
        .replace(/^[-_]+|-$/g, '')
        .slice(-64);
}
