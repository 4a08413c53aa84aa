import type { SemaphoreState } from '@lockstep/locks';
import { defineCommand, group, printable, wholeNumber, withClient } from '../framework/index.ts';
import { acquireOptions, acquireRequest, checkedOperands } from './acquire-options.ts';
import { holderName } from './holder-name.ts';

export const semaphore = group({
  name: 'semaphore',
  summary: 'limit how many commands run concurrently',
  description:
    'A semaphore grants permits up to a limit. The limit is stored in the cluster and can be ' +
    'changed while permits are held. "lockstep inspect semaphore NAME" shows the holders.',
  commands: [
    defineCommand({
      usage: 'acquire <name> [command...]',
      shownUsage: '[options] <name> [-- command...]',
      summary: 'run a command with a permit, or hold a permit until Ctrl-C',
      description:
        'Acquires a permit and runs a command while holding it. Waiters on all hosts share one ' +
        "first-come, first-served queue. Without a command, prints the permit's key and holds " +
        'the permit until Ctrl-C.',
      options: {
        '--limit <number>':
          'maximum total weight of all permits; the first caller sets it, and later callers must match it',
        '--weight <number>': 'weight of this permit (default: 1)',
        ...acquireOptions('the permit', 'semaphore'),
      },
      help: `
The limit is stored in the cluster and applies when --limit is omitted. A --limit that matches
neither the declared nor the current limit is rejected. Permits are granted strictly in queue order,
so a small request never overtakes a large one. A request whose weight exceeds the limit is rejected
immediately.

The command runs with these environment variables:
  LOCKSTEP_SEMAPHORE      name of the semaphore
  LOCKSTEP_SEMAPHORE_KEY  key for this permit
  LOCKSTEP_TOKEN          greater than the token of any earlier request, but not usable for fencing,
                          because several holders can be active at once
See "lockstep lock --help" for standard streams, signals, exit codes, and what happens if the permit
is lost or lockstep is killed. In "lockstep txn", this condition is true while the permit is held:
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
        const weight = wholeNumber(options.weight ?? '1', '--weight', 1);
        const limit =
          options.limit === undefined ? undefined : wholeNumber(options.limit, '--limit');
        return { options, weight, limit, words: await checkedOperands(context, command) };
      },
      async run(context, { options, weight, limit, words }) {
        const request = acquireRequest(words, options);
        const { name, identity } = request;
        const { inspectSemaphore, Semaphore } = await import('@lockstep/locks');
        const { acquireAndHold } = await import('./acquire.ts');
        return acquireAndHold(context, request, {
          kind: 'SEMAPHORE',
          title: `a permit ${weight === 1 ? '' : `of weight ${weight} `}for "${name}"`,
          deadlock:
            'would hold one permit while waiting for another; use --weight to acquire both together',
          lockable: (session) => new Semaphore(session, name, { limit, weight, identity }),
          async describeHolders(client) {
            const state = await inspectSemaphore(client, name);
            // Report the number of waiters only with --try, because it could otherwise include this
            // process.
            const others = request.tries ? state.waiting.length : 0;
            return describeHolders(state, others);
          },
          describePosition: (position) => `position ${position} in the queue`,
        });
      },
    }),
    defineCommand({
      usage: 'resize <name> <limit>',
      summary: 'change the limit while permits are held',
      description:
        'Sets the limit, creating the semaphore if it does not exist. Raising the limit admits ' +
        'waiters immediately, while lowering it never revokes permits. A limit of 0 pauses the ' +
        'semaphore.',
      help: `
After a resize, "semaphore acquire" accepts both the old and the new limit as --limit.`,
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

const holdersShown = 3;

function describeHolders({ limit, inUse, holders }: SemaphoreState, waiting: number): string {
  const names = holders.slice(0, holdersShown).map(holderName);
  if (holders.length > holdersShown) names.push(`${holders.length - holdersShown} more`);
  return [
    limit === 0 ? 'the semaphore is paused (limit 0)' : `${inUse} of ${limit} in use`,
    ...(names.length === 0 ? [] : [`held by ${names.join(', ')}`]),
    ...(waiting === 0 ? [] : [`${waiting} waiting`]),
  ].join('; ');
}
