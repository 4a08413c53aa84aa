import { contendForLeadership } from '../../recipes/election/test/support/election-contest.ts';
import { contendForJobs } from '../../recipes/election/test/support/job-contest.ts';
import { jobDays } from '../../recipes/election/test/support/job-days.ts';
import { contendForHandoffs } from '../../recipes/locks/test/support/handoff-contest.ts';
import {
  contendForMutex,
  contendForPermits,
  contendForRwLock,
  contendForSeveral,
} from '../../recipes/locks/test/support/lock-contests.ts';
import { contendInService } from '../../recipes/locks/test/support/lock-service.ts';
import { incidents } from '../../recipes/reboot-coordinator/test/support/alerts/incidents.ts';
import { badDays } from '../../recipes/reboot-coordinator/test/support/application/bad-days.ts';
import { backends } from '../../recipes/reboot-coordinator/test/support/backends/backends.ts';
import { storm } from '../../recipes/reboot-coordinator/test/support/fleet-storm.ts';
import { months } from '../../recipes/reboot-coordinator/test/support/months/months.ts';
import { deploys } from '../../recipes/reboot-coordinator/test/support/runs/deploys.ts';
import { liveness } from '../../recipes/reboot-coordinator/test/support/updates/liveness.ts';
import { rollouts } from '../../recipes/reboot-coordinator/test/support/updates/rollouts.ts';
import { updates } from '../../recipes/reboot-coordinator/test/support/updates/updates.ts';
import { Random } from '../../server/src/core/base/random.ts';
import { runWatchConnections } from '../../server/test/support/watch-connections.ts';
import { releasedVersion } from '../released/version.ts';
import { contendWhileBlocked } from '../support/contests/blocked-holders.ts';
import type { Ends } from '../support/contests/contest.ts';
import { counterStartOf, countFrom } from '../support/old-counters.ts';
import { present, type Version } from '../support/versions.ts';
import { stormGateways } from './gateways/gateway-storm.ts';
import { makeMistakes } from './operator-mistakes/operator.ts';
import { overloadLock } from './overload/overload-world.ts';
import { compareWithPlainQueue } from './overload/plain-queue.ts';
import type { WorldName } from './runner/sim-options.ts';
import { rollBackDisk } from './scenarios/old-disks.ts';
import { compareRestarts } from './settings/restarts.ts';

/** Counters of a run, by name. */
export type WorldReport = Readonly<Record<string, number>>;

/**
 * Simulations of locks, elections, fleets and gateways on a simulated cluster from one seed, with
 * the real client and a monitor of the guarantees. Nearly half of the seeds of locks and elections
 * run a whole service. `simulate` tests the store itself.
 */
const worlds: Readonly<Record<WorldName, (seed: number) => Promise<WorldReport>>> = {
  locks: (seed) =>
    ended(async (ends) => {
      const half = Math.floor(seed / 2);
      if (seed % 7 === 0) return contendWhileBlocked(ends, seed, 'locks', await versionsOf(half));
      if (seed % 2 === 0) {
        const { finished, deadlocks } = await contendInService(ends, half);
        return { 'requests finished': finished, 'deadlocks found': deadlocks };
      }
      const contests = [
        contendForMutex,
        contendForRwLock,
        contendForPermits,
        contendForSeveral,
        contendForHandoffs,
      ];
      const contest = contests[half % contests.length] ?? contendForMutex;
      const { entries, shared } = await contest(ends, half, { versions: await versionsOf(half) });
      return { 'locks taken': entries, 'shared locks taken': shared };
    }),
  fifo: compareWithPlainQueue,
  overload: overloadLock,
  elections: (seed) =>
    ended(async (ends) => {
      const half = Math.floor(seed / 2);
      if (seed % 7 === 0) return contendWhileBlocked(ends, seed, 'leaders', await versionsOf(half));
      if (seed % 2 === 0) {
        const { runs, missed, interrupted } = await contendForJobs(ends, half);
        return { 'runs of jobs': runs, 'missed runs': missed, 'interrupted runs': interrupted };
      }
      const { terms, transfers, restarts } = await contendForLeadership(
        ends,
        half,
        half % 3 !== 0,
        {
          versions: await versionsOf(half),
        },
      );
      return { terms, 'leadership transfers': transfers, 'restarts after errors': restarts };
    }),
  jobs: async (seed) => jobDays(seed, seed % 4 === 0 ? await releasedVersion() : present),
  restarts: (seed) => compareRestarts(seed),
  watches: async (seed) => runWatchConnections(seed, true),
  disks: rollBackDisk,
  mistakes: makeMistakes,
  gateway: (seed) => stormGateways(seed),
  application: async (seed) => {
    const { violations, reached } = await badDays(seed, new Random(seed));
    if (violations.size > 0) throw new Error([...violations.values()].join('\n'));
    return Object.fromEntries(reached);
  },
  months: async (seed) => {
    const { violations, reached } = await months(seed, new Random(seed));
    if (violations.size > 0) throw new Error([...violations.values()].join('\n'));
    return Object.fromEntries(reached);
  },
  updates: async (seed) => {
    const story = seed % 10 === 0 ? updates : rollouts;
    const { violations, reached } = await story(seed, new Random(seed), seed % 3 === 0);
    if (violations.length > 0) throw new Error(violations.join('\n'));
    return reached;
  },
  liveness: async (seed) => {
    const { violations, reached } = await liveness(seed, new Random(seed), {
      isWholeFleet: seed % 3 === 0,
    });
    if (violations.length > 0) throw new Error(violations.join('\n'));
    return reached;
  },
  deploys: async (seed) => {
    const { violations, reached } = await deploys(seed, new Random(seed));
    if (violations.length > 0) throw new Error(violations.join('\n'));
    return reached;
  },
  incidents: async (seed) => {
    const { violations, reached } = await incidents(seed, new Random(seed));
    if (violations.length > 0) throw new Error(violations.join('\n'));
    return reached;
  },
  backends: async (seed) => {
    const { violations, reached } = await backends(seed, new Random(seed));
    if (violations.length > 0) throw new Error(violations.join('\n'));
    return reached;
  },
  fleet: async (seed) => {
    const { grants, revisions, reached } = await storm(
      seed,
      new Random(seed),
      await versionsOf(seed),
    );
    return { ...Object.fromEntries(reached), grants, revisions };
  },
};

/** Runs one seed of a world. */
export async function runSeed(
  world: WorldName,
  seed: number,
  counterStart = counterStartOf(seed),
): Promise<WorldReport> {
  using _ = countFrom(counterStart);
  return await worlds[world](seed);
}

/** Half of the seeds also have processes of the latest release. */
async function versionsOf(seed: number): Promise<readonly Version[]> {
  return Math.floor(seed / 4) % 2 === 0 ? [present] : [present, await releasedVersion()];
}

/** Runs the clean-up functions in reverse order, even after an error. */
async function ended(run: (ends: Ends) => Promise<WorldReport>): Promise<WorldReport> {
  const ends: (() => void | Promise<void>)[] = [];
  try {
    return await run({ after: (end) => ends.push(end) });
  } finally {
    for (const end of ends.reverse()) await end();
  }
}
