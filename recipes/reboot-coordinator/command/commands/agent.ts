import type { Command } from 'commander';
import { repeated } from '../../../../cli/src/shell/arguments.ts';
import { type Cli, withExamples } from '../../../../cli/src/shell/commands.ts';
import type { AgentOptions } from '../agent-options.ts';

export function addRebootAgent(reboot: Command, { context, run }: Cli): void {
  const agent = reboot
    .command('agent')
    .summary('run the agent of this host: request slots, drain, reboot, verify')
    .description(
      'Reboots this host when necessary: requests a slot, drains and reboots the host, and releases the slot ' +
        'when all checks pass. Runs until Ctrl-C; usually started as a service.',
    )
    .requiredOption('--group <name>', 'group of this host')
    .option('--zone <zone>', 'rack or region of this host')
    .option('--id <id>', 'id of this host in the fleet (a hash of the machine id)')
    .option('--name <name>', 'name of this host in reports (the host name)')
    .option('--label <label>', 'NAME=VALUE, to select hosts by; can be repeated', repeated)
    .option('--member <name>', 'name of the store member on this host (found by its address)')
    .option('--no-member', 'do not look for a member of the store on this host')
    .option('--source <source>', 'how to detect that a reboot is needed; can be repeated', repeated)
    .option(
      '--check <check>',
      'check that passes while this host serves; can be repeated',
      repeated,
    )
    .option('--ready <check>', 'check that must pass before the undrain; can be repeated', repeated)
    .option('--drain <command>', 'command that drains the host before the reboot')
    .option('--undrain <command>', 'command that reverses the drain after the reboot')
    .option(
      '--reboot-command <command>',
      'command that reboots the host (systemctl reboot, unless an inhibitor lock forbids it)',
    )
    .option(
      '--user-grace <duration>',
      'time that logged-in users get to leave, without --reboot-command (5m)',
    )
    .option(
      '--version-command <command>',
      'command that prints the running version (the kernel release)',
    )
    .option(
      '--target-command <command>',
      'command that prints the version that the host will run after the reboot',
    )
    .option(
      '--last-if <command>',
      'command that succeeds while the other hosts of the group must reboot first',
    )
    .option('--hook-timeout <duration>', 'timeout of each of these commands', '10m')
    .option('--poll <duration>', 'how often to check whether a reboot is needed', '1m')
    .option(
      '--leave-within <duration>',
      'maximum time for the host to go down after the reboot command',
      '5m',
    )
    .option(
      '--verify-within <duration>',
      'maximum time for the checks to pass after the reboot',
      '10m',
    )
    .option(
      '--ttl <duration>',
      'time without contact after which the host is reported as down',
      '60s',
    )
    .option(
      '--decommission-on-stop',
      'remove this host from the fleet when the agent is stopped without a slot, for machines that are deleted',
    )
    .option('--no-coordinate', 'do not run the coordinator, which grants slots, on this host')
    .option(
      '--no-store-commands',
      'refuse checks and conditions of the kind command: from policies',
    )
    .option('--dry-run', 'print what the agent would find and do, then exit')
    .addHelpText('after', agentHelp)
    .action(async (options: AgentOptions) =>
      run((await import('../agent.ts')).rebootAgent(context(), options)),
    );
  withExamples(
    withHostFiles(agent),
    `
lockstep reboot agent --group web --id w2 --no-member --dry-run
# only prints a line instead of rebooting; needs no privileges
lockstep reboot agent --group web --id w2 --state-dir agent --reboot-command 'echo now'`,
  );
}

/** Adds the options for the files that the agent reads and writes on its host. */
function withHostFiles(agent: Command): Command {
  return agent
    .option(
      '--state-dir <directory>',
      'directory for the credential of this host',
      '/var/lib/lockstep-reboot',
    )
    .option('--root <directory>', 'directory with the files of this host, for containers (/)')
    .option(
      '--boot-id-file <file>',
      'file with the boot id, for containers and tests (/proc/sys/kernel/random/boot_id)',
    )
    .option(
      '--hardware-id-file <file>',
      'file with an id of the hardware, which cloned machines do not share (/sys/class/dmi/id/product_uuid)',
    );
}

const agentHelp = `
Sources: debian, suse, needs-restarting, rpm-ostree, file:/PATH, and command:LINE, which exits with
0 if a reboot is needed and with 1 if not. The default sources depend on the host.
Checks: see "lockstep reboot groups set". The checks of the group must pass, too. From the drain
until the undrain or the reboot, checks get LOCKSTEP_DRAINED=1.

Commands run in a shell, with these variables in their environment:
  LOCKSTEP_HOST, LOCKSTEP_GROUP, LOCKSTEP_GRANT  the host, its group and its slot
  LOCKSTEP_REASON                                why a reboot is needed
  LOCKSTEP_PHASE                                 drain, undrain or reboot
If the drain command fails, the slot is released. An agent that was killed repeats the command that
was running, so commands must be idempotent.

--dry-run prints the results of sources and checks, the policy of the group, and whether the host
would get a slot now. It requests no slot, and writes nothing to the store or the state directory.`;
