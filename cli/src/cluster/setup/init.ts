/** `lockstep member init`: starts the first member of a cluster. */
import { Auth, type Client, type MemberInfo, Members } from '@lockstep/client';
import { pauseIfRestored } from '@lockstep/reboot-coordinator/internal';
import { type Answer, type Context, withClient } from '../../framework/index.ts';
import type { Paths } from '../../host-files/paths.ts';
import { agentSteps, clientSteps } from '../../reboots/setup/reconnect-steps.ts';
import { HostChanges } from '../../setup/host-changes.ts';
import { withLocalBackups } from '../../setup/local-backups.ts';
import { type LocalMember, type MemberOptions, planMember } from '../../setup/local-member.ts';
import { unusedBackupWarnings } from '../../setup/recovery-advice.ts';
import { startMember } from '../../setup/start-member.ts';
import { contextOf } from '../../setup/store-access.ts';
import { type Machine, memberUnit, requireRoot, requireUnit } from '../../setup/systemd-host.ts';
import { faultToleranceOf } from './fault-tolerance.ts';
import { type MemberPlan, planRestore } from './restore-plan.ts';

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
  const { member, warnings: planWarnings } = await planInit(given, options, machine);
  const endpoints = member.access.endpoints.slice(0, 1);
  const access = { ...member.access, endpoints };
  const written = await HostChanges.make(machine, async (changes) => {
    await startMember(given, { ...member, access }, { machine, changes });
    return changes.written;
  });
  const context = contextOf(given, access);
  const members = await withClient(context, listMembersRequiringAuth, { enablesAuth: true });
  const { voters, survives, sentence, warnings } = await faultToleranceOf(context, members);
  const reconnectSteps = await finishRelocation(context, paths, member);
  return withLocalBackups(machine, {
    json: { address: endpoints[0], voters, survives, files: written },
    text: [
      ...written.map((path) => `wrote ${path}`),
      `The member is running as ${memberUnit} and serving at ${endpoints}, with TLS and authentication enabled.`,
      sentence,
      '',
      'To add a host:  lockstep member invite HOST | ssh root@HOST lockstep member join -',
      `To log in here: . ${paths.admin}`,
      `Web console:    https://${endpoints}/ (import ${paths.ca} into your browser first)`,
      `Keep a secure copy of ca.pem, ca-key.pem and admin.env from ${paths.settings}. You need them to invite hosts, and they let clients keep their settings after a restore.`,
      ...reconnectSteps,
    ],
    warnings: [...unusedBackupWarnings(paths, member.unusedBackup), ...planWarnings, ...warnings],
  });
}

async function planInit(
  context: Context,
  options: InitOptions,
  machine: Machine,
): Promise<MemberPlan> {
  if (options.restore !== undefined) return planRestore(context, machine, options.restore, options);
  const withOtherStore =
    'to add a member to a manually configured cluster, use "lockstep member add NAME --peer-address HOST:PORT"';
  return { member: await planMember(machine, options, withOtherStore), warnings: [] };
}

/** Completes a restore or a move, and returns the steps that are left for the operator. */
async function finishRelocation(
  context: Context,
  paths: Paths,
  member: LocalMember,
): Promise<string[]> {
  const isRestored = member.restore !== undefined;
  if (!isRestored && member.move === undefined) return [];
  return withClient(context, async (client) => {
    const forAgents = await agentSteps(client, paths, { isRestored });
    // Pause a fleet right away, or the operator's `resume` could come before the pause.
    if (isRestored && forAgents.length > 0) await pauseIfRestored(client);
    return ['', ...clientSteps(paths, context.endpoints), ...forAgents];
  });
}

/** Lists the members, but throws if an operator has disabled authentication. */
async function listMembersRequiringAuth(client: Client): Promise<readonly MemberInfo[]> {
  if ((await new Auth(client).status()).enabled) return new Members(client).list();
  throw new Error(
    'the member is running, but authentication is disabled: add the root user if it is missing, then run "lockstep auth enable"',
  );
}
