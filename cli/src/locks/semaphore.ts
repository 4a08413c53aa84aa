import type { SemaphoreState } from '@lockstep/locks';
import { group, operandsOf, printable, verb, wholeNumber, withClient } from '../shell/index.ts';
import { acquireOptions, acquireRequest, checkedOperands } from './acquire-options.ts';
import { holderName } from './holder-name.ts';

export const semaphore = group({
  name: 'semaphore',
  summary: 'run a limited number of commands at the same time',
  description:
    'A semaphore grants permits up to a limit, which is stored in the cluster and can be ' +
    'changed while permits are held. "lockstep inspect semaphore NAME" shows the holders.',
  verbs: [
    verb({
      usage: 'acquire <name> [command...]',
      shownUsage: '[options] <name> [-- command...]',
      summary: 'run a command with a permit, or hold a permit until Ctrl-C',
      description:
        'Acquires a permit and runs a command with it. The queue is the same for all hosts: ' +
        'first come, first served. Without a command, prints the key of the permit and holds it ' +
        'until Ctrl-C.',
      options: {
        '--limit <number>':
          'total weight of all permits; the first caller stores it, others must give the same',
        '--weight <number>': 'weight of this permit (1)',
        ...acquireOptions('the permit', 'semaphore'),
      },
      help: `
The limit is stored in the cluster. Without --limit, the stored limit applies. If --limit is
neither the declared nor the current limit, it is refused. Permits are granted in the order of the
queue: a light permit does not overtake a heavy one. A permit with a weight above the limit is
refused immediately.

The command has in its environment:
  LOCKSTEP_SEMAPHORE      name of the semaphore
  LOCKSTEP_SEMAPHORE_KEY  key of this permit
  LOCKSTEP_TOKEN          larger than the token of every earlier request; not usable for fencing,
                          because several holders are active at the same time
"lockstep lock --help" describes streams, signals, exit codes, and what happens when the permit is
lost or lockstep is killed. In "lockstep txn", this condition is true while the permit is held:
  create("<LOCKSTEP_SEMAPHORE_KEY>") = "<LOCKSTEP_TOKEN>"`,
      examples: `
# three at a time, across all hosts
lockstep semaphore acquire gpu --limit 3 -- sleep 1
# with the stored limit: wait for a permit of weight 2, or fail immediately
lockstep semaphore acquire gpu --weight 2 --wait 30s -- sleep 1
lockstep semaphore acquire gpu --try -- sleep 1
# hold a permit until Ctrl-C
lockstep semaphore acquire gpu`,
      async parse(options, command, context) {
        const words = operandsOf(command);
        const weight = wholeNumber(options.weight ?? '1', '--weight', 1);
        const limit =
          options.limit === undefined ? undefined : wholeNumber(options.limit, '--limit');
        return { options, weight, limit, words: await checkedOperands(context, words) };
      },
      async run(context, { options, weight, limit, words }) {
        const request = acquireRequest(words, options);
        const { name, identity } = request;
        const { inspectSemaphore, Semaphore } = await import('@lockstep/locks');
        const { acquireAndHold } = await import('./acquire.ts');
        return acquireAndHold(context, request, {
          kind: 'SEMAPHORE',
          title: `a permit of ${weight === 1 ? '' : `weight ${weight} of `}"${name}"`,
          deadlock:
            'would hold one permit while it waits for another; acquire both at once with --weight',
          lockable: (session) => new Semaphore(session, name, { limit, weight, identity }),
          async describeHolders(client) {
            const state = await inspectSemaphore(client, name);
            // Without --try, the waiters may include this process.
            const others = request.tries ? state.waiting.length : 0;
            return describeHolders(state, others);
          },
          describePosition: (position) => `position ${position} in the queue`,
        });
      },
    }),
    verb({
      usage: 'resize <name> <limit>',
      summary: 'change the limit while permits are held',
      description:
        'Sets the limit, and creates the semaphore if it does not exist. If the new limit is ' +
        'higher, waiters are admitted immediately. If it is lower, no permits are revoked. 0 ' +
        'pauses the semaphore.',
      help: `
Afterwards, "semaphore acquire" accepts both the old and the new limit as --limit.`,
      examples: `
# pause and resume
lockstep semaphore resize gpu 0
lockstep semaphore resize gpu 5`,
      async run(context, { name, limit: given }) {
        const { checkedName } = await import('@lockstep/locks/internal/name');
        const { resizeSemaphore } = await import('@lockstep/locks');
        checkedName(name);
        const limit = wholeNumber(given, 'the limit');
        await withClient(context, (client) => resizeSemaphore(client, name, limit));
        return { json: { name, limit }, text: `${printable(Buffer.from(name))}: limit ${limit}\n` };
      },
    }),
  ],
});

const namedMax = 3;

function describeHolders({ limit, inUse, holders }: SemaphoreState, waiting: number): string {
  const names = holders.slice(0, namedMax).map(holderName);
  if (holders.length > namedMax) names.push(`${holders.length - namedMax} more`);
  return [
    limit === 0 ? 'the limit is 0: the semaphore is paused' : `${inUse} of ${limit} in use`,
    ...(names.length === 0 ? [] : [`held by ${names.join(', ')}`]),
    ...(waiting === 0 ? [] : [`${waiting} waiting`]),
  ].join('; ');
}
