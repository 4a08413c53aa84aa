import type { Command } from 'commander';
import { type Cli, withExamples } from '../../shell/commands.ts';
import type { CompactOptions } from '../compact.ts';
import type { HealthOptions } from '../health.ts';
import type { StatusOptions } from '../status.ts';
import { addMembershipCommands } from './members.ts';

export function addClusterCommands(cli: Cli): void {
  const { program, context, run } = cli;
  const endpoint = program
    .command('endpoint')
    .helpCommand(false)
    .summary('check the endpoints: status, health');
  endpoint.description('Checks each endpoint in --endpoints.');
  addStatus(endpoint, cli, 'endpoint status');
  addHealth(endpoint, cli, 'endpoint health');
  addStatus(program, cli, 'status');
  addHealth(program, cli, 'health');
  addMembershipCommands(cli);
  const move = program
    .command('move-leader <member>')
    .summary('transfer leadership to a member')
    .description(
      'Transfers leadership to a member, given by name or id (see "lockstep member list").',
    )
    .action(async (target: string) =>
      run((await import('../move-leader.ts')).moveLeader(context(), target)),
    );
  withExamples(
    move,
    '# member b of the cluster that "lockstep dev" starts\nlockstep move-leader b',
  );
  const compact = program
    .command('compact <revision>')
    .alias('compaction')
    .summary('discard the history below a revision')
    .description(
      'Discards the history below a revision, also the earlier values that "lockstep history" shows. By default, members ' +
        'compact the history after an hour, and keep these values.',
    )
    .option('--physical', 'wait until the member has removed the history from memory')
    .action(async (revision: string, options: CompactOptions) =>
      run((await import('../compact.ts')).compact(context(), revision, options)),
    );
  withExamples(
    compact,
    '# the revision must not be greater than the one that status prints\nlockstep status\nlockstep compact 2',
  );
  const alarm = program
    .command('alarm')
    .helpCommand(false)
    .summary('list and disarm alarms, which block writes');
  alarm.description(
    'Lists and disarms alarms. While the alarm nospace is raised, the cluster refuses writes that need space.',
  );
  const alarms = alarm
    .command('list')
    .summary('print the raised alarms')
    .description('Prints the raised alarms.')
    .action(async () => run((await import('../alarm.ts')).alarmList(context())));
  withExamples(alarms, 'lockstep alarm list');
  const disarm = alarm
    .command('disarm')
    .summary('clear all alarms')
    .description('Clears all alarms, and prints the alarms that it cleared.')
    .action(async () => run((await import('../alarm.ts')).alarmDisarm(context())));
  withExamples(disarm, 'lockstep alarm disarm');
}

function addStatus(at: Command, { context, run }: Cli, name: string): void {
  const status = at
    .command('status')
    .summary('print the status of each endpoint')
    .description(
      'Prints the status of the member at each endpoint: role, revision, number of keys ...',
    )
    .option('--cluster', 'check every member of the cluster')
    .action(async (options: StatusOptions) =>
      run((await import('../status.ts')).status(context(), options)),
    );
  withExamples(status, `lockstep ${name}\nlockstep ${name} --cluster --output table`);
}

function addHealth(at: Command, { context, run }: Cli, name: string): void {
  const health = at
    .command('health')
    .summary('check the health of each endpoint')
    .description(
      'Sends a linearizable read, which requires a quorum, to each endpoint. Exits with 0 if all succeed.',
    )
    .option('--cluster', 'check every member of the cluster')
    .option(
      '--alive',
      'only ask the service in this container whether it responds, without endpoint, certificate and user',
    )
    .action(async (options: HealthOptions) =>
      run((await import('../health.ts')).health(context(), options)),
    );
  withExamples(health, `lockstep ${name}\nlockstep ${name} --cluster`);
}
