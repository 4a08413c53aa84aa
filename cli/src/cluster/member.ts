import type { Client, Members } from '@lockstep/client';
import type { MemberInfo } from '@lockstep/client/protocol';
import {
  type Context,
  defineCommand,
  group,
  UsageError,
  warn,
  withClient,
} from '../framework/index.ts';
import { recover } from './member-recover.ts';
import { writesCommand } from './member-writes-command.ts';
import { setupCommands } from './setup/commands.ts';

const peerAddressOption = {
  '--peer-address <host:port>': {
    help: 'address that other members use to reach this member',
    required: true,
  },
} as const;

export const member = group({
  name: 'member',
  summary: 'manage cluster membership',
  description: 'Lists and changes the members of the cluster.',
  commands: [
    ...setupCommands,
    defineCommand({
      usage: 'list',
      summary: "list the cluster's members",
      description: "Prints each member's ID, state, name, peer address, client address and kind.",
      options: {
        '--consistency <level>': {
          help: "l: linearizable; s: serializable, served from the endpoint's local data",
          choices: ['l', 's'],
          default: 'l',
        },
      },
      examples: `
lockstep member list
lockstep member list --output table`,
      table: true,
      async run(context, { consistency }) {
        const list = await withMembers(context, (members) =>
          members.list({ serializable: consistency === 's' }),
        );
        const rows = list.map((member) => [
          member.memberId,
          member.name === '' ? 'not started' : 'started',
          member.name,
          member.peerAddress,
          member.clientAddress,
          member.isLearner ? 'learner' : 'voter',
        ]);
        const head = ['id', 'state', 'name', 'peer address', 'client address', 'kind'];
        return {
          json: list,
          text: rows.map((row) => row.join(', ')),
          table: () => ({ head, rows }),
        };
      },
    }),
    defineCommand({
      usage: 'add <name>',
      summary: 'add a member and print how to start it',
      description:
        'Adds a member and prints the settings to start it with. The member joins as a learner ' +
        'and becomes a voter once it has caught up.',
      options: {
        ...peerAddressOption,
        '--learner': 'keep the member as a learner until you run "member promote"',
      },
      examples: 'lockstep member add d --peer-address 127.0.0.1:4010',
      run(context, { name, peerAddress, learner = false }) {
        checkName(name);
        return withMembers(context, async (members, client) => {
          const existing = (await members.list()).find((member) => member.name === name);
          if (existing !== undefined) {
            throw new UsageError(
              `member ${name} already exists (${existing.memberId}): choose another name, or replace the member with ` +
                `"lockstep member replace ${name}"`,
            );
          }
          const scheme = await peerSchemeOf(client);
          const result = await members.add({ peerAddress, learner });
          const outcome = learner
            ? `it will remain a learner until you run "lockstep member promote ${name}"`
            : 'it will join as a learner and become a voter once it has caught up';
          const headline = `member ${name} (${result.member.memberId}) added: ${outcome}`;
          return {
            json: result,
            text: `${headline}\n${startInstructions(name, result.member, result.members, scheme)}`,
          };
        });
      },
    }),
    defineCommand({
      usage: 'update <member>',
      summary: "change a member's peer address",
      description: 'Changes the peer address of a member, identified by name, ID or peer address.',
      options: peerAddressOption,
      examples: 'lockstep member update 127.0.0.1:4010 --peer-address 127.0.0.1:4012',
      run: (context, { member: target, peerAddress }) =>
        withMembers(context, async (members) => {
          const member = findMember(await members.list(), target);
          const result = await members.update(member.memberId, peerAddress);
          return {
            json: result,
            text: `member ${memberTitle(member)} now has peer address ${peerAddress}\n`,
          };
        }),
    }),
    defineCommand({
      usage: 'promote <member>',
      summary: 'promote a learner to a voter',
      description:
        'Promotes a learner, identified by name, ID or peer address, to a voter. The learner ' +
        'must have caught up.',
      examples: 'lockstep member promote d',
      run: (context, { member: target }) =>
        withMembers(context, async (members) => {
          const member = findMember(await members.list(), target);
          const result = await members.promote(member.memberId);
          return { json: result, text: `member ${memberTitle(member)} is now a voter\n` };
        }),
    }),
    defineCommand({
      usage: 'replace <member>',
      summary: 'replace a member with a new one',
      description:
        'Replaces a member, identified by name, ID or peer address, and prints the settings to ' +
        'start the new member with. Once the new member has caught up, it becomes a voter and ' +
        'the old member is removed in a single membership change.',
      options: {
        '--peer-address <host:port>':
          "address that other members use to reach the new member (default: the old member's address)",
        '--name <name>': "name of the new member (default: the old member's name)",
      },
      examples: 'lockstep member replace c --peer-address 127.0.0.1:4014',
      run: (context, { member: target, ...options }) =>
        withMembers(context, async (members, client) => {
          const old = findMember(await members.list(), target);
          const { peerAddress = old.peerAddress, name = old.name } = options;
          if (options.name === undefined && name === '') {
            throw new UsageError(
              `${memberTitle(old)} has never started, so it has no name to reuse: specify --name`,
            );
          }
          checkName(name);
          const scheme = await peerSchemeOf(client);
          const result = await members.replace(old.memberId, peerAddress);
          const others = result.members.filter(({ memberId }) => memberId !== old.memberId);
          const headline = `member ${name} (${result.member.memberId}) added: it will replace ${memberTitle(old)} once it has caught up`;
          return {
            json: result,
            text: `${headline}\n${startInstructions(name, result.member, others, scheme)}`,
          };
        }),
    }),
    defineCommand({
      usage: 'remove <member>',
      summary: 'remove a member from the cluster',
      description:
        'Removes a member, identified by name, ID or peer address. Its ID is never reused.',
      examples: `
# remove the members added in the other examples
lockstep member remove 127.0.0.1:4012
lockstep member remove 127.0.0.1:4014`,
      run: (context, { member: target }) =>
        withMembers(context, async (members) => {
          const list = await members.list();
          const member = findMember(list, target);
          if (target !== member.memberId) checkNotBeingReplaced(list, target, member.memberId);
          const result = await members.remove(member.memberId);
          const atAddress = list.filter(({ peerAddress }) => peerAddress === member.peerAddress);
          // Keep the endpoint in admin.env if a member and its replacement share this address.
          const notes = atAddress.length > 1 ? [] : await dropAdminEndpoint(context, member);
          return { json: result, text: `member ${memberTitle(member)} removed\n`, notes };
        }),
    }),
    recover,
    writesCommand,
  ],
});

/**
 * Removes the member's endpoint from admin.env, which `member init` wrote and which health checks
 * and backups use. Returns notes for the user.
 */
async function dropAdminEndpoint({ io }: Context, { peerAddress }: MemberInfo): Promise<string[]> {
  const { thisMachine } = await import('../setup/systemd-host.ts');
  const { forgetEndpoint } = await import('../setup/admin-credentials.ts');
  const machine = thisMachine(io.env);
  const wasDropped = await forgetEndpoint(machine, peerAddress).catch((error: Error) => {
    warn(io, `could not update ${machine.paths.admin}: ${error.message}`);
  });
  return wasDropped ? [`removed its address from ${machine.paths.admin}`] : [];
}

async function withMembers<Result>(
  context: Context,
  use: (members: Members, client: Client) => Promise<Result>,
): Promise<Result> {
  const { Members } = await import('@lockstep/client');
  return withClient(context, (client) => use(new Members(client), client));
}

/** @param target name, id or peer address. @throws UsageError unless exactly one member matches. */
export function findMember(members: readonly MemberInfo[], target: string): MemberInfo {
  const found = members.filter(
    ({ name, memberId, peerAddress }) =>
      target !== '' && [name, memberId, peerAddress].includes(target),
  );
  const [only] = found;
  if (only !== undefined && found.length === 1) return only;
  if (only !== undefined) {
    throw new UsageError(
      `"${target}" matches several members: ${memberTitles(found)}; specify the ID instead`,
    );
  }
  const hint = members.some(({ name }) => name === '')
    ? '\n  a member has no name until it has started, so use its peer address or ID'
    : '';
  throw new UsageError(
    `unknown member "${target}"; the members are ${memberTitles(members)}${hint}`,
  );
}

/** Returns the name and the id, or the peer address and the id of a member that has not started. */
export function memberTitle({ name, peerAddress, memberId }: MemberInfo): string {
  return `${name || peerAddress} (${memberId})`;
}

function memberTitles(members: readonly MemberInfo[]): string {
  return members.map(memberTitle).join(', ');
}

/**
 * Throws if the member is being replaced, so that the operator has to specify an ID. The
 * replacement has no name until it starts, so the old member could be removed by mistake.
 */
function checkNotBeingReplaced(
  members: readonly MemberInfo[],
  target: string,
  memberId: string,
): void {
  const successor = members.find(({ replaces }) => replaces === memberId);
  if (successor === undefined) return;
  throw new UsageError(
    `${target} is being replaced: specify ID ${successor.memberId} to remove the new member, or ${memberId} to remove the old one`,
  );
}

/** Validates a member name now, rather than when the new member is started on another host. */
function checkName(name: string): void {
  if (/^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$/.test(name)) return;
  throw new UsageError(
    `invalid member name "${name}": it must be 1 to 64 letters, digits, ".", "_" ` +
      'or "-", starting with a letter or digit',
  );
}

/** Returns `http://` if the cluster's peer ports are open on purpose, so that a new one is too. */
async function peerSchemeOf(client: Client): Promise<string> {
  const { Maintenance } = await import('@lockstep/client');
  const { openPeerPort } = await new Maintenance(client).status();
  return openPeerPort === 'trusted' ? 'http://' : '';
}

/**
 * Returns the settings to start a new member with. The YAML version is commented out, so that they
 * can be pasted into a shell or an environment file.
 */
function startInstructions(
  name: string,
  added: MemberInfo,
  members: readonly MemberInfo[],
  scheme: string,
): string {
  const others = members
    .filter((member) => member.memberId !== added.memberId && member.name !== '')
    .map((member) => `${member.name}=${member.peerAddress}`);
  const list = [...others, `${name}=${added.peerAddress}`].join(',');
  return `
Start it on its host with an empty data directory and these "lockstep serve" settings:

LOCKSTEP_NAME="${name}"
LOCKSTEP_PEER_LISTEN="${scheme}${added.peerAddress}"
LOCKSTEP_INITIAL_CLUSTER="${list}"
LOCKSTEP_INITIAL_CLUSTER_STATE="existing"

# Or in member.yaml. A former member at this address can keep its existing settings and files.
#name: "${name}"
#peer-listen: "${scheme}${added.peerAddress}"
#initial-cluster: "${list}"
#initial-cluster-state: existing
`;
}
