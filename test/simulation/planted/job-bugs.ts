import type { PlantedBug } from './planted-bug.ts';

const election = 'recipes/election/src';

/** Bugs of scheduled jobs. */
export const jobBugs: readonly PlantedBug[] = [
  {
    name: 'job-runs-in-a-burst',
    edits: [
      {
        file: `${election}/cron-plan.ts`,
        find: "if (missed === 'each') return tooLate;",
        replace: 'if (missed !== undefined) return tooLate;',
      },
    ],
    effect: 'After a gap, all missed runs of a job start one after the other.',
    world: 'elections',
    seeds: 40,
  },
  {
    name: 'job-run-repeated',
    edits: [
      {
        file: `${election}/job-runs.ts`,
        find: 'if (record.runningUnder !== this.#term.token && called?.end === undefined) {',
        replace: 'if (record.runningUnder === undefined) {',
      },
    ],
    effect: 'The next leader repeats a run that was interrupted.',
    world: 'elections',
    seeds: 40,
  },
  {
    name: 'job-missed-runs-not-reported',
    edits: [
      {
        file: `${election}/job-runs.ts`,
        find: 'this.#reportOnce(missed, false, missed.length >= missedMax && scheduledAt !== missed.at(-1));',
        replace: '',
      },
    ],
    effect: 'Runs that could not start in time are not reported.',
    world: 'elections',
    seeds: 100,
  },
  {
    name: 'job-end-not-recorded-after-stop',
    edits: [
      {
        file: `${election}/job-runs.ts`,
        find: 'if (hasWritten) now = await this.#read();',
        replace: 'if (this.#stop.aborted) return;\n      if (hasWritten) now = await this.#read();',
      },
    ],
    effect: 'A run that ended while its process was being stopped is reported as interrupted.',
    world: 'elections',
    seeds: 40,
  },
  {
    name: 'job-period-restarted-by-a-new-leader',
    edits: [
      {
        file: `${election}/period-plan.ts`,
        find: 'const ms = number === 0 ? 0 : this.#untilDue(record);',
        replace: 'const ms = this.#last === undefined ? 0 : this.#untilDue(record);',
      },
    ],
    effect: 'Each new leader starts a periodic job at once.',
    world: 'elections',
    seeds: 40,
  },
  {
    name: 'job-cut-off-by-close',
    edits: [
      {
        file: `${election}/running.ts`,
        find: 'session.waitUntil(served, () => run.awaitsCaller());',
        replace: '',
      },
      {
        file: 'recipes/locks/src/held-locks.ts',
        find: 'this.#session.waitUntil(ended, isCaller);',
        replace: '',
      },
    ],
    effect: 'Closing the client takes the leadership from a running task.',
    world: 'elections',
    seeds: 150,
  },
];
