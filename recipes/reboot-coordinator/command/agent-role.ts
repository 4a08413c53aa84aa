import { type AgentRole, setAgentRole } from '@lockstep/reboot-coordinator';
import { json, refuseTable } from '../../../cli/src/output/format.ts';
import { printableText, shellWord } from '../../../cli/src/output/printable.ts';
import { withClient } from '../../../cli/src/shell/client.ts';
import type { Context } from '../../../cli/src/shell/context.ts';
import { exitCodes } from '../../../cli/src/shell/failure.ts';
import { print } from '../../../cli/src/shell/io.ts';

export interface AgentRoleOptions {
  readonly group?: string;
}

export async function agentRole(
  context: Context,
  host: string,
  options: AgentRoleOptions,
): Promise<number> {
  refuseTable(context, 'reboot agent-role');
  const made = await withClient(context, (client) => setAgentRole(client, { host, ...options }));
  const { io, output } = context;
  await print(io, output === 'json' ? json(made) : `${textLines(made, host).join('\n')}\n`);
  return exitCodes.ok;
}

function textLines(made: AgentRole, given: string): string[] {
  const { role, host, isRegistered, group, oldGroup, rights } = made;
  // `user add` reads NAME:PASSWORD.
  const user = shellWord(given.replaceAll(':', '-'));
  const lines = [
    `The role ${printableText(role)} suffices for the agent of this host in the group ${group}:`,
    ...rights.map(({ permission, key, rangeEnd }) => {
      const keys = rangeEnd === undefined ? key : `${key}...`;
      return `  ${permission.padEnd(5)}  ${printableText(keys)}`;
    }),
  ];
  if (!isRegistered) {
    lines.push(
      `No host has registered with the id ${printableText(host)} yet. "lockstep reboot agent --group ${group} --dry-run" prints the id of a host.`,
    );
  }
  if (oldGroup !== undefined) {
    lines.push(
      `The host is still registered in the group ${oldGroup}. Run this command again when its agent has started with --group ${group}.`,
    );
  }
  return [
    ...lines,
    'Create a user for the agent, and start it with --no-coordinate:',
    `  lockstep user add ${user}`,
    `  lockstep user grant-role ${user} ${shellWord(role)}`,
  ];
}
