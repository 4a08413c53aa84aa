import type { PlantedBug } from './planted-bug.ts';

const locks = 'recipes/locks/src';

/** A wrong announcement is harmless as long as the member checks the older entries. */
const ignoreOlderEntries = {
  file: 'server/src/service/lock-waiters.ts',
  find: 'this.#service.handoffs?.isAnnounced(older)',
  replace: 'true',
};

/** Bugs of handing a lock over before its release has committed. */
export const handoffBugs: readonly PlantedBug[] = [
  {
    name: 'handoff-with-a-write-in-flight',
    edits: [
      {
        file: 'client/src/recipe-support/lock-queue-calls.ts',
        find: 'unansweredWrites === 0 && ',
        replace: '',
      },
    ],
    effect: 'An unanswered guarded write commits after the next holder has started.',
    world: 'locks',
    seeds: 60,
  },
  {
    name: 'handoff-after-an-ambiguous-write',
    edits: [
      {
        file: 'client/src/recipe-support/lock-queue-calls.ts',
        find: ' && failedWrites === marker',
        replace: '',
      },
    ],
    effect: 'A guarded write that was aborted commits after the next holder has started.',
    world: 'locks',
    seeds: 60,
  },
  {
    name: 'handoff-with-exposed-conditions',
    edits: [
      { file: `${locks}/holding/early-handoff.ts`, find: '!this.#isExposed && ', replace: '' },
    ],
    effect: 'Another client writes with the conditions of a lock that has changed hands.',
    world: 'locks',
    seeds: 60,
  },
  {
    name: 'handoff-by-a-waiter',
    edits: [
      {
        file: `${locks}/queue/queue-entry.ts`,
        find: 'removeUntilGone(session, () => leave(entries))',
        replace: 'removeUntilGone(session, () => leave(entries, true))',
      },
      ignoreOlderEntries,
    ],
    effect: 'A waiter that gives up passes on a lock that it does not hold.',
    world: 'locks',
    seeds: 60,
  },
  {
    name: 'handoff-without-a-read-index',
    edits: [
      {
        file: 'server/src/service/lock-waiters.ts',
        find: 'relationTo }, caller, true)',
        replace: 'relationTo }, caller, false)',
      },
    ],
    effect:
      'A lagging member hands the lock to a waiter that was removed, or serves it stale data.',
    world: 'locks',
    seeds: 60,
  },
  {
    name: 'handoff-holder-not-listed',
    edits: [{ file: `${locks}/mutex.ts`, find: 'entries.slice(first)', replace: 'entries' }],
    effect: "A holder's own inspect() lists the previous holder.",
    world: 'locks',
    seeds: 60,
  },
  {
    name: 'handoff-by-a-reader',
    edits: [
      {
        file: `${locks}/queue/queue-rules.ts`,
        find: '    kind: rule.kind,',
        replace: '    kind: rule.kind, handsOffEarly: true,',
      },
      ignoreOlderEntries,
    ],
    effect: 'A writer starts when the reader directly ahead is done, although others still read.',
    world: 'locks',
    seeds: 60,
  },
];
