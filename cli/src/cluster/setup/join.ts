import { setTimeout as sleep } from 'node:timers/promises';
import { LockstepError, Maintenance, type MemberInfo, Members } from '@lockstep/client';
import {
  type Answer,
  type Context,
  isUnanswered,
  warn,
  withClient,
} from '../../framework/index.ts';
import { tryListen } from '../../framework/try-listen.ts';
import { dataDirOf, prepareDataDir } from '../../setup/data-directory.ts';
import { HostChanges, type PlannedFile } from '../../setup/host-changes.ts';
import { hasLocalBackups, withLocalBackups } from '../../setup/local-backups.ts';
import { checkPorts, type MemberAddress, parseMemberAddress } from '../../setup/member-address.ts';
import { untilServed } from '../../setup/member-certificate.ts';
import { contextOf } from '../../setup/store-access.ts';
import {
  hasExited,
  isStarted,
  logOf,
  type Machine,
  memberUnit,
  requireRoot,
  requireUnit,
  startUnit,
  stopUnit,
} from '../../setup/systemd-host.ts';
import { faultToleranceOf, statusAt, statusOf } from './fault-tolerance.ts';
import { formerDataWarnings } from './former-data.ts';
import { type Invitation, readInvitation } from './invitation.ts';
import { planCertificate } from './invitation-certificate.ts';
import { checkFormerMember, checkHost, planFiles } from './join-file-plan.ts';
import { checkInbound, checkOutbound, type PeerTls } from './peer-connectivity.ts';

interface JoinContext {
  readonly context: Context;
  readonly machine: Machine;
  readonly invitation: Invitation;
  readonly address: MemberAddress;
}

/** How long systemd may take to restart a service that had already failed before the invitation. */
const restartMsMax = 10_000;
const promotionMsMax = 10 * 60_000;
const inviteAgainHint = 'get a new invitation with "lockstep member invite ADDRESS"';

export async function join(given: Context, operand: string, machine: Machine): Promise<Answer> {
  const invitation = await readInvitation(given.io, operand);
  requireRoot(machine);
  await requireUnit(machine, memberUnit);
  const address = parseMemberAddress(invitation.address, 'the address in the invitation');
  const joining = { context: contextOf(given, invitation), machine, invitation, address };
  await checkAddress(address);
  const host = await checkHost(machine.paths, invitation);
  const members = await membersOf(joining);
  if (host.hasData) await checkFormerMember(machine.paths, address, members);
  const running = host.hasData ? await runningMember(joining, members) : undefined;
  const tls = running === undefined ? tlsOfNewMember(invitation, members, host.hasData) : undefined;
  const certificate = await planCertificate(machine.paths, invitation, tls !== undefined);
  const written = tls
    ? await prepareNewMember(joining, members, tls, certificate.files)
    : await replaceCertificate(joining, certificate.files, running !== undefined);
  if (running === undefined) await startUnit(machine, memberUnit);
  const memberId = running?.memberId ?? invitation.memberId;
  const all = await untilVoting(joining, memberId);
  const setAside = host.hasData ? await setAsideWarnings(joining) : [];
  const isUnchanged =
    running !== undefined &&
    written.length + setAside.length === 0 &&
    (await hasLocalBackups(machine));
  const name = all.find((member) => member.memberId === memberId)?.name;
  const { voters, survives, sentence, warnings } = await faultToleranceOf(joining.context, all);
  return withLocalBackups(machine, {
    json: { name, memberId, address: address.client, voters, survives, files: written },
    text: [
      ...written.map((path) => `wrote ${path}`),
      `Member ${name} is a voter and is serving at ${address.client}${isUnchanged ? '; nothing was changed' : ''}.`,
      sentence,
    ],
    warnings: [...setAside, ...certificate.warnings, ...warnings],
  });
}

/**
 * Throws if the invitation's IP address doesn't belong to this host. Host names always pass,
 * because only the members know what they resolve to.
 */
async function checkAddress({ host, bound }: MemberAddress): Promise<void> {
  if ((await tryListen(bound, 0))?.code !== 'EADDRNOTAVAIL') return;
  throw new Error(
    `the invitation is for ${host}, which is not one of this host's addresses: use it on that host, or create an invitation for this one`,
  );
}

function membersOf({ context, invitation }: JoinContext): Promise<readonly MemberInfo[]> {
  return withClient(context, (client) => new Members(client).list()).catch((error: unknown) => {
    if (!(error instanceof LockstepError)) throw error;
    if (error.code === 'auth_failed') {
      throw new Error(
        `the cluster rejected the invitation's credentials: delete user ${invitation.login.name} if it exists, then ${inviteAgainHint}`,
      );
    }
    if (!isUnanswered(error) && !error.retryable) throw error;
    throw new Error(
      `cannot reach the cluster at ${context.endpoints}: check that it is running and that no firewall blocks that port from this host\n  ${error.message}`,
    );
  });
}

/**
 * Returns the member that is already running on this host, if any. It may have recovered since the
 * invitation was issued.
 */
async function runningMember(
  { context, address }: JoinContext,
  members: readonly MemberInfo[],
): Promise<MemberInfo | undefined> {
  const status = await statusAt(context, address.client);
  // Require a leader as well as a matching ID, because a member with data from before a restore may
  // have the ID of a current member.
  if (status === undefined || status.leaderId === null) return undefined;
  return members.find(({ memberId }) => memberId === status.header.memberId);
}

/**
 * Returns the peer TLS credentials for a new member, or undefined if the invited member has already
 * started and this host may have its data.
 * @throws Error if the invitation is no longer valid.
 */
function tlsOfNewMember(
  { memberId, certificate, ca }: Invitation,
  members: readonly MemberInfo[],
  hasData: boolean,
): PeerTls | undefined {
  const invited = members.find((member) => member.memberId === memberId);
  if (invited === undefined)
    throw new Error(`the invitation was revoked or replaced: ${inviteAgainHint}`);
  if (invited.name === '' && certificate !== undefined) return { ...certificate, ca };
  if (hasData) return undefined;
  throw new Error(
    `this invitation has already been used; if that member is lost, ${inviteAgainHint}`,
  );
}

async function setAsideWarnings({ context, machine }: JoinContext): Promise<string[]> {
  const { header } = await withClient(context, (client) => new Maintenance(client).status());
  return formerDataWarnings(machine.paths, header.clusterId);
}

/**
 * Writes the certificate files and returns their paths. If the member is running, waits for it to
 * load them, which needs no restart.
 */
function replaceCertificate(
  { machine, address }: JoinContext,
  files: readonly PlannedFile[],
  isRunning: boolean,
): Promise<readonly string[]> {
  return HostChanges.make(machine, async (changes) => {
    for (const file of files) await changes.write(file);
    if (isRunning && files.length > 0) await untilServed(machine.paths, address.client);
    return changes.written;
  });
}

/**
 * Writes the files of a new member, and returns their paths.
 * @throws Error if the member could not join.
 */
async function prepareNewMember(
  { context, machine, address }: JoinContext,
  members: readonly MemberInfo[],
  tls: PeerTls,
  certificateFiles: readonly PlannedFile[],
): Promise<readonly string[]> {
  const { paths } = machine;
  const files = await planFiles(paths, { address, members, ca: tls.ca, certificateFiles });
  await Promise.all(
    members.map(async (member) => {
      if (member.peerAddress === address.peer || !(await statusOf(context, member))) return;
      await checkOutbound(member.peerAddress, tls);
    }),
  );
  return HostChanges.make(machine, async (changes) => {
    // Stop the service to free its ports. It may be left over from an interrupted join, or be in a
    // restart loop after losing its data.
    if (await isStarted(machine, memberUnit)) {
      changes.onFailure(() => machine.run('systemctl', 'start', '--no-block', memberUnit));
      await stopUnit(machine, memberUnit);
    }
    await checkPorts(address, 'stop that program, or invite this host on another port (HOST:PORT)');
    await checkInbound(address, tls);
    for (const file of files) await changes.write(file);
    await prepareDataDir(machine, await dataDirOf(paths));
    return changes.written;
  });
}

/**
 * Waits until the member is a voter, and returns the member list. Doesn't roll back on failure,
 * because the member may still become a voter at any moment.
 */
async function untilVoting(joining: JoinContext, memberId: string): Promise<readonly MemberInfo[]> {
  const { context, machine, address } = joining;
  const began = Date.now();
  let isAnnounced = false;
  for (; ; await sleep(250)) {
    const status = await statusAt(context, address.client);
    if (status?.header.memberId === memberId && !status.isLearner) {
      const members = await membersOf(joining);
      const own = members.find((member) => member.memberId === memberId);
      if (own?.isLearner === false && own.name !== '') return members;
    }
    const waitedMs = Date.now() - began;
    if (waitedMs < restartMsMax) continue;
    const state =
      status === undefined
        ? 'it is not responding'
        : status.errors.join('; ') || 'it has not caught up';
    if (waitedMs >= promotionMsMax || (await hasExited(machine, memberUnit))) {
      throw new Error(
        `the member has not become a voter (${state}), but its service will keep trying: fix the cause, then run invite and join again${await logOf(machine, memberUnit)}`,
      );
    }
    if (!isAnnounced) warn(context.io, `waiting for the member to become a voter (${state})`);
    isAnnounced = true;
  }
}
