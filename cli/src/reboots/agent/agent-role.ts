import type { AgentRole } from '@lockstep/reboot-coordinator/internal';
import { printableText, shellWord, verb, withClient } from '../../shell/index.ts';

export const agentRole = verb({
  usage: 'agent-role <host>',
  summary: 'create the role for the agent of one host',
  place: 'extras',
  description:
    'Creates a role that suffices for the agent of one host, and cannot write the records of ' +
    'other hosts, or repairs it. Such an agent needs --no-coordinate: "lockstep reboot ' +
    'serve" grants the slots. For a host that has not registered yet, HOST is the id that ' +
    '"lockstep reboot agent --dry-run" prints.',
  options: { '--group <name>': 'group of the host (the one in which it is registered)' },
  examples: `
lockstep reboot groups set web --limit 1
lockstep reboot agent-role web-1 --group web
echo secret | lockstep user add web-1
lockstep user grant-role web-1 reboot-agent-web-1`,
  async run(context, given) {
    const { setAgentRole } = await import('@lockstep/reboot-coordinator/internal');
    const made = await withClient(context, (client) => setAgentRole(client, given));
    return { json: made, text: textLines(made, given.host) };
  },
});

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
