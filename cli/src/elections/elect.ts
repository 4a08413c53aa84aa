import { defaultIdentity, defineCommand, UsageError, waitTime } from '../framework/index.ts';
import { checkedOperands, waitHelp } from '../locks/acquire-options.ts';
import { lockTimes } from '../locks/ttl-and-grace.ts';

export const elect = defineCommand({
  usage: 'elect <name> [value] [command...]',
  shownUsage: '[options] <name> <value> [-- command...]',
  summary: 'run a command as the elected leader, or watch who leads',
  place: 'first',
  description:
    'Campaigns in a leader election and runs a command once elected. VALUE is published to other ' +
    'clients, for example to advertise an address. Without a command, prints the leader key and ' +
    'remains leader until Ctrl-C. With --listen, only observes the election and prints each ' +
    'leader.',
  options: {
    '--listen': 'print each leader and its value until Ctrl-C',
    '--ttl <seconds>': {
      help: 'how long until another candidate can take over if this host fails',
      default: '10',
    },
    '--wait <duration>': waitHelp,
    '--priority <number>':
      'the waiting candidate with the highest priority is elected next (default: 0)',
    '--grace <duration>':
      'time between SIGTERM and SIGKILL if leadership is lost (default: a quarter of the TTL, at most 5s)',
    '--identity <text>': 'name shown by "inspect election" (default: user@host pid)',
  },
  help: `
The command runs with these environment variables:
  LOCKSTEP_ELECTION      name of the election
  LOCKSTEP_ELECTION_KEY  leader key for this term
  LOCKSTEP_TOKEN         fencing token, greater than that of any previous leader
See "lockstep lock --help" for standard streams, signals, exit codes, and what happens if leadership
is lost or lockstep is killed. When the command exits, lockstep resigns and exits too.

With --listen, each leader's key and value are printed on two lines, and printed again whenever the
value changes. If there is no leader, a message goes to standard error (with --output json, "leader"
is null).`,
  examples: `
# one leader across all hosts; when its command exits, the next candidate takes over
lockstep elect billing 10.0.0.1:8080 -- sleep 1
lockstep elect billing 10.0.0.1:8080 --priority 5 --wait 30s -- sleep 1
# the fencing token increases with each new leader
lockstep elect billing host-1 -- sh -c 'echo "$LOCKSTEP_ELECTION: token $LOCKSTEP_TOKEN"'
# remain leader until Ctrl-C
lockstep elect billing 10.0.0.1:8080
lockstep elect billing --listen --output json`,
  async parse(options, command, context) {
    return { options, ...(await checkedOperands(context, command, 2)) };
  },
  async run(context, { options, operands: [name = '', value], command }) {
    const { campaign, printLeaders } = await import('./campaign.ts');
    if (options.listen === true) {
      if (value === undefined && command === undefined) return printLeaders(context, name);
      throw new UsageError('--listen does not take a value or a command');
    }
    if (value === undefined) {
      throw new UsageError(
        'missing candidate value; to watch the election without campaigning, use --listen',
      );
    }
    const { wait, identity = defaultIdentity() } = options;
    const limit = waitTime(wait);
    const priority = priorityOf(options.priority);
    const times = lockTimes(options, command !== undefined);
    return campaign(context, { name, value, times, waitTime: limit, identity, priority }, command);
  },
});

function priorityOf(given = '0'): number {
  const priority = Number(given);
  if (/^-?\d+$/.test(given) && Number.isSafeInteger(priority)) return priority;
  throw new UsageError(`--priority is "${given}"; it must be a whole number`);
}
