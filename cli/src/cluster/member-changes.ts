import { Members } from '@lockstep/client';
import type { MemberInfo } from '@lockstep/client/protocol';
import { json, refuseTable } from '../output/format.ts';
import { withClient } from '../shell/client.ts';
import type { Context } from '../shell/context.ts';
import { UsageError } from '../shell/failure.ts';
import { print } from '../shell/io.ts';
import { findMember, memberTitle } from './find-member.ts';

export interface MemberAddOptions {
  readonly peerAddress: string;
  readonly learner?: boolean;
}

export interface MemberReplaceOptions {
  readonly peerAddress?: string;
  readonly name?: string;
}

export async function memberAdd(
  context: Context,
  name: string,
  { peerAddress, learner = false }: MemberAddOptions,
): Promise<number> {
  refuseTable(context, 'member add');
  checkName(name);
  return withClient(context, async (client) => {
    const members = new Members(client);
    const existing = (await members.list()).find((member) => member.name === name);
    if (existing !== undefined) {
      throw new UsageError(
        `member ${name} already exists (${existing.memberId}): choose another name, or replace the member with ` +
          `"lockstep member replace ${name}"`,
      );
    }
    const result = await members.add({ peerAddress, learner });
    const { memberId } = result.member;
    const fate = learner
      ? `it stays a learner until "lockstep member promote ${name}"`
      : 'it begins as a learner, and votes when it has caught up';
    const said = `member ${name} (${memberId}) is added: ${fate}`;
    return printResult(
      context,
      result,
      `${said}\n${howToStart(name, result.member, result.members)}`,
    );
  });
}

export async function memberReplace(
  context: Context,
  target: string,
  options: MemberReplaceOptions,
): Promise<number> {
  refuseTable(context, 'member replace');
  return withClient(context, async (client) => {
    const members = new Members(client);
    const old = findMember(await members.list(), target);
    const { peerAddress = old.peerAddress, name = old.name } = options;
    if (options.name === undefined && name === '') {
      throw new UsageError(`${memberTitle(old)} has not started, so it has no name: give --name`);
    }
    checkName(name);
    const result = await members.replace(old.memberId, peerAddress);
    const others = result.members.filter(({ memberId }) => memberId !== old.memberId);
    const said =
      `member ${name} (${result.member.memberId}) is added: it takes the place of ` +
      `${memberTitle(old)} when it has caught up`;
    return printResult(context, result, `${said}\n${howToStart(name, result.member, others)}`);
  });
}

export async function memberRemove(context: Context, target: string): Promise<number> {
  refuseTable(context, 'member remove');
  return withClient(context, async (client) => {
    const members = new Members(client);
    const list = await members.list();
    const member = findMember(list, target);
    const { memberId } = member;
    if (target !== memberId) refuseReplaced(list, target, memberId);
    return printResult(
      context,
      await members.remove(memberId),
      `member ${memberTitle(member)} is removed\n`,
    );
  });
}

export async function memberUpdate(
  context: Context,
  target: string,
  { peerAddress }: { readonly peerAddress: string },
): Promise<number> {
  refuseTable(context, 'member update');
  return withClient(context, async (client) => {
    const members = new Members(client);
    const member = findMember(await members.list(), target);
    const result = await members.update(member.memberId, peerAddress);
    return printResult(
      context,
      result,
      `member ${memberTitle(member)} is at ${peerAddress} from now on\n`,
    );
  });
}

export async function memberPromote(context: Context, target: string): Promise<number> {
  refuseTable(context, 'member promote');
  return withClient(context, async (client) => {
    const members = new Members(client);
    const member = findMember(await members.list(), target);
    return printResult(
      context,
      await members.promote(member.memberId),
      `member ${memberTitle(member)} votes now\n`,
    );
  });
}

async function printResult({ io, output }: Context, result: object, text: string): Promise<number> {
  await print(io, output === 'json' ? json(result) : text);
  return 0;
}

/** The new member has no name until it starts, so an operator could remove the old one by mistake. */
function refuseReplaced(members: readonly MemberInfo[], target: string, memberId: string): void {
  const successor = members.find(({ replaces }) => replaces === memberId);
  if (successor === undefined) return;
  throw new UsageError(
    `${target} is being replaced: give the id ${successor.memberId} to remove the new member, or ${memberId} for the old one`,
  );
}

/** The new member would refuse an invalid name only when it is started, on another host. */
function checkName(name: string): void {
  if (/^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$/.test(name)) return;
  throw new UsageError(
    `the name is "${name}"; it must have 1 to 64 letters, digits, ".", "_" or "-", and begin with a ` +
      'letter or digit',
  );
}

/** The settings can be pasted into a shell or an environment file. */
function howToStart(name: string, added: MemberInfo, members: readonly MemberInfo[]): string {
  const others = members
    .filter((member) => member.memberId !== added.memberId && member.name !== '')
    .map((member) => `${member.name}=${member.peerAddress}`);
  const list = [...others, `${name}=${added.peerAddress}`].join(',');
  return `
Start it on its machine with an empty data directory, and these settings of "lockstep serve":

LOCKSTEP_NAME="${name}"
LOCKSTEP_PEER_LISTEN="${added.peerAddress}"
LOCKSTEP_INITIAL_CLUSTER="${list}"
LOCKSTEP_INITIAL_CLUSTER_STATE="existing"
`;
}
