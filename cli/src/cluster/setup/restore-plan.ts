/**
 * Plans `member init --restore`: a member that replaces a lost cluster, starting from its backup.
 */
import { isServingAt, type SourceCluster, sourceClusterOf } from '@lockstep/server/internal/backup';
import type { Context } from '../../framework/index.ts';
import { tryListen } from '../../framework/try-listen.ts';
import { hasSetupMarker } from '../../host-files/env-file.ts';
import type { Paths } from '../../host-files/paths.ts';
import { adminAccess, adminFile } from '../../setup/admin-credentials.ts';
import { dataDirOf, listDataFiles } from '../../setup/data-directory.ts';
import {
  credentialFiles,
  firstMemberSettings,
  newAdminFile,
} from '../../setup/first-member-files.ts';
import { readIfAny } from '../../setup/host-changes.ts';
import type { LocalMember, MemberOptions } from '../../setup/local-member.ts';
import { freeAddress, parseMemberAddress } from '../../setup/member-address.ts';
import {
  addedNames,
  memberCertificate,
  parseTlsSans,
  readKeyIfAny,
} from '../../setup/member-certificate.ts';
import { addressIn, hasCustomSettings } from '../../setup/member-yaml.ts';
import { contextOf, type StoreAccess } from '../../setup/store-access.ts';
import { type Machine, memberUnit, stopUnit } from '../../setup/systemd-host.ts';
import { statusAt } from './fault-tolerance.ts';
import { inviteeLogin } from './invitation.ts';
import { recoverAuthority, recoverLogin } from './surviving-secrets.ts';

export interface MemberPlan {
  readonly member: LocalMember;
  readonly warnings: readonly string[];
}

export async function planRestore(
  context: Context,
  machine: Machine,
  file: string,
  options: MemberOptions,
): Promise<MemberPlan> {
  const { paths } = machine;
  const names = [...(await addedNames(paths)), ...parseTlsSans(options.tlsSan)];
  const [settings, admin] = [await readIfAny(paths.member), await adminAccess(paths)];
  await requireNoData(paths);
  if (admin === undefined && hasCustomSettings(settings) && !hasSetupMarker(settings)) {
    throw new Error(
      `${paths.member} contains settings that init did not create, so nothing was changed; to restore this member, see "lockstep snapshot restore --help"`,
    );
  }
  const source = sourceClusterOf(file);
  const { ca, files: caFiles, isNew: isNewCa } = await recoverAuthority(paths);
  const login = await recoverLogin(paths, admin);
  const memberKey = await readKeyIfAny(paths.memberKey);
  const splitBrainWarning = await requireStopped(context, source, admin);
  await stopUnit(machine, memberUnit);
  const address = await freeAddress(
    options.address ?? (await formerAddress(settings)),
    'alternatively, stop that program',
  );
  const endpoints = [address.client];
  const initialPassword = (await readIfAny(paths.rootPassword))?.trim() || login.password;
  const files = [
    ...caFiles,
    ...credentialFiles(
      paths,
      await memberCertificate(ca, address, names, memberKey),
      initialPassword,
    ),
    admin === undefined
      ? newAdminFile(paths, address, login.password)
      : await adminFile(paths, endpoints),
    firstMemberSettings(paths, address, settings),
  ];
  const access = { endpoints, ca: ca.cert, login };
  const restore = { file, logins: [login, inviteeLogin(ca)] };
  const warnings = [splitBrainWarning];
  if (isNewCa)
    warnings.push(
      `the CA key was missing, so the cluster has a new CA: every client needs the new ${paths.ca}`,
    );
  if (!source.isAuthEnabled)
    warnings.push(
      'authentication was disabled in the backup, but is now enabled: every client needs a user',
    );
  return {
    member: { kind: 'new', access, files, extension: [], hasData: false, restore },
    warnings,
  };
}

async function requireNoData(paths: Paths): Promise<void> {
  const dataDir = await dataDirOf(paths);
  if ((await listDataFiles(dataDir)).length === 0) return;
  throw new Error(
    `${dataDir} already contains data, so nothing was changed; it may be newer than the backup, so see "lockstep member recover --help" first. To replace it, see "lockstep snapshot restore --help", or stop ${memberUnit} and move that directory aside`,
  );
}

/**
 * Probes every known address of the cluster that the restore replaces. Silence doesn't prove that
 * the cluster is gone, so this returns a warning.
 * @throws Error if the cluster answers.
 */
async function requireStopped(
  context: Context,
  source: SourceCluster,
  admin: StoreAccess | undefined,
): Promise<string> {
  const endpoints = [...new Set([...(admin?.endpoints ?? []), ...source.endpoints])];
  // Prefer to recognize the cluster by its CA, which lets a staging cluster restore the backup of a
  // production cluster that is still running.
  const isRunningAt = async (endpoint: string): Promise<boolean> =>
    admin?.ca === undefined
      ? isServingAt(source, endpoint)
      : (await statusAt(contextOf(context, admin), endpoint)) !== undefined;
  const answers = await Promise.all(endpoints.map(isRunningAt));
  const running = endpoints.filter((_, at) => answers[at]);
  if (running.length > 0) {
    throw new Error(
      `the old cluster is still responding at ${running}, so nothing was changed: a second one would cause split brain\n  to replace that cluster, stop its members first\n  to add this host to it, run "lockstep member invite ADDRESS | lockstep member join -"`,
    );
  }
  const finding =
    endpoints.length === 0
      ? 'the backup lists no addresses to check'
      : `it did not respond at ${endpoints}, but may only be unreachable`;
  return `the old cluster must stay stopped, or both could grant the same lock (${finding})`;
}

/** Returns the address in the settings, unless they were copied from another host. */
async function formerAddress(settings: string | undefined): Promise<string | undefined> {
  const address = hasSetupMarker(settings) ? addressIn(settings) : undefined;
  if (address === undefined) return undefined;
  const { bound } = parseMemberAddress(address, 'the address in member.yaml');
  return (await tryListen(bound, 0)) === undefined ? address : undefined;
}
