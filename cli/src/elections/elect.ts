import { checkedOperands } from '../locks/acquire-options.ts';
import { lockTimes } from '../locks/lock-times.ts';
import { operandsOf, ourIdentity, UsageError, verb, waitTime } from '../shell/index.ts';

export const elect = verb({
  usage: 'elect <name> [value] [command...]',
  shownUsage: '[options] <name> <value> [-- command...]',
  summary: 'run a command while elected as leader, or print the leader',
  place: 'first',
  description:
    'Campaigns in an election, and runs a command when elected. Other clients can read ' +
    'VALUE, for example an address. Without a command, prints the key of the term and leads ' +
    'until Ctrl-C. With --listen, only prints each leader.',
  options: {
    '--listen': 'print each leader and its value until Ctrl-C',
    '--ttl <seconds>': {
      help: 'time after which another candidate can lead if this host has failed',
      default: '10',
    },
    '--wait <duration>': 'maximum time to wait, also for a member that answers (no limit)',
    '--priority <number>': 'the waiting candidate with the highest priority is elected next (0)',
    '--grace <duration>':
      'time from SIGTERM to SIGKILL when leadership is lost (a quarter of the TTL, at most 5s)',
    '--identity <text>': 'name shown by "inspect election" (user@host pid)',
  },
  help: `
The command has in its environment:
  LOCKSTEP_ELECTION      name of the election
  LOCKSTEP_ELECTION_KEY  key of this term
  LOCKSTEP_TOKEN         fencing token: larger than the token of every earlier leader
"lockstep lock --help" describes streams, signals, exit codes, and what happens when leadership is
lost or lockstep is killed. When the command exits, lockstep resigns and exits too.

With --listen, the key and the value of each leader are printed on two lines, and again when the
value changes. If there is no leader, a message is printed on standard error; with --output json,
"leader" is null.`,
  examples: `
# one leader across all hosts; when its command exits, the next candidate leads
lockstep elect billing 10.0.0.1:8080 -- sleep 1
lockstep elect billing 10.0.0.1:8080 --priority 5 --wait 30s -- sleep 1
# the fencing token grows with each leader
lockstep elect billing host-1 -- sh -c 'echo "$LOCKSTEP_ELECTION: token $LOCKSTEP_TOKEN"'
# lead until Ctrl-C
lockstep elect billing 10.0.0.1:8080
lockstep elect billing --listen --output json`,
  async parse(options, command, context) {
    return { options, ...(await checkedOperands(context, operandsOf(command), 2)) };
  },
  async run(context, { options, operands: [name = '', value], command }) {
    const { campaign, listen } = await import('./campaign.ts');
    if (options.listen === true) {
      if (value === undefined && command === undefined) return listen(context, name);
      throw new UsageError('--listen takes no value and no command');
    }
    if (value === undefined) {
      throw new UsageError(
        'missing value of the candidate; to only print the leader, use --listen',
      );
    }
    const { wait, identity = ourIdentity() } = options;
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
