import type { PlantedBug } from './planted-bug.ts';

const policy = 'recipes/reboot-coordinator/src/policy';

export const rebootBugs: readonly PlantedBug[] = [
  {
    name: 'disconnected-host-counted-as-up',
    edits: [
      {
        file: `${policy}/fleet/fleet-host.ts`,
        find: 'alive !== undefined && !isUnproven(host)',
        replace: '!isUnproven(host)',
      },
    ],
    effect: 'A host whose agent has disconnected no longer counts against the limits.',
    world: 'fleet',
    seeds: 40,
  },
  {
    name: 'zone-limit-ignored',
    edits: [
      {
        file: `${policy}/rules/limit-rules.ts`,
        find: '{ zoneLimit: limit }',
        replace: '{ limit }',
      },
    ],
    effect:
      'A zone gets the fleet limit instead of its own, so too many of its hosts reboot together.',
    world: 'fleet',
    seeds: 40,
  },
  {
    name: 'draining-host-counted-as-serving',
    edits: [{ file: `${policy}/rules/backends.ts`, find: '<= leaving.length', replace: '<= 0' }],
    effect: 'The last two servers of a backend drain together, each relying on the other.',
    world: 'backends',
    seeds: 40,
  },
  {
    name: 'kernel-passes-for-another',
    edits: [
      {
        file: `${policy}/canary/canary.ts`,
        find: '=> version === target',
        replace: '=> version !== undefined',
      },
    ],
    effect: 'Once one kernel has passed its canary period, all later kernels skip theirs.',
    world: 'months',
    breaks: ['a version counts as tested only'],
    seeds: 40,
  },
  {
    name: 'package-passes-for-its-batch',
    edits: [
      {
        file: `${policy}/canary/canary.ts`,
        find: 'if (packages.every(',
        replace: 'if (packages.some(',
      },
    ],
    effect: 'A host installs untested packages along with one that has passed.',
    world: 'liveness',
    seeds: 40,
  },
  {
    name: 'canary-period-counted-from-boot',
    edits: [
      { file: `${policy}/canary/canary-passes.ts`, find: 'Math.max(since, at)', replace: 'since' },
    ],
    effect: 'Healthy time before an installation counts toward its canary period.',
    world: 'liveness',
    seeds: 40,
  },
  {
    name: 'canary-forgets-its-packages',
    edits: [
      {
        file: `${policy}/canary/canary-period.ts`,
        find: 'update.name, forMs',
        replace: 'update.name, packages: undefined, forMs',
      },
    ],
    effect: 'A failure during the canary period blocks none of the installed packages.',
    world: 'updates',
    seeds: 40,
  },
  {
    name: 'removed-canary-not-blamed',
    edits: [
      {
        file: `${policy}/blocks/blame.ts`,
        find: "case 'removed':",
        replace: "case 'removed': return undefined;",
      },
    ],
    effect: 'After an autoscaler replaces a failed canary, the next host gets the same update.',
    world: 'updates',
    seeds: 40,
  },
  {
    name: 'canary-failure-does-not-block',
    edits: [
      {
        file: `${policy}/blocks/blocked-versions.ts`,
        find: 'group === name',
        replace: 'group !== name',
      },
    ],
    effect: 'An update that has failed on its canary continues to roll out.',
    world: 'updates',
    breaks: ['an update that has shown itself bad'],
    seeds: 40,
  },
  {
    name: 'failed-package-unblocked',
    edits: [
      {
        file: `${policy}/blocks/unblock-packages.ts`,
        find: '.filter((one) => retesting.packages.includes(one))',
        replace: '',
      },
    ],
    effect: 'Retesting part of a failed batch also unblocks the package that caused the failure.',
    world: 'liveness',
    seeds: 40,
  },
  {
    name: 'first-canary-ignores-slots',
    edits: [
      {
        file: `${policy}/canary/first-canary.ts`,
        find: '(isEarlier || isApproved(phase))',
        replace: 'false',
      },
    ],
    effect: 'The canaries of several groups boot a new kernel at the same time.',
    world: 'updates',
    seeds: 40,
  },
  {
    name: 'waiting-run-ignores-failure',
    edits: [
      {
        file: `${policy}/steps/runs.ts`,
        find: 'withRunFailure(exited, { error }, at)',
        replace: 'exited',
      },
    ],
    effect: 'A deploy whose command has failed continues on the other hosts.',
    world: 'deploys',
    seeds: 40,
  },
  {
    name: 'fix-rejected-with-the-bad-deploy',
    edits: [
      { file: `${policy}/rules/run-rules.ts`, find: 'lastRun?.rejectsBefore ?? ', replace: '' },
    ],
    effect: 'A fix that starts while the bad deploy is being verified is rejected on every host.',
    world: 'deploys',
    seeds: 40,
  },
  {
    name: 'sole-host-does-not-wait',
    edits: [{ file: `${policy}/canary/first-canary.ts`, find: 'now >= until', replace: 'true' }],
    effect: "A group's only host tests an update because it has seen it first.",
    world: 'deploys',
    seeds: 40,
  },
];
