import { fleetRows, groupRows } from '@lockstep/reboot-coordinator/description';
import type { Command } from 'commander';
import { type Cli, withExamples } from '../../../../cli/src/shell/commands.ts';
import type { ReasonOption } from '../orders.ts';
import { type SettingOptions, withSettings } from '../setting-options.ts';

export function addRebootPolicies(reboot: Command, cli: Cli): void {
  addGroups(reboot, cli);
  addFleet(reboot, cli);
}

function addGroups(reboot: Command, { context, run }: Cli): void {
  const groups = reboot
    .command('groups')
    .helpCommand(false)
    .summary('declare groups: how many hosts may be down, and when');
  groups.description(
    'Manages groups of hosts. The policy of a group limits how many hosts may be down, and when.',
  );
  const set = withSettings(
    groups
      .command('set <name>')
      .summary('declare a group, or change its policy')
      .description(
        'Declares a group, or changes the given settings of a group. Other settings are not changed.',
      ),
    groupRows,
  )
    .option('--dry-run', dryRunHelp)
    .option('--yes', yesHelp)
    .addHelpText('after', setHelp)
    .action(async (name: string, options: SettingOptions) =>
      run((await import('../policies.ts')).groupsSet(context(), name, options)),
    );
  withExamples(
    set,
    `
lockstep reboot groups set web --limit 2
# a percentage of the hosts, on Saturday nights
lockstep reboot groups set db --limit 10% --window 'Sat 02:00-05:00' --time-zone Europe/Rome
lockstep reboot groups set db --check tcp:127.0.0.1:5432 --soak 2m --gap 10m
# which hosts would reboot?
lockstep reboot groups set web --limit 50% --dry-run`,
  );
  const get = groups
    .command('get [name]')
    .summary('print the policy of a group, or of all groups')
    .description('Prints the policy of a group, or of all groups, with the defaults.')
    .action(async (name: string | undefined) =>
      run((await import('../policies.ts')).groupsGet(context(), name)),
    );
  withExamples(get, 'lockstep reboot groups get\nlockstep reboot groups get web --output json');
  const open = groups
    .command('open <name>')
    .summary('let a group reboot outside of its windows once')
    .description(
      'Lets the hosts of a group that need a reboot go outside of the windows and during blackouts, for some ' +
        'time. Limits, pauses and checks still apply.',
    )
    .option('--for <duration>', 'time after which the windows apply again', '1h')
    .option('--reason <text>', 'reason, for the history (required)')
    .action(async (name: string, options: ReasonOption & { readonly for: string }) =>
      run((await import('../policies.ts')).groupsOpen(context(), name, options)),
    );
  withExamples(
    open,
    `
lockstep reboot groups set web --limit 1 --window 'Sat 02:00-05:00'
lockstep reboot groups open web --for 4h --reason CVE-2027-1234`,
  );
  const close = groups
    .command('close <name>')
    .summary('end an order of "open" early')
    .description('Ends an order of "open" early: hosts without a slot wait for the windows again.')
    .action(async (name: string) =>
      run((await import('../policies.ts')).groupsClose(context(), name)),
    );
  withExamples(
    close,
    `
lockstep reboot groups set web --limit 1
lockstep reboot groups open web --reason CVE-2027-1234
lockstep reboot groups close web`,
  );
  const remove = groups
    .command('remove <name>')
    .summary('remove a group without hosts')
    .description('Removes a group and its policy. Refused while the group has hosts or failures.')
    .option('--reason <text>', 'reason, for the history')
    .action(async (name: string, options: ReasonOption) =>
      run((await import('../policies.ts')).groupsRemove(context(), name, options)),
    );
  withExamples(
    remove,
    `
lockstep reboot groups set old --limit 1
lockstep reboot groups remove old --reason 'merged into web'`,
  );
}

function addFleet(reboot: Command, { context, run }: Cli): void {
  const fleet = reboot
    .command('fleet')
    .helpCommand(false)
    .summary('set limits and windows for all groups together');
  fleet.description(
    'Manages the policy for all groups together, which applies in addition to the policy of each group.',
  );
  const set = withSettings(
    fleet
      .command('set')
      .summary('change the policy for all groups')
      .description(
        'Changes the given settings for all groups together. Other settings are not changed.',
      ),
    fleetRows,
  )
    .option('--dry-run', dryRunHelp)
    .option('--yes', yesHelp)
    .addHelpText('after', conditionHelp)
    .action(async (options: SettingOptions) =>
      run((await import('../policies.ts')).fleetSet(context(), options)),
    );
  withExamples(
    set,
    `
lockstep reboot fleet set --limit 10% --zone-limit 3
lockstep reboot fleet set --blackout '2027-12-20..2028-01-02 00:00-24:00'`,
  );
  const get = fleet
    .command('get')
    .summary('print the policy for all groups')
    .description('Prints the policy for all groups together, with the defaults.')
    .action(async () => run((await import('../policies.ts')).fleetGet(context())));
  withExamples(get, 'lockstep reboot fleet get\nlockstep reboot fleet get --output table');
}

const dryRunHelp = 'print which hosts would reboot, and when, and write nothing';
const yesHelp = 'let more hosts go down than before without asking, and at once';

const conditionHelp = `
A condition must hold before each reboot. Example: alerts:http://prometheus:9090 (no alert fires).
The coordinator checks it, which is one of the agents, or "reboot serve" if that runs.`;

const setHelp = `
Repeated options replace the current list. Checks are unit:nginx.service, http://..., https://...,
tcp:127.0.0.1:5432, alerts:http://PROMETHEUS:9090?ignore=REGEX, command:LINE (a shell command) and
key:KEY (a key in the store). {id} in a check is replaced by the id of the host.
${conditionHelp}`;
