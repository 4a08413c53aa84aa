import { durationMs, operandsOf, typedLine, UsageError, verb, warn } from '../shell/index.ts';
import {
  type AcquireRequest,
  acquireOptions,
  acquireRequest,
  checkedOperands,
  ttlDefault,
} from './acquire-options.ts';
import type { StartLimit } from './first-start.ts';
import { holderName } from './holder-name.ts';
import { inspect } from './inspect.ts';
import { semaphore } from './semaphore.ts';
import { unlock } from './unlock.ts';

const lock = verb({
  usage: 'lock <name> [command...]',
  shownUsage: '[options] <name> [-- command...]',
  summary: 'run a command under a lock, or hold a lock until Ctrl-C',
  place: 'first',
  description:
    'Acquires a lock and runs a command under it. The queue is the same for all hosts: first ' +
    'come, first served. Without a command, prints the key of the lock and holds it until ' +
    'Ctrl-C.',
  options: {
    ...acquireOptions('the lock', 'lock'),
    '--ttl <seconds>':
      'time after which the lock is released if its host has failed (10; with --once-within that duration, but 30 to 300)',
    '--once-within <duration>':
      'do not run the command if a host has started it within this time, and exit with 0',
  },
  help: `
The command inherits the standard streams of lockstep, and has in its environment:
  LOCKSTEP_LOCK      name of the lock
  LOCKSTEP_LOCK_KEY  key that this holder created for the lock
  LOCKSTEP_TOKEN     fencing token: larger than the token of every earlier holder
"lockstep" in the command uses the same endpoints, TLS files and user name.
Signals are forwarded to the command and its child processes. The lock is released when the command
exits. Exit codes: the code of the command, 121 not acquired in time, 122 lost, 125 error,
126 command not executable, 127 command not found; see "lockstep help exit-codes".

With --once-within, the store records each start in the key <name>.once/start for that time, also if
the command fails. Choose a time longer than the difference between the clocks of the hosts, and
shorter than half of the interval of the cron job. "lockstep jobs" shows the results. A host that
skips the command says so only on a terminal. If no member answers at first, lockstep waits for one
for that time, or for a shorter --wait.

The lock is lost when no member answers for most of the TTL, or when its key is deleted. The command
and its child processes then get SIGTERM, and SIGKILL after --grace. Another client can acquire the
lock only after that, unless the key was deleted by hand. The grace period is part of the TTL, and
half of the TTL is reserved for renewals, so a longer --grace requires a longer --ttl.

If lockstep itself is killed, the command and its child processes get SIGKILL, and the lock is free
as soon as they are gone. If lockstep is suspended (SIGSTOP), the command continues, and another
client can acquire the lock after the TTL. Systems that the command writes to should therefore
reject tokens smaller than the largest one that they have seen. In "lockstep txn", use this
condition:
  create("<LOCKSTEP_LOCK_KEY>") = "<LOCKSTEP_TOKEN>"`,
  examples: `
# one at a time, across all hosts
lockstep lock nightly -- sleep 1
# fail immediately, or after 30 seconds, if the lock is held
lockstep lock nightly --try -- sleep 1
lockstep lock nightly --wait 30s -- sleep 1
# in the crontab of each host, with the same LOCKSTEP_ENDPOINTS: run once, on one of them
lockstep lock nightly --once-within 10m -- sleep 1
# the fencing token grows with each holder
lockstep lock nightly -- sh -c 'echo "$LOCKSTEP_LOCK: token $LOCKSTEP_TOKEN"'
# hold the lock until Ctrl-C
lockstep lock nightly`,
  async parse(options, command, context) {
    const words = await checkedOperands(context, operandsOf(command));
    const [name = ''] = words.operands;
    if (words.command === undefined && typedLine(command).includes('--') && !name.startsWith('-'))
      warn(context.io, `holding a lock named "${name}"; to run that, put a name before "--"`);
    return { options, words };
  },
  async run(context, { options, words }) {
    const limit = startLimit(options.onceWithin, words);
    const request = acquireRequest(words, { ...options, ttl: options.ttl ?? `${ttlFor(limit)}` });
    const { name, identity } = request;
    const { Mutex } = await import('@lockstep/locks');
    const { holderOfMutex } = await import('@lockstep/locks/internal');
    const { acquireAndHold } = await import('./acquire.ts');
    return acquireAndHold(context, request, {
      kind: 'LOCK',
      title: `the lock "${name}"`,
      deadlock: 'would wait for itself',
      startLimit: limit,
      lockable: (session) => new Mutex(session, name, { identity }),
      async describeHolders(client) {
        const holder = await holderOfMutex(client, name);
        return holder ? `${holderName(holder)} holds it` : 'it has just been released';
      },
      describePosition: (position) => `${position} ahead in the queue`,
    });
  },
});

export const lockVerbs = [lock, unlock, semaphore, inspect];

/** A job under cron must outlast a restart of the store, and no process waits for its lock soon. */
function ttlFor(limit: StartLimit | undefined): number {
  return limit === undefined ? ttlDefault : Math.min(Math.max(limit.ttl, 30), 300);
}

/** Parses `--once-within`. @throws UsageError if it is invalid or there is no command. */
function startLimit(
  onceWithin: string | undefined,
  { command }: Pick<AcquireRequest, 'command'>,
): StartLimit | undefined {
  if (onceWithin === undefined) return undefined;
  const ttl = Math.ceil(durationMs(onceWithin, '--once-within') / 1_000);
  if (command === undefined) throw new UsageError('--once-within requires a command after "--"');
  return { onceWithin, ttl };
}
