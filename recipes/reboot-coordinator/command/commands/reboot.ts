import { type Command, InvalidArgumentError, Option } from 'commander';
import { repeated } from '../../../../cli/src/shell/arguments.ts';
import { type Cli, withExamples } from '../../../../cli/src/shell/commands.ts';
import type { HistoryOptions } from '../history.ts';
import type {
  ConfirmOptions,
  NowOptions,
  PauseOptions,
  ReasonOption,
  TargetOptions,
} from '../orders.ts';
import type { StatusOptions } from '../status.ts';
import { addRebootAgent } from './agent.ts';
import { addRebootAgentRole } from './agent-role.ts';
import { addRebootFleetLock, addRebootServe } from './fleetlock.ts';
import { addRebootImport } from './import.ts';
import { addRebootPolicies } from './policies.ts';

export function addRebootCommands(cli: Cli): void {
  const reboot = cli.program
    .command('reboot')
    .helpCommand(false)
    .summary('reboot the hosts of a fleet, a few at a time');
  reboot.description(
    'Reboots the hosts of a fleet for OS updates, within limits and time windows, and only while rebooted ' +
      'hosts become healthy again. An agent on each host requests a slot, and releases it when the checks ' +
      'of the host pass. HOST is the id or the name of a host.',
  );
  reboot.commandsGroup('Set policies:');
  addRebootPolicies(reboot, cli);
  reboot.commandsGroup('Inspect:');
  addStatus(reboot, cli);
  addPatched(reboot, cli);
  addHistory(reboot, cli);
  reboot.commandsGroup('Intervene:');
  addTargetOrders(reboot, cli);
  addNow(reboot, cli);
  addHostOrders(reboot, cli);
  reboot.commandsGroup('Run agents and servers:');
  addRebootAgent(reboot, cli);
  addRebootAgentRole(reboot, cli);
  addRebootServe(reboot, cli);
  addRebootFleetLock(reboot, cli);
  addRebootImport(reboot, cli);
}

/** Otherwise the last value would win, and the caller would take the others for done. */
function once(value: string, before: string | undefined): string {
  if (before === undefined || before === value) return value;
  throw new InvalidArgumentError('Give it once, and run the command for each value.');
}

function addStatus(reboot: Command, { context, run }: Cli): void {
  const status = reboot
    .command('status [host]')
    .summary('print the hosts of each group, and what blocks them')
    .description(
      'Prints the slots and the windows of each group, what blocks the group, and its hosts: those that hold ' +
        'a slot, wait, are down, or need no reboot. Names the command that helps a blocked group or host. With ' +
        'HOST, prints why this host does not reboot.',
    )
    .option('--group <name>', 'print only this group, with all its hosts')
    .option('--label <label>', 'print only hosts with this label; can be repeated', repeated)
    .option('--watch', 'redraw the terminal on changes, or print each change, until Ctrl-C')
    .action(async (host: string | undefined, options: StatusOptions) =>
      run((await import('../status.ts')).rebootStatus(context(), host, options)),
    );
  withExamples(
    status,
    `
lockstep reboot status
lockstep reboot status --group web --output table
# until Ctrl-C
lockstep reboot status --watch`,
  );
}

function addPatched(reboot: Command, { context, run }: Cli): void {
  const patched = reboot
    .command('patched')
    .summary('tell whether all hosts have rebooted for their updates')
    .description(
      'Prints the hosts that wait for a reboot and since when, the hosts that cannot tell whether they need ' +
        'one, and the groups that stand still. Exits with 0 if there are none, and otherwise with 5.',
    )
    .option('--group <name>', 'look only at this group, and print all its hosts', once)
    .action(async (options: StatusOptions) =>
      run((await import('../status.ts')).rebootPatched(context(), options)),
    );
  withExamples(
    patched,
    `
lockstep reboot patched || echo 'not yet'`,
  );
}

function addHistory(reboot: Command, { context, run }: Cli): void {
  const history = reboot
    .command('history')
    .summary('print grants, results and orders')
    .description(
      'Prints grants, steps of reboots, orders and policy changes. The newest entries are last.',
    )
    .option('--host <host>', 'print only this host, given by id or name')
    .option('--group <name>', 'print only this group')
    .option('--limit <count>', 'maximum number of entries', '100')
    .option('--follow', 'also print new entries until Ctrl-C')
    .action(async (options: HistoryOptions) =>
      run((await import('../history.ts')).history(context(), options)),
    );
  withExamples(
    history,
    `
lockstep reboot history --group web --limit 20
lockstep reboot history --follow --output json`,
  );
}

function addTargetOrders(reboot: Command, { context, run }: Cli): void {
  const withTarget = (command: Command): Command =>
    command
      .option('--host <host>', 'a host, given by id or name', once)
      .option('--label <label>', 'all present hosts with this label; can be repeated', repeated)
      .option('--group <name>', 'a group', once)
      .option('--os-version <version>', 'reboots into this version, in all groups', once)
      .option('--all', 'the whole fleet')
      .option('--reason <text>', 'reason, shown by "status" and "history"');
  const pause = withTarget(
    reboot
      .command('pause')
      .summary('stop reboots of a host, a group, a version or the fleet')
      .description(
        'Stops grants of slots to a host, a group, all hosts that would reboot into an OS version, or the whole ' +
          'fleet, until "resume". Hosts that hold a slot and have not gone down yet release it. Reboots that ' +
          'have begun continue.',
      )
      .option('--for <duration>', 'end the pause after this time: 8h, 14d'),
  ).action(async (options: PauseOptions) =>
    run((await import('../orders.ts')).pause(context(), options)),
  );
  withExamples(
    pause,
    `
lockstep reboot pause --group web --reason 'the sale is on' --for 14d
lockstep reboot pause --os-version 6.1.0-32-amd64 --reason 'breaks the RAID driver'
lockstep reboot pause --all`,
  );
  const resume = withTarget(
    reboot
      .command('resume')
      .summary('end a pause, a breaker or the quarantine of a host')
      .description(
        'Ends a pause. For a group or the fleet, also closes breakers and resets their failure counts. For an ' +
          'OS version, earlier failures no longer block it. For a host, also ends a quarantine after repeated ' +
          'reboots, and cancels an order to reboot "now".',
      ),
  ).action(async (options: TargetOptions) =>
    run((await import('../orders.ts')).resume(context(), options)),
  );
  withExamples(
    resume,
    `
lockstep reboot resume --group web
lockstep reboot resume --all --reason 'the image is fixed'`,
  );
}

function addNow(reboot: Command, { context, run }: Cli): void {
  const now = reboot
    .command('now [host]')
    .summary('reboot a host before all others, or each host of a group once')
    .description(
      'Reboots a host before all others of its group, even if no reboot is needed. Limits, windows, pauses ' +
        'and checks still apply. Only a host whose checks are red when you give the order goes although other ' +
        'hosts are down, too: make sure that it serves nothing.',
    )
    .option(
      '--group <name>',
      'instead of a host: reboot each host of this group once, as for an update',
      once,
    )
    .option('--reason <text>', 'reason, for the history')
    .option(
      '--ignore-windows',
      'also reboot outside of the windows and during blackouts; requires --reason',
    )
    .option(
      '--for <duration>',
      'end the order after this time if the host got no slot (1h with --ignore-windows, otherwise never)',
    )
    .action(async (host: string | undefined, options: NowOptions) =>
      run((await import('../orders.ts')).now(context(), host, options)),
    );
  withExamples(
    now,
    `${hostForATry}
lockstep reboot now web-1 --reason 'a new kernel'
lockstep reboot now web-1 --reason 'CVE-2027-1234' --ignore-windows`,
  );
}

function addHostOrders(reboot: Command, cli: Cli): void {
  const { context, run } = cli;
  const release = reboot
    .command('release <host>')
    .summary('release the slot of a host that cannot release it')
    .description(
      'Releases the slot of a host, so that other hosts can reboot. Use it only if the host cannot release ' +
        'the slot itself. If the host comes back, it cannot use the old slot.',
    )
    .addOption(new Option('--reason <text>', 'reason, for the history (required)'))
    .action(async (host: string, options: ReasonOption) =>
      run((await import('../orders.ts')).release(context(), host, options)),
    );
  withExamples(
    release,
    `${hostForATry}
lockstep reboot release web-1 --reason 'its board is broken'`,
  );
  addConfirm(reboot, cli);
  const decommission = reboot
    .command('decommission <host>')
    .summary('remove a host permanently, and release its slot')
    .description(
      'Removes the record and the slot of a host. Its failures still count for breakers. If its agent is ' +
        'running, it exits; when started again, it registers as a new host. A pause of the host lasts until ' +
        '"lockstep reboot resume --host".',
    )
    .option('--reason <text>', 'reason, for the history')
    .action(async (host: string, options: ReasonOption) =>
      run((await import('../orders.ts')).decommission(context(), host, options)),
    );
  withExamples(
    decommission,
    `${hostForATry}
lockstep reboot decommission web-1 --reason 'scaled down'`,
  );
}

function addConfirm(reboot: Command, { context, run }: Cli): void {
  const confirm = reboot
    .command('confirm <host>')
    .summary('accept a refused machine as the host')
    .description(
      'Accepts the machine whose agent was refused: the host itself, with another mainboard or without its ' +
        'state directory, or its replacement. "status" describes the machine. The host keeps its slot, its ' +
        'place in the queue and its pause. The earlier machine then counts as the clone.',
    )
    .option('--reason <text>', 'reason, for the history')
    .option('--boot-id <id>', 'boot id of the machine, if several were refused')
    .action(async (host: string, options: ConfirmOptions) =>
      run((await import('../orders.ts')).confirm(context(), host, options)),
    );
  withExamples(
    confirm,
    `
# what "status" says about web-1: another machine asks to be this host
lockstep reboot confirm web-1 --reason 'it has a new mainboard'`,
  );
}

/** Makes the examples work without a fleet. */
const hostForATry = `
# add a host for this example
echo '{"total_slots":1,"holders":["web-1"]}' > web-1.json
lockstep reboot import airlock web-1.json --group web --apply`;
