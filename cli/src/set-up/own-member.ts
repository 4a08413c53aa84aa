/** The member that `init` runs on its host, with the files that the manual lets a person write. */
import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { readdir, rm } from 'node:fs/promises';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Auth, LockstepError } from '@lockstep/client';
import { createAuthority, issue } from '../certificates/certificate.ts';
import { type Context, isSilence, UsageError, withClient } from '../shell/index.ts';
import { type Access, contextOf } from './access.ts';
import { type Changes, type PlannedFile, publicMode, readIfAny, secretMode } from './changes.ts';
import { logOf, type Machine, memberUnit } from './machine.ts';
import { type MemberAddress, memberAddress } from './member-address.ts';
import type { Paths } from './paths.ts';
import { activeLines, assignment, isMarked, markOf, variablesIn } from './settings-file.ts';

export interface OwnMember {
  /** How root reaches the member. */
  readonly access: Access;
  /** Empty if an earlier `init` has written them. */
  readonly files: readonly PlannedFile[];
  readonly hasData: boolean;
}

/** Nothing renews the certificates, and a fleet without its store stays unpatched. */
const certificateMs = 3_650 * 24 * 3_600_000;
const startMsMax = 90_000;
const packagedLines = ['data-dir: /var/lib/lockstep', 'listen: 127.0.0.1:2379'];

/** Changes nothing. @throws Error if the host has a store or settings that `init` has not made. */
export async function planMember(
  { paths }: Machine,
  given: string | undefined,
): Promise<OwnMember> {
  const [settings, admin] = [await readIfAny(paths.member), await readIfAny(paths.admin)];
  const hasData = (await namesIn(paths.data)).length > 0;
  const hasSettings = activeLines(settings).some((line) => !packagedLines.includes(line));
  if (isMarked(admin) && !hasSettings) {
    throw new Error(
      `${paths.member} has lost the settings of an earlier init: restore it, or to begin anew, delete ${paths.settings} and ${paths.data}`,
    );
  }
  // The file of the administrator is written last.
  if (isMarked(admin)) return { access: await accessIn(paths, admin, given), files: [], hasData };
  const refuse = (what: string): never => {
    const next = 'to add a fleet to a store that exists, give its --endpoints';
    throw new Error(`${what}, which init has not made, so nothing was changed; ${next}`);
  };
  if (hasData) refuse(`${paths.data} holds a store`);
  if (!isMarked(settings)) {
    if (hasSettings) refuse(`${paths.member} has settings`);
    const { ca, caKey, memberCert, memberKey, rootPassword, dropIn, admin } = paths;
    const foreign = [ca, caKey, memberCert, memberKey, rootPassword, dropIn, admin].find(
      existsSync,
    );
    if (foreign !== undefined) refuse(`this host has ${foreign}`);
  }
  return { ...newMember(paths, await memberAddress(given)), hasData };
}

/** Returns whether these endpoints name the member that an earlier `init` has started here. */
export async function isOwnMember(paths: Paths, endpoints: readonly string[]): Promise<boolean> {
  // A dry run may lack the right to read the file.
  const admin = await readIfAny(paths.admin).catch(() => undefined);
  return isMarked(admin) && variablesIn(admin).LOCKSTEP_ENDPOINTS?.split(',')[0] === endpoints[0];
}

/** Returns the file of the administrator with all members, so that commands work without the own one. That one stays first. */
export async function adminFileWith(
  paths: Paths,
  { access }: OwnMember,
  members: readonly string[],
): Promise<PlannedFile> {
  const endpoints = new Set([...access.endpoints.slice(0, 1), ...members]);
  const line = `export ${assignment('LOCKSTEP_ENDPOINTS', [...endpoints].join())}`;
  const text = (await readIfAny(paths.admin)) ?? '';
  const known = variablesIn(text).LOCKSTEP_ENDPOINTS === [...endpoints].join();
  return {
    path: paths.admin,
    text: known ? text : text.replace(/^export LOCKSTEP_ENDPOINTS=.*$/m, () => line),
    mode: secretMode,
  };
}

function namesIn(folder: string): Promise<string[]> {
  return readdir(folder).then(
    (names) => names.filter((name) => name !== 'lost+found'),
    (error: NodeJS.ErrnoException) => {
      if (error.code !== 'ENOENT') throw error;
      return [];
    },
  );
}

async function accessIn(paths: Paths, admin: string, given: string | undefined): Promise<Access> {
  const { LOCKSTEP_ENDPOINTS = '', LOCKSTEP_USER: name = 'root', ...others } = variablesIn(admin);
  const { LOCKSTEP_PASSWORD: password = '', LOCKSTEP_CACERT = paths.ca } = others;
  const endpoints = LOCKSTEP_ENDPOINTS.split(',');
  const isGiven = (endpoint: string): boolean =>
    [endpoint, endpoint.replace(/^\[?(.*?)\]?:2379$/, '$1')].includes(given ?? endpoint);
  if (!endpoints.some(isGiven)) {
    throw new UsageError(
      `the member of this host has the address ${LOCKSTEP_ENDPOINTS}, which init does not change; to begin anew, stop ${memberUnit}, and delete ${paths.admin} and ${paths.data}`,
    );
  }
  return { endpoints, ca: await readIfAny(LOCKSTEP_CACERT), login: { name, password } };
}

function newMember(paths: Paths, address: MemberAddress): Omit<OwnMember, 'hasData'> {
  const validTo = new Date(Date.now() + certificateMs);
  const ca = createAuthority('Lockstep members', validTo);
  const hosts = [address.host];
  const own = issue(ca, { commonName: 'member', usages: ['server', 'client'], hosts, validTo });
  const password = randomBytes(16).toString('hex');
  const variables = {
    LOCKSTEP_ENDPOINTS: address.client,
    LOCKSTEP_CACERT: paths.ca,
    LOCKSTEP_USER: 'root',
    LOCKSTEP_PASSWORD: password,
  };
  const admin = Object.entries(variables).map((pair) => `export ${assignment(...pair)}`);
  const dropIn = [
    '# A new store requires this password from its first request.',
    '[Service]',
    `Environment=ETCD_ROOT_PASSWORD_FILE=${paths.rootPassword}`,
  ];
  const marked = (lines: readonly string[]): string => [markOf('init'), ...lines, ''].join('\n');
  const ofMember = { mode: secretMode, owner: 'lockstep' };
  const files = [
    { path: paths.member, text: marked(settingsLines(paths, address)), mode: publicMode },
    { path: paths.ca, text: ca.cert, mode: publicMode },
    { path: paths.caKey, text: ca.key, mode: secretMode },
    { path: paths.memberCert, text: own.cert, mode: publicMode },
    { path: paths.memberKey, text: own.key, ...ofMember },
    { path: paths.rootPassword, text: `${password}\n`, ...ofMember },
    { path: paths.dropIn, text: marked(dropIn), mode: publicMode },
    { path: paths.admin, text: marked(admin), mode: secretMode },
  ];
  const login = { name: 'root', password };
  return { access: { endpoints: [address.client], ca: ca.cert, login }, files };
}

function settingsLines(paths: Paths, { client, peer, listen }: MemberAddress): string[] {
  const isNamed = listen.client !== client;
  const settings = {
    name: hostname().split('.')[0] || 'a',
    'data-dir': paths.data,
    listen: listen.client,
    'peer-listen': listen.peer,
    ...(isNamed && { advertise: client, 'peer-advertise': peer }),
    'cert-file': paths.memberCert,
    'key-file': paths.memberKey,
    'peer-cert-file': paths.memberCert,
    'peer-key-file': paths.memberKey,
    'peer-trusted-ca-file': paths.ca,
  };
  return Object.entries(settings).map(([name, value]) => `${name}: ${JSON.stringify(value)}`);
}

/** Writes the files, starts the service, and resolves when the member answers. */
export async function startMember(
  context: Context,
  { access, files, hasData }: OwnMember,
  { machine, changes }: { readonly machine: Machine; readonly changes: Changes },
): Promise<void> {
  const { data } = machine.paths;
  if (files.length > 0) changes.onFailure(() => machine.run('systemctl', 'daemon-reload'));
  for (const file of files) await changes.write(file);
  if (files.length > 0 && !hasData) {
    changes.onFailure(async () => {
      await machine.run('systemctl', 'disable', '--now', memberUnit);
      for (const name of await namesIn(data)) await rm(join(data, name), { recursive: true });
    });
  }
  await machine.run('systemctl', 'daemon-reload');
  // The start of this unit has no timeout.
  await machine.run('systemctl', 'enable', '--now', '--no-block', memberUnit);
  const end = Date.now() + startMsMax;
  for (;;) {
    try {
      // A new member holds back this request until it has enabled authentication.
      await withClient(contextOf(context, access), (client) => new Auth(client).users(), {
        enablesAuth: true,
      });
      return;
    } catch (error) {
      if (!(error instanceof LockstepError) || !(error.retryable || isSilence(error))) throw error;
      if (Date.now() >= end || (await hasExited(machine))) {
        const log = await logOf(machine, memberUnit);
        throw new Error(
          `the member does not answer at ${access.endpoints}: ${error.message}${log}`,
        );
      }
      await sleep(500);
    }
  }
}

async function hasExited(machine: Machine): Promise<boolean> {
  const result = await machine.run('systemctl', 'show', '--property=Result', '--value', memberUnit);
  return result.trim() !== 'success';
}
