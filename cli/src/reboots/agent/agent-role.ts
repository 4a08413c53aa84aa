import type { AgentRole } from '@lockstep/reboot-coordinator/internal';
import { defineCommand, printableText, shellWord, withClient } from '../../framework/index.ts';

export const agentRole = defineCommand({
  usage: 'agent-role <host>',
  summary: "create a role for a single host's agent",
  place: 'extras',
  description:
    "Creates or repairs a role with just the permissions that one host's agent needs, so it " +
    "cannot write other hosts' records. Such an agent must use --no-coordinate and relies " +
    'on "lockstep reboot serve" to grant slots. If the host has not registered yet, HOST is ' +
    'the ID printed by "lockstep reboot agent --dry-run".',
  options: { '--group <name>': "the host's group (default: the one it is registered in)" },
  examples: `
lockstep reboot agent-role web-1 --group web
echo secret | lockstep user add web-1
lockstep user grant-role web-1 reboot-agent-web-1`,
  async run(context, given) {
    const { setAgentRole } = await import('@lockstep/reboot-coordinator/internal');
    const made = await withClient(context, (client) => setAgentRole(client, given));
    // The documented JSON field is `rights`.
    const { permissions: rights, ...role } = made;
    return { json: { ...role, rights }, text: textLines(made, given.host) };
  },
});

function textLines(made: AgentRole, given: string): string[] {
  const { role, host, isRegistered, group, oldGroup, permissions } = made;
  // Replace colons in the suggested username, because `user add` would read it as NAME:PASSWORD.
  const user = shellWord(given.replaceAll(':', '-'));
  const lines = [
    `Role ${printableText(role)} has the permissions that this host's agent needs in group ${group}:`,
    ...permissions.map(({ permission, key, rangeEnd }) => {
      const keys = rangeEnd === undefined ? key : `${key}...`;
      return `  ${permission.padEnd(5)}  ${printableText(keys)}`;
    }),
  ];
  if (!isRegistered) {
    lines.push(
      `No host has registered with ID ${printableText(host)} yet. To find a host's ID, run "lockstep reboot agent --group ${group} --dry-run" on it.`,
    );
  }
  if (oldGroup !== undefined) {
    lines.push(
      `The host is still registered in group ${oldGroup}. Run this command again after its agent has started with --group ${group}.`,
    );
  }
  return [
    ...lines,
    'Create a user for the agent, then start the agent with --no-coordinate:',
    `  lockstep user add ${user}`,
    `  lockstep user grant-role ${user} ${shellWord(role)}`,
  ];
}
