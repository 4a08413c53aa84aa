import { defineCommand, durationMs, UsageError, warn } from '../framework/index.ts';
import {
  type AcquireRequest,
  acquireOptions,
  acquireRequest,
  checkedOperands,
  ttlDefault,
} from './acquire-options.ts';
import { holderName } from './holder-name.ts';
import { inspect } from './inspect.ts';
import type { StartLimit } from './once-within.ts';
import { semaphore } from './semaphore.ts';
import { unlock } from './unlock.ts';

const lock = defineCommand({
  usage: 'lock <name> [command...]',
  shownUsage: '[options] <name> [-- command...]',
  summary: 'run a command under a lock, or hold a lock until Ctrl-C',
  place: 'first',
  description:
    'Acquires a distributed lock and runs a command while holding it. Waiters on all hosts share ' +
    'one first-come, first-served queue. Without a command, prints the lock key and holds the ' +
    'lock until Ctrl-C.',
  options: {
    ...acquireOptions('the lock', 'lock'),
    '--ttl <seconds>':
      'how long until the lock is released if this host fails (default: 10, or the --once-within duration clamped to between 30 and 300)',
    '--once-within <duration>':
      'skip the command and exit with 0 if any host has started it within this period',
  },
  help: `
The command inherits lockstep's standard streams and runs with these environment variables:
  LOCKSTEP_LOCK      name of the lock
  LOCKSTEP_LOCK_KEY  key that this holder created for the lock
  LOCKSTEP_TOKEN     fencing token, greater than that of any previous holder
Any "lockstep" calls inside the command inherit the endpoints, TLS files and username. Signals are
forwarded to the command and its child processes, and the lock is released when the command exits.

The exit code is the command's own, or 121 (not acquired in time), 122 (lock lost), 125 (error), 126
(command not executable) or 127 (command not found). See "lockstep help exit-codes".

With --once-within, each start is recorded in the key <name>.once/start for that period, even if the
command fails. Choose a period longer than the clock skew between your hosts and shorter than half
the cron interval. "lockstep jobs" shows the results. A host that skips the command prints a message
only on a terminal. If the cluster is unreachable at startup, lockstep keeps trying for that period,
or for --wait if that is shorter.

The lock is lost if no member responds for most of the TTL, or if its key is deleted. The command
and its child processes then receive SIGTERM, followed by SIGKILL after --grace. No other client can
acquire the lock before then, unless the key was deleted manually. The grace period counts toward
the TTL, and half of the TTL is reserved for renewals, so a longer --grace requires a longer --ttl.

If lockstep itself is killed, the command and its child processes receive SIGKILL, and the lock is
released as soon as they are gone. If lockstep is suspended (SIGSTOP), the command keeps running,
and another client can acquire the lock once the TTL expires. Any system the command writes to
should therefore reject fencing tokens lower than the highest it has seen. In "lockstep txn", use
this condition:
  create("<LOCKSTEP_LOCK_KEY>") = "<LOCKSTEP_TOKEN>"`,
  examples: `
# one at a time, across all hosts
lockstep lock nightly -- sleep 1
# fail immediately, or after 30 seconds, if the lock is held
lockstep lock nightly --try -- sleep 1
lockstep lock nightly --wait 30s -- sleep 1
# in every host's crontab, with the same LOCKSTEP_ENDPOINTS: runs on only one of the hosts
lockstep lock nightly --once-within 10m -- sleep 1
# the fencing token increases with each new holder
lockstep lock nightly -- sh -c 'echo "$LOCKSTEP_LOCK: token $LOCKSTEP_TOKEN"'
# hold the lock until Ctrl-C
lockstep lock nightly`,
  async parse(options, command, context) {
    const words = await checkedOperands(context, command);
    const [name = ''] = words.operands;
    if (words.command === undefined && /^(list|ls)$/.test(name))
      warn(
        context.io,
        `acquiring a lock named "${name}"; to list locks, press Ctrl-C and run: lockstep inspect lock`,
      );
    return { options, words };
  },
  async run(context, { options, words }) {
    const limit = parseOnceWithin(options.onceWithin, words);
    const request = acquireRequest(words, { ...options, ttl: options.ttl ?? `${ttlFor(limit)}` });
    const { name, identity } = request;
    const { Mutex } = await import('@lockstep/locks');
    const { holderOfMutex } = await import('@lockstep/locks/internal');
    const { acquireAndHold } = await import('./acquire.ts');
    return acquireAndHold(context, request, {
      kind: 'LOCK',
      title: `the lock "${name}"`,
      deadlock: 'would deadlock',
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

export const lockCommands = [lock, unlock, semaphore, inspect];

/**
 * Returns the default TTL in seconds. It is longer with --once-within, because a cron job must
 * survive a store restart, and no other process needs its lock soon.
 */
function ttlFor(limit: StartLimit | undefined): number {
  return limit === undefined ? ttlDefault : Math.min(Math.max(limit.ttl, 30), 300);
}

/** Parses `--once-within`. @throws UsageError if it is invalid or there is no command. */
function parseOnceWithin(
  onceWithin: string | undefined,
  { command }: Pick<AcquireRequest, 'command'>,
): StartLimit | undefined {
  if (onceWithin === undefined) return undefined;
  const ttl = Math.ceil(durationMs(onceWithin, '--once-within') / 1_000);
  if (command === undefined) throw new UsageError('--once-within requires a command after "--"');
  return { onceWithin, ttl };
}
