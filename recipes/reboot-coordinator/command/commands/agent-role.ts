import type { Command } from 'commander';
import { type Cli, withExamples } from '../../../../cli/src/shell/commands.ts';
import type { AgentRoleOptions } from '../agent-role.ts';

export function addRebootAgentRole(reboot: Command, { context, run }: Cli): void {
  const role = reboot
    .command('agent-role <host>')
    .summary('create the role for the agent of one host')
    .description(
      'Creates a role that suffices for the agent of one host, and cannot write the records of other hosts, or ' +
        'repairs it. Such an agent needs --no-coordinate: "lockstep reboot serve" grants the slots. For a host that ' +
        'has not registered yet, HOST is the id that "lockstep reboot agent --dry-run" prints.',
    )
    .option('--group <name>', 'group of the host (the one in which it is registered)')
    .action(async (host: string, options: AgentRoleOptions) =>
      run((await import('../agent-role.ts')).agentRole(context(), host, options)),
    );
  withExamples(
    role,
    `
lockstep reboot groups set web --limit 1
lockstep reboot agent-role web-1 --group web
echo secret | lockstep user add web-1
lockstep user grant-role web-1 reboot-agent-web-1`,
  );
}
