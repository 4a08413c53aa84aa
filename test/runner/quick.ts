/** The test files of plain `npm test`, which must finish within three minutes on two cores, without root. */
import type { Sorted } from './groups.ts';
import { secondsOf } from './times.ts';

const secondsMax = 1.5;

/** The main guarantee of each use. These files run no matter how long they take. */
export const guarantees: Readonly<Record<string, readonly string[]>> = {
  'a rollout respects its limits, and a bad update stops at the canary': [
    'recipes/reboot-coordinator/test/canary.test.ts',
    'recipes/reboot-coordinator/test/backend-capacity.test.ts',
    'recipes/reboot-coordinator/test/updates.test.ts',
  ],
  'a lock never has two holders': [
    'recipes/locks/test/lock-safety.test.ts',
    'recipes/locks/test/locks.test.ts',
  ],
  'an election has one leader, and a job runs once': [
    'recipes/election/test/election.test.ts',
    'recipes/election/test/job-random.test.ts',
    'recipes/election/test/periodic-job.test.ts',
  ],
  'a watcher sees every change once and in order': [
    'client/test/cache.test.ts',
    'client/test/watch-random.test.ts',
  ],
  'a sick member says so and gives up leadership': [
    'test/simulation/availability/member-health.test.ts',
  ],
  'all four uses work with the built CLI and real processes': [
    'test/system/always/four-uses.test.ts',
    'test/system/always/walk.test.ts',
  ],
};

export function quickTests({ byGroup }: Sorted): string[] {
  const required = Object.values(guarantees).flat();
  return [...byGroup]
    .filter(([group]) => group.onRequest !== true && group.needsRegistry !== true)
    .flatMap(([, files]) => files)
    .filter((file) => required.includes(file) || secondsOf(file) <= secondsMax);
}
