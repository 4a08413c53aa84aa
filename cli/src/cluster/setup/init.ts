/** `lockstep member init`: starts the first member of a cluster. */
import { Auth, type Client, type MemberInfo, Members } from '@lockstep/client';
import { type Answer, type Context, withClient } from '../../framework/index.ts';
import { adminAccess, missingInitFileError } from '../../setup/admin-credentials.ts';
import { dataDirOf, listDataFiles } from '../../setup/data-directory.ts';
import { HostChanges } from '../../setup/host-changes.ts';
import {
  type LocalMember,
  type MemberOptions,
  planMember,
  planRestoredMember,
} from '../../setup/local-member.ts';
import { startMember } from '../../setup/start-member.ts';
import { contextOf } from '../../setup/store-access.ts';
import { type Machine, memberUnit, requireRoot, requireUnit } from '../../setup/systemd-host.ts';
import { faultToleranceOf, statusAt } from './fault-tolerance.ts';

export interface InitOptions extends MemberOptions {
  /** The path of a backup. */
  readonly restore?: string | undefined;
}

export async function init(
  given: Context,
  options: InitOptions,
  machine: Machine,
): Promise<Answer> {
  requireRoot(machine);
  await requireUnit(machine, memberUnit);
  const { paths } = machine;
  const member = await planInit(given, options, machine);
  const endpoints = member.access.endpoints.slice(0, 1);
  const access = { ...member.access, endpoints };
  const written = await HostChanges.make(machine, async (changes) => {
    const { restore } = options;
    await startMember(given, { ...member, access }, { machine, changes, restore });
    return changes.written;
  });
  const context = contextOf(given, access);
  const members = await withClient(context, listMembersRequiringAuth, { enablesAuth: true });
  const { voters, survives, sentence, warnings } = await faultToleranceOf(context, members);
  return {
    json: { address: endpoints[0], voters, survives, files: written },
    text: [
      ...written.map((path) => `wrote ${path}`),
      `The member is running as ${memberUnit} and serving at ${endpoints}, with TLS and authentication enabled.`,
      sentence,
      '',
      'To add a host:  lockstep member invite HOST | ssh root@HOST lockstep member join -',
      `To log in here: . ${paths.admin}`,
      `Web console:    https://${endpoints}/ (import ${paths.ca} into your browser first)`,
      `Keep a secure copy of ca.pem, ca-key.pem and admin.env from ${paths.settings}. You need them to invite hosts, and to rebuild the cluster if all hosts are lost.`,
    ],
    warnings,
  };
}

async function planInit(
  context: Context,
  options: InitOptions,
  machine: Machine,
): Promise<LocalMember> {
  const { paths } = machine;
  if (options.restore === undefined) {
    return planMember(
      machine,
      options,
      'to add a member to a manually configured cluster, use "lockstep member add NAME --peer-address HOST:PORT"',
    );
  }
  const dataDir = await dataDirOf(paths);
  if ((await listDataFiles(dataDir)).length > 0) {
    throw new Error(
      `${dataDir} already contains data, so nothing was changed; to replace it, see "lockstep snapshot restore --help"`,
    );
  }
  const kept = await adminAccess(paths);
  if (kept === undefined) throw missingInitFileError(paths.admin, paths);
  const statuses = await Promise.all(
    kept.endpoints.map((endpoint) => statusAt(contextOf(context, kept), endpoint)),
  );
  const running = kept.endpoints.filter((_, at) => statuses[at] !== undefined);
  if (running.length === 0) return planRestoredMember(machine, options, kept);
  throw new Error(
    `the cluster in ${paths.admin} is still responding at ${running}, so nothing was changed; to add this host, run "lockstep member invite ADDRESS | lockstep member join -"`,
  );
}

/**
 * Lists the members, but throws if authentication is disabled, which a restored backup or an
 * operator can cause.
 */
async function listMembersRequiringAuth(client: Client): Promise<readonly MemberInfo[]> {
  if ((await new Auth(client).status()).enabled) return new Members(client).list();
  throw new Error(
    'the member is running, but authentication is disabled: add the root user if it is missing, then run "lockstep auth enable"',
  );
}
