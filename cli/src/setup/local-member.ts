import { existsSync } from 'node:fs';
import type { Login } from '@lockstep/server/internal/backup';
import { hasMemberData } from '@lockstep/server/internal/start';
import { hasSetupMarker, markerIn } from '../host-files/env-file.ts';
import type { Paths } from '../host-files/paths.ts';
import { adminAccess, loadAuthority } from './admin-credentials.ts';
import { dataDirOf, listDataFiles } from './data-directory.ts';
import {
  authorityFiles,
  credentialFiles,
  firstMemberSettings,
  newAdminFile,
  newAuthority,
  newRootPassword,
} from './first-member-files.ts';
import { type PlannedFile, readIfAny } from './host-changes.ts';
import {
  freeAddress,
  type MemberAddress,
  parseMemberAddress,
  requireOwnAddress,
} from './member-address.ts';
import {
  certificateFiles,
  extendedCertificate,
  installedCertificate,
  memberCertificate,
  parseTlsSans,
} from './member-certificate.ts';
import { addressIn, hasCustomSettings, listenAddressIn } from './member-yaml.ts';
import { newMembershipRecord, pastMembership } from './membership-record.ts';
import { type Move, planMovedFiles } from './move-member.ts';
import { lostClusterHint, newestLocalBackup, recoverySteps } from './recovery-advice.ts';
import type { StoreAccess } from './store-access.ts';
import { isActive, type Machine, memberUnit } from './systemd-host.ts';

export interface MemberOptions {
  readonly address?: string | undefined;
  readonly tlsSan?: readonly string[] | undefined;
}

export interface LocalMember {
  /** `existing` if an earlier `init` has set it up. */
  readonly kind: 'new' | 'existing';
  /** How root reaches the member. */
  readonly access: StoreAccess;
  /** The files to write. Empty for an existing member, unless it moves. */
  readonly files: readonly PlannedFile[];
  /** The reissued certificate to write, if --tls-san adds names to an existing member. */
  readonly extension: readonly PlannedFile[];
  readonly hasData: boolean;
  /** The newest local backup of an existing member that has lost its data. */
  readonly unusedBackup?: string | undefined;
  /** Set if an existing member changes its address. */
  readonly move?: Move;
  /** The backup that a new member starts from, and the logins that must work in it. */
  readonly restore?: { readonly file: string; readonly logins: readonly Login[] };
}

export const rejoinHint =
  'if other members are running, rejoin this one with "lockstep member invite ADDRESS | lockstep member join -"';

/**
 * Works out the member's files and credentials, without changing the host.
 * @param withOtherStore the advice to show if the host already has a store that was set up another
 * way.
 * @throws Error if the host has a store or settings that `init` did not create.
 */
export async function planMember(
  machine: Machine,
  { address: given, tlsSan }: MemberOptions,
  withOtherStore: string,
): Promise<LocalMember> {
  const names = parseTlsSans(tlsSan);
  const { paths } = machine;
  const [settings, access] = [await readIfAny(paths.member), await adminAccess(paths)];
  const dataDir = await dataDirOf(paths);
  const hasSettings = hasCustomSettings(settings);
  // admin.env is written last, so if it exists, an earlier `init` wrote all of the files.
  if (access !== undefined) {
    if (!hasSettings) {
      throw new Error(
        `${paths.member} no longer contains the settings written by init: restore the file\n  ${rejoinHint}\n  ${await lostClusterHint(paths)}\n  ${startOverHint(paths, dataDir)}`,
      );
    }
    const hasData = hasMemberData(dataDir) || (await isActive(machine, memberUnit));
    if (!hasData) await checkNeverHadPeers(paths, settings);
    const member = await planExistingMember(paths, { access, hasData }, given, names);
    return hasData ? member : { ...member, unusedBackup: await newestLocalBackup(paths) };
  }
  if (markerIn(settings) === 'member join')
    throw new Error(
      [
        'this host has already joined a cluster, so nothing was changed',
        'to add a DNS name, run "lockstep member invite ADDRESS --tls-san NAME" on the host with the CA key, and pass the invitation to join',
        'to move it while the cluster has a quorum, remove its member and invite it at its new address',
        ...recoverySteps(paths, dataDir),
      ].join('\n  '),
    );
  const refuse = (what: string): never => {
    throw new Error(`${what} that init did not create, so nothing was changed; ${withOtherStore}`);
  };
  if ((await listDataFiles(dataDir)).length > 0) refuse(`${dataDir} contains data`);
  if (!hasSetupMarker(settings)) {
    if (hasSettings) refuse(`${paths.member} contains settings`);
    const { ca, caKey, memberCert, memberKey, rootPassword, dropIn, admin } = paths;
    const foreign = [ca, caKey, memberCert, memberKey, rootPassword, dropIn, admin].find(
      existsSync,
    );
    if (foreign !== undefined) refuse(`${foreign} is an existing file`);
  }
  return newMember(paths, await freeAddress(given, withOtherStore), names, settings);
}

function startOverHint({ settings }: Paths, dataDir: string): string {
  return `to start over with a new, empty cluster, move ${settings} and ${dataDir} aside; they may hold the only copy of the CA key and the data`;
}

async function planExistingMember(
  paths: Paths,
  { access, hasData }: Pick<LocalMember, 'access' | 'hasData'>,
  given: string | undefined,
  names: readonly string[],
): Promise<LocalMember> {
  const settings = await readIfAny(paths.member);
  const configured = addressIn(settings);
  // An admin.env that was copied from another member doesn't list this one first.
  const current = access.endpoints.find((one) => one === configured) ?? access.endpoints[0];
  const to = given === undefined ? undefined : parseMemberAddress(given, '--address');
  if (to !== undefined && to.client !== current) {
    const files = await planMovedFiles(paths, to, names);
    const [moved, move] = [
      { ...access, endpoints: [to.client] },
      { from: access, to },
    ];
    return { kind: 'existing', access: moved, files, extension: [], hasData, move };
  }
  if (configured !== undefined && configured === listenAddressIn(settings)) {
    const advice = 'to move the member and keep its data, rerun init with --address NEW';
    await requireOwnAddress(parseMemberAddress(configured, paths.member), advice);
  }
  const extension = await planAddedSans(paths, names);
  return { kind: 'existing', access, files: [], extension, hasData };
}

async function planAddedSans(paths: Paths, names: readonly string[]): Promise<PlannedFile[]> {
  if (names.length === 0) return [];
  const installed = await installedCertificate(paths);
  if (installed === undefined)
    throw new Error(`cannot add a name because ${paths.memberCert} is missing or corrupt`);
  const cert = await extendedCertificate(await loadAuthority(paths), installed, names);
  return cert === undefined ? [] : certificateFiles(paths, { cert });
}

/**
 * @throws Error unless this member is known to have always been alone, because other members may
 * still be serving.
 */
async function checkNeverHadPeers(paths: Paths, settings: string | undefined): Promise<void> {
  const past = markerIn(settings) === 'member join' ? 'multiple' : await pastMembership(paths);
  if (past === 'single') return;
  const lines = [
    `this member has no data and its cluster ${past === 'multiple' ? 'has had' : 'may have'} other members, so nothing was changed: a new, empty cluster could cause split brain`,
    rejoinHint,
    await lostClusterHint(paths),
    past === 'multiple'
      ? startOverHint(paths, await dataDirOf(paths))
      : `if it never had other members, write "single" to ${paths.membership} and rerun init`,
  ];
  throw new Error(lines.join('\n  '));
}

async function newMember(
  paths: Paths,
  address: MemberAddress,
  names: readonly string[],
  settings: string | undefined,
): Promise<LocalMember> {
  const [ca, password] = [await newAuthority(), newRootPassword()];
  const files = [
    firstMemberSettings(paths, address, settings),
    ...authorityFiles(paths, ca),
    ...credentialFiles(paths, await memberCertificate(ca, address, names), password),
    newMembershipRecord(paths),
    newAdminFile(paths, address, password),
  ];
  const login = { name: 'root', password };
  return {
    kind: 'new',
    access: { endpoints: [address.client], ca: ca.cert, login },
    files,
    extension: [],
    hasData: false,
  };
}
