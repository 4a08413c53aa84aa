import { counterBugs } from './counter-bugs.ts';
import { handoffBugs } from './handoff-bugs.ts';
import { jobBugs } from './job-bugs.ts';
import { leaseBugs } from './lease-bugs.ts';
import { lockBugs } from './lock-bugs.ts';
import { membershipBugs } from './membership-bugs.ts';
import type { PlantedBug } from './planted-bug.ts';
import { raftBugs } from './raft-bugs.ts';
import { readBugs } from './read-bugs.ts';
import { rebootBugs } from './reboot-bugs.ts';
import { rolloutBugs } from './rollout-bugs.ts';
import { settingsBugs } from './settings-bugs.ts';
import { splitBrainBugs } from './split-brain-bugs.ts';
import { stateBugs } from './state-bugs.ts';
import { storageBugs } from './storage-bugs.ts';
import { watchBugs } from './watch-bugs.ts';

const planted: readonly PlantedBug[] = [
  ...raftBugs,
  ...membershipBugs,
  ...splitBrainBugs,
  ...readBugs,
  ...storageBugs,
  ...stateBugs,
  ...leaseBugs,
  ...watchBugs,
  ...counterBugs,
  ...lockBugs,
  ...handoffBugs,
  ...jobBugs,
  ...rebootBugs,
  ...rolloutBugs,
  ...settingsBugs,
];

/**
 * Bugs that two hundred seeds do not reveal, because each needs several rare events at once, or
 * because another check covers the error. Golden scripts and unit tests detect them. They run only
 * if named on the command line.
 */
const hard: ReadonlySet<string> = new Set([
  'empty-learner-promoted',
  'committed-change-ignored-in-campaign',
  'torn-tail-not-cut',
]);

/** All bugs that the simulator must detect. */
export const allBugs: readonly PlantedBug[] = planted.filter(({ name }) => !hard.has(name));

/** Bugs that the simulator does not detect yet. */
export const hardBugs: readonly PlantedBug[] = planted.filter(({ name }) => hard.has(name));

/** @throws {Error} with all valid names if the name is unknown. */
export function findBug(name: string): PlantedBug {
  const bug = planted.find((one) => one.name === name);
  if (bug !== undefined) return bug;
  throw new Error(
    `unknown planted bug "${name}"; valid names are ${planted.map((one) => one.name).join(', ')}`,
  );
}
