import type { PlantedBug } from './planted-bug.ts';

const locks = 'recipes/locks/src';

/** Bugs of locks and of the turns of their queues. */
const importOfRuns = {
  file: `${locks}/waiting/deadlock.ts`,
  find: 'keysOf, type Run }',
  replace: 'keysOf, type Run, runsOfCaller }',
};

export const lockBugs: readonly PlantedBug[] = [
  {
    name: 'lock-not-renewed-while-blocked',
    edits: [
      {
        file: 'client/src/session/lease-renewer.ts',
        find: 'if (holds.length > 0) this.#renewals',
        replace: "if (holds.length > 0 && this.#state === 'lost') this.#renewals",
      },
    ],
    effect: 'A holder that blocks its event loop overlaps with the next one.',
    world: 'locks',
    breaks: ['is still working'],
    seeds: 40,
  },
  {
    name: 'lock-not-renewed-after-an-outage',
    edits: [
      {
        file: `${locks}/lock.ts`,
        find: 'this.#renewal?.noteLoss({ hasTask: hasTask(), withdraw: () => withdraw(entries) });',
        replace: 'this.#renewal?.end();',
      },
    ],
    effect: 'A task that works through a restart of the store overlaps with the next one.',
    world: 'locks',
    breaks: ['is still working'],
    seeds: 100,
  },
  {
    name: 'lock-deadlock-without-a-circle',
    edits: [
      {
        file: `${locks}/waiting/deadlock.ts`,
        find: 'const mutexes = keysOf(awaiting).filter(isMutexKey);',
        replace: 'const mutexes = keysOf(runsOfCaller()).filter(isMutexKey);',
      },
      importOfRuns,
    ],
    effect: 'Work that a holder does not await gets a DeadlockError.',
    world: 'locks',
    seeds: 40,
  },
  {
    name: 'lock-reentry-of-other-work',
    edits: [
      {
        file: `${locks}/waiting/deadlock.ts`,
        find: 'awaiting.some((run) => run.isUnder(spec))',
        replace: 'runsOfCaller().some((run) => run.isUnder(spec))',
      },
      importOfRuns,
    ],
    effect: 'Work that a holder does not await gets a ReentryError.',
    world: 'locks',
    breaks: ['but it does not hold this lock'],
    seeds: 40,
  },
  {
    name: 'lock-deadlock-not-ended',
    edits: [
      {
        file: `${locks}/waiting/deadlock.ts`,
        find: 'if (found !== undefined && !this.#over.aborted) deadline.end(found);',
        replace: '',
      },
    ],
    effect: 'Tasks that wait for each other wait for ever.',
    world: 'locks',
    seeds: 40,
  },
  {
    name: 'lock-wait-ended-by-close',
    edits: [
      {
        file: `${locks}/waiting/wait-deadline.ts`,
        find: 'if (!outlastsClosing) this.#endOn(client.closing);',
        replace: 'this.#endOn(client.closing);',
      },
    ],
    effect: 'Running work gets a ClosedError for its next lock when the client is being closed.',
    world: 'locks',
    seeds: 40,
  },
  {
    name: 'lock-lost-by-close',
    edits: [
      {
        file: `${locks}/running/run-task.ts`,
        find: 'keepOpen(client, () => run.awaitsCaller(), session, name);',
        replace: '() => {};',
      },
      {
        file: 'recipes/locks/src/holding/held-locks.ts',
        find: 'known.finish = holdInClose(client, { session, hasTask, isCaller, name });',
        replace: '',
      },
    ],
    effect: 'Closing the client takes the locks from running tasks.',
    world: 'locks',
    breaks: ['gave away'],
    seeds: 40,
  },
  {
    name: 'lock-permit-ignores-its-weight',
    edits: [
      {
        file: `${locks}/permits/permit-queue.ts`,
        find: 'if (this.#fittingWeight + permit.weight > this.#limit) break;',
        replace: 'if (this.#fittingWeight >= this.#limit) break;',
      },
    ],
    effect: 'A heavy permit is granted as soon as there is any room.',
    world: 'locks',
    seeds: 40,
  },
  {
    name: 'lock-permit-ignores-older-waiters',
    edits: [
      {
        file: `${locks}/permits/permit-queue.ts`,
        find: 'if (this.#fittingWeight + permit.weight > this.#limit) break;',
        replace: 'if (this.#fittingWeight + permit.weight > this.#limit) continue;',
      },
    ],
    effect: 'A light permit takes room that an older waiter also counts on.',
    world: 'locks',
    seeds: 40,
  },
  {
    name: 'lock-turn-after-any-deletion',
    edits: [
      {
        file: 'server/src/service/lock-waiters.ts',
        find: 'const hasTurn = !isGone && wait.isOnly && !more;',
        replace: 'const hasTurn = !isGone;',
      },
    ],
    effect: 'A waiter gets the lock when the waiter ahead gives up.',
    world: 'locks',
    seeds: 40,
  },
  {
    name: 'lock-turn-forgotten-with-the-connection',
    edits: [
      {
        file: 'client/src/recipe-support/lock-queue-calls.ts',
        find: 'if (notice === undefined) this.#invalidateAll();',
        replace: 'if (notice === undefined) return;',
      },
    ],
    effect: 'A waiter whose member has failed never learns of its turn.',
    world: 'locks',
    seeds: 40,
  },
  {
    name: 'lock-waiter-polls',
    edits: [
      {
        file: `${locks}/queue/queue-predecessor.ts`,
        find: '      return view;\n    } catch',
        replace:
          '      if (view === atTheHead) return view;\n      return { ...view, untilChange: (stop) => pause(client.clock, 50, stop).then(() => false) };\n    } catch',
      },
    ],
    effect: 'A waiter keeps asking for its turn instead of waiting to be told.',
    world: 'locks',
    breaks: [' calls for '],
    seeds: 40,
  },
  {
    name: 'lock-overload-unnoticed',
    edits: [
      {
        file: `${locks}/overload/policy.ts`,
        find: 'if (this.#failures < failuresMin || !this.#remembers(this.#failedAt, now)) return false;',
        replace: 'return false;',
      },
    ],
    effect:
      'An overloaded lock goes to waiters that are about to give up, so almost none is served.',
    world: 'overload',
    breaks: ['collapsed'],
    seeds: 10,
  },
  {
    name: 'lock-permits-granted-one-by-one',
    edits: [
      {
        file: `${locks}/permits/permit-wait.ts`,
        find: 'watch.untilFits({ entry, weight, signal, onBlocked });',
        replace:
          'watch.untilFits({ entry, weight, signal, onBlocked }).then((limit) => (globalThis.admitted = Promise.resolve(globalThis.admitted).then(() => entry.session.client.get(entry.key)).then(() => limit)));',
      },
    ],
    effect:
      'Each grant waits for a round trip after the previous one, so permits stay idle under a backlog.',
    world: 'overload',
    breaks: ['permits are busy'],
    seeds: 10,
  },
];
