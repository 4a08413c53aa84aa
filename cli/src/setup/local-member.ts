/** The member that `init` runs on its host, with the same files as a manual setup. */
import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Auth, LockstepError, UnauthenticatedError } from '@lockstep/client';
import { bootstrapCluster, hasMemberData } from '@lockstep/server/internal/start';
import { createAuthority, type IssuedCertificate } from '../certificates/certificate.ts';
import { type Context, isUnanswered, UsageError, withClient } from '../framework/index.ts';
import { tryListen } from '../framework/try-listen.ts';
import { singleMemberConfig } from '../snapshots/restore.ts';
import { adminAccess, adminFile, loadAuthority, stalePasswordError } from './admin-credentials.ts';
import { dataDirOf, listDataFiles, prepareDataDir } from './data-directory.ts';
import { assignment, hasSetupMarker, markerIn, markerOf } from './env-file.ts';
import {
  type HostChanges,
  type PlannedFile,
  publicMode,
  readIfAny,
  secretMode,
} from './host-changes.ts';
import {
  checkPorts,
  detectHostAddress,
  type MemberAddress,
  parseMemberAddress,
} from './member-address.ts';
import {
  addedNames,
  certificateFiles,
  extendedCertificate,
  installedCertificate,
  memberCertificate,
  parseTlsSans,
  untilServed,
} from './member-certificate.ts';
import {
  addressIn,
  hasCustomSettings,
  nameIn,
  ownedByMember,
  settingsFile,
} from './member-yaml.ts';
import { newMembershipRecord, pastMembership } from './membership-record.ts';
import type { Paths } from './paths.ts';
import { contextOf, type StoreAccess } from './store-access.ts';
import {
  hasExited,
  isActive,
  logOf,
  type Machine,
  memberUnit,
  startUnit,
  stopUnit,
} from './systemd-host.ts';

export interface MemberOptions {
  readonly address?: string | undefined;
  readonly tlsSan?: readonly string[] | undefined;
}

export interface LocalMember {
  /** How root reaches the member. */
  readonly access: StoreAccess;
  /** The files to write. Empty if an earlier `init` already wrote them. */
  readonly files: readonly PlannedFile[];
  /** The reissued certificate to write, if --tls-san adds names to an existing member. */
  readonly extension: readonly PlannedFile[];
  readonly hasData: boolean;
}

/**
 * Certificates last ten years, because nothing renews them, and a fleet that can't reach its store
 * stays unpatched.
 */
const certificateLifetimeMs = 3_650 * 24 * 3_600_000;
const startMsMax = 90_000;
const rejoinHint =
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
        `${paths.member} no longer contains the settings written by init: restore the file\n  ${rejoinHint}\n  if all members are lost, run "lockstep member init --restore BACKUP"\n  to start over, delete ${paths.settings} and ${dataDir}`,
      );
    }
    const hasData = hasMemberData(dataDir) || (await isActive(machine, memberUnit));
    if (!hasData) await checkNeverHadPeers(paths, settings);
    await checkSameAddress(paths, access, given);
    return { access, files: [], extension: await planAddedSans(paths, names), hasData };
  }
  if (markerIn(settings) === 'member join')
    throw new Error(
      'this host has already joined a cluster, so nothing was changed; to add a DNS name, run "lockstep member invite ADDRESS --tls-san NAME" on the host with the CA key, and pass the invitation to join',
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

async function planAddedSans(paths: Paths, names: readonly string[]): Promise<PlannedFile[]> {
  if (names.length === 0) return [];
  const installed = await installedCertificate(paths);
  if (installed === undefined)
    throw new Error(`cannot add a name because ${paths.memberCert} is missing or corrupt`);
  const cert = extendedCertificate(await loadAuthority(paths), installed, names);
  return cert === undefined ? [] : certificateFiles(paths, { cert });
}

/** @throws Error unless this member is known to have always been alone, because other members may still be serving. */
async function checkNeverHadPeers(paths: Paths, settings: string | undefined): Promise<void> {
  const past = markerIn(settings) === 'member join' ? 'multiple' : await pastMembership(paths);
  if (past === 'single') return;
  const lines = [
    `this member has no data and its cluster ${past === 'multiple' ? 'has had' : 'may have'} other members, so nothing was changed: a new, empty cluster could cause split brain`,
    rejoinHint,
    'if all members are lost, run "lockstep member init --restore BACKUP"',
    past === 'multiple'
      ? `to start over with a new CA, delete ${paths.admin} and ${await dataDirOf(paths)}`
      : `if it never had other members, write "single" to ${paths.membership} and rerun init`,
  ];
  throw new Error(lines.join('\n  '));
}

/**
 * Plans a member that restores a lost cluster from a backup. It reuses that cluster's CA, which
 * clients already trust.
 */
export async function planRestoredMember(
  machine: Machine,
  { address: given, tlsSan }: MemberOptions,
  kept: StoreAccess,
): Promise<LocalMember> {
  const { paths } = machine;
  const names = [...(await addedNames(paths)), ...parseTlsSans(tlsSan)];
  const ca = await loadAuthority(paths);
  await stopUnit(machine, memberUnit);
  const settings = await readIfAny(paths.member);
  const address = await freeAddress(
    given ?? (await formerAddress(settings)),
    'alternatively, stop that program',
  );
  const endpoints = [address.client];
  const files = [
    ...credentialFiles(paths, memberCertificate(ca, address, names), kept.login?.password ?? ''),
    await adminFile(paths, endpoints),
    firstMemberSettings(paths, address, settings),
  ];
  return { access: { ...kept, endpoints }, files, extension: [], hasData: false };
}

/** Returns the address in the settings, unless they were copied from another host. */
async function formerAddress(settings: string | undefined): Promise<string | undefined> {
  const address = hasSetupMarker(settings) ? addressIn(settings) : undefined;
  if (address === undefined) return undefined;
  const { bound } = parseMemberAddress(address, 'the address in member.yaml');
  return (await tryListen(bound, 0)) === undefined ? address : undefined;
}

async function freeAddress(given: string | undefined, ifTaken: string): Promise<MemberAddress> {
  const address = parseMemberAddress(given ?? (await detectHostAddress()), '--address');
  await checkPorts(address, `choose another port with --address HOST:PORT; ${ifTaken}`);
  return address;
}

/** Returns whether these endpoints name the member that an earlier `init` has started here. */
export async function isLocalMember(paths: Paths, endpoints: readonly string[]): Promise<boolean> {
  // A dry run may lack permission to read the file.
  const access = await adminAccess(paths).catch(() => undefined);
  return access !== undefined && access.endpoints[0] === endpoints[0];
}

async function checkSameAddress(
  paths: Paths,
  { endpoints }: StoreAccess,
  given: string | undefined,
): Promise<void> {
  const matchesOption = (endpoint: string): boolean =>
    [endpoint, endpoint.replace(/^\[?(.*?)\]?:2379$/, '$1')].includes(given ?? endpoint);
  if (!endpoints.some(matchesOption)) {
    throw new UsageError(
      `this host's member already has the address ${endpoints[0]}, and init cannot change it; to start over, stop ${memberUnit} and delete ${paths.admin} and ${await dataDirOf(paths)}`,
    );
  }
}

function newMember(
  paths: Paths,
  address: MemberAddress,
  names: readonly string[],
  settings: string | undefined,
): LocalMember {
  const ca = createAuthority('Lockstep members', new Date(Date.now() + certificateLifetimeMs));
  const password = randomBytes(16).toString('hex');
  const variables = {
    LOCKSTEP_ENDPOINTS: address.client,
    LOCKSTEP_CACERT: paths.ca,
    LOCKSTEP_USER: 'root',
    LOCKSTEP_PASSWORD: password,
  };
  const admin = Object.entries(variables).map((pair) => `export ${assignment(...pair)}`);
  const files = [
    firstMemberSettings(paths, address, settings),
    { path: paths.ca, text: ca.cert, mode: publicMode },
    { path: paths.caKey, text: ca.key, mode: secretMode },
    ...credentialFiles(paths, memberCertificate(ca, address, names), password),
    newMembershipRecord(paths),
    { path: paths.admin, text: withMarker(admin), mode: secretMode },
  ];
  const login = { name: 'root', password };
  return {
    access: { endpoints: [address.client], ca: ca.cert, login },
    files,
    extension: [],
    hasData: false,
  };
}

function firstMemberSettings(
  paths: Paths,
  address: MemberAddress,
  earlier: string | undefined,
): PlannedFile {
  const name = nameIn(earlier) ?? (hostname().split('.')[0] || 'a');
  return settingsFile(paths, { name, address }, earlier);
}

/** Returns the files that the member and root use to authenticate each other. */
function credentialFiles(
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

interface StartOptions {
  readonly machine: Machine;
  readonly changes: HostChanges;
  /** The path of a backup that replaces the empty store of a new cluster. */
  readonly restore?: string | undefined;
}

/**
 * Initializes the data directory for a new cluster, either empty or from a backup. The service
 * itself never creates a cluster on this host.
 */
async function createCluster({ io }: Context, machine: Machine, file: string | undefined) {
  const dataDir = await dataDirOf(machine.paths);
  await prepareDataDir(machine, dataDir);
  // Resolve the settings with an empty environment, because the service won't inherit this shell's.
  const config = await singleMemberConfig(
    { ...io, env: {} },
    { config: machine.paths.member, dataDir },
  );
  if (file === undefined) return bootstrapCluster(config);
  const { restoreBackup } = await import('@lockstep/server/backup');
  const { walSegmentBytes: segmentBytes } = config;
  await restoreBackup({ ...config, file, segmentBytes, revisionBump: 'clock', inPlace: true });
}

/** Writes the files, starts the service, and resolves when the member answers. */
export async function startMember(
  context: Context,
  { access, files, extension, hasData }: LocalMember,
  { machine, changes, restore }: StartOptions,
): Promise<void> {
  const data = await dataDirOf(machine.paths);
  if (files.length > 0) changes.onFailure(() => machine.run('systemctl', 'daemon-reload'));
  if (!hasData) await stopUnit(machine, memberUnit);
  for (const file of [...files, ...extension]) await changes.write(file);
  if (files.length > 0 && !hasData) {
    changes.onFailure(async () => {
      await machine.run('systemctl', 'disable', '--now', memberUnit);
      for (const name of await listDataFiles(data)) await rm(join(data, name), { recursive: true });
    });
  }
  if (!hasData) await createCluster(context, machine, restore);
  await startUnit(machine, memberUnit);
  const end = Date.now() + startMsMax;
  for (;;) {
    try {
      // List the users as a readiness check: a new member responds only once it has enabled
      // authentication.
      await withClient(contextOf(context, access), (client) => new Auth(client).users(), {
        enablesAuth: true,
      });
      break;
    } catch (error) {
      if (error instanceof UnauthenticatedError) throw stalePasswordError(machine.paths, error);
      if (!(error instanceof LockstepError) || !(error.retryable || isUnanswered(error)))
        throw error;
      if (Date.now() >= end || (await hasExited(machine, memberUnit))) {
        const log = await logOf(machine, memberUnit);
        throw new Error(
          `the member is not responding at ${access.endpoints}: ${error.message}${log}${files.length > 0 ? '' : `\n  ${rejoinHint}`}`,
        );
      }
      await sleep(500);
    }
  }
  if (extension.length > 0) await untilServed(machine.paths, access.endpoints[0] ?? '');
}
