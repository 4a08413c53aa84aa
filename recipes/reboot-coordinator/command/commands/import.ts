import type { OtherCoordinator } from '@lockstep/reboot-coordinator/policy';
import { Argument, type Command } from 'commander';
import { repeated } from '../../../../cli/src/shell/arguments.ts';
import { type Cli, withExamples } from '../../../../cli/src/shell/commands.ts';
import type { ImportOptions } from '../import.ts';

export function addRebootImport(reboot: Command, { context, run }: Cli): void {
  const command = reboot
    .command('import')
    .addArgument(new Argument('<from>', 'other coordinator').choices(['locksmith', 'airlock']))
    .argument('<file>', 'JSON exported from etcd')
    .summary('import the groups and slots of locksmith or airlock')
    .description(
      'Prints the groups and slot holders that another coordinator has stored in etcd. With --apply, ' +
        'declares the groups, and lets holders keep their slots until they report steady state. Existing ' +
        'groups and hosts are not changed.',
    )
    .option('--apply', 'import the groups and holders')
    .option('--group <name>', 'group name for a file with a single semaphore')
    .option('--group-map <map>', 'THERE=HERE: renames a group; can be repeated', repeated)
    .addHelpText('after', importHelp)
    .action(async (from: OtherCoordinator, file: string, options: ImportOptions) =>
      run((await import('../import.ts')).importSlots(context(), from, file, options)),
    );
  withExamples(
    command,
    `
echo '{"semaphore":1,"max":2,"holders":["1c09ca98649c4c7abc779cd04c96812e"]}' > web.json
lockstep reboot import locksmith web.json --group web
lockstep reboot import locksmith web.json --group web --apply`,
  );
}

const importHelp = `
FILE is the JSON of one semaphore, or an export of several: an object of keys and values, nodes of
etcd v2, or the output of "etcdctl get --prefix ... -w json". To name the unnamed group, use =NAME.
locksmith identifies hosts by machine id, which is converted to the id that FleetLock clients and
agents use. A group with a limit of 0 or less is imported as paused.`;
