/** Moves a cluster's only member to another address, keeping its data, key and CA. */

import { setTimeout as sleep } from 'node:timers/promises';
import { LockstepError, Members } from '@lockstep/client';
import { type Context, UsageError, withClient } from '../framework/index.ts';
import type { Paths } from '../host-files/paths.ts';
import { adminFile, loadAuthority } from './admin-credentials.ts';
import { dataDirOf } from './data-directory.ts';
import { firstMemberSettings } from './first-member-files.ts';
import { type HostChanges, type PlannedFile, readIfAny } from './host-changes.ts';
import { checkPorts, type MemberAddress, requireOwnAddress } from './member-address.ts';
import {
  addedNames,
  certificateFiles,
  memberCertificate,
  readKeyIfAny,
} from './member-certificate.ts';
import { nameIn } from './member-yaml.ts';
import { recoverySteps } from './recovery-advice.ts';
import { contextOf, type StoreAccess } from './store-access.ts';
import { isActive, isStarted, type Machine, memberUnit, stopUnit } from './systemd-host.ts';

export interface Move {
  readonly from: StoreAccess;
  readonly to: MemberAddress;
}

const listMsMax = 5_000;

export async function planMovedFiles(
  paths: Paths,
  to: MemberAddress,
  names: readonly string[],
): Promise<PlannedFile[]> {
  await requireOwnAddress(to, 'check --address');
  const [ca, key] = [await loadAuthority(paths), await readKeyIfAny(paths.memberKey)];
  const certificate = await memberCertificate(
    ca,
    to,
    [...(await addedNames(paths)), ...names],
    key,
  );
  return [
    ...certificateFiles(paths, certificate),
    firstMemberSettings(paths, to, await readIfAny(paths.member)),
    // This file comes last, so that a rerun finishes an interrupted move.
    await adminFile(paths, [to.client]),
  ];
}

/** Stops the member. @throws Error if it has peers, or can't listen on the new address. */
export async function stopForMove(
  context: Context,
  { from, to }: Move,
  {
    machine,
    changes,
    hasData,
  }: { readonly machine: Machine; readonly changes: HostChanges; readonly hasData: boolean },
): Promise<void> {
  const { paths } = machine;
  // Ask a running member first, so that one with peers isn't stopped just to be rejected.
  const listed = (await isActive(machine, memberUnit))
    ? await listedNames(context, from)
    : undefined;
  if (listed !== undefined) await requireNoPeers(paths, listed);
  if (await isStarted(machine, memberUnit))
    changes.onFailure(() => machine.run('systemctl', 'restart', '--no-block', memberUnit));
  await stopUnit(machine, memberUnit);
  if (listed === undefined && hasData) await requireNoPeers(paths, await storedNames(paths));
  await checkPorts(to, 'choose another port with --address HOST:PORT');
}

/** Returns undefined if the member doesn't answer, as when its host has lost the old address. */
async function listedNames(context: Context, access: StoreAccess): Promise<string[] | undefined> {
  const brief = { ...contextOf(context, access), timeoutMs: listMsMax };
  try {
    const members = await withClient(brief, (client) => new Members(client).list());
    return members.map(({ name }) => name);
  } catch (error) {
    if (!(error instanceof LockstepError)) throw error;
    return undefined;
  }
}

async function storedNames(paths: Paths): Promise<readonly string[]> {
  const { recoverMember } = await import('@lockstep/server/backup');
  return (await recoverMember({ dataDir: await dataDirOf(paths), confirmed: false })).oldMembers;
}

async function requireNoPeers(paths: Paths, names: readonly string[]): Promise<void> {
  const own = nameIn(await readIfAny(paths.member));
  // A member without a name is only an unused invitation.
  const peers = names.filter((name) => name !== '' && name !== own);
  if (peers.length === 0) return;
  throw new UsageError(
    [
      `init can only move a cluster's sole member, but this cluster also has ${peers.join(', ')}`,
      `if the cluster has a quorum, run "lockstep member remove ${own}" and invite this host at its new address`,
      ...recoverySteps(paths, await dataDirOf(paths)),
    ].join('\n  '),
  );
}

/**
 * Waits until the member list has the new address, because invitations and clients take it from
 * there.
 */
export function untilRegistered(context: Context, { to }: Move): Promise<void> {
  return withClient(context, async (client) => {
    for (const end = Date.now() + context.timeoutMs; Date.now() < end; await sleep(100)) {
      const members = await new Members(client).list();
      if (members.some(({ clientAddress }) => clientAddress === to.client)) return;
    }
    throw new Error(
      `the member is not advertising ${to.client}: check the environment of ${memberUnit}`,
    );
  });
}
