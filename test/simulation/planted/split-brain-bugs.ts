import type { PlantedBug } from './planted-bug.ts';

export const splitBrainBugs: readonly PlantedBug[] = [
  {
    name: 'wiped-founder-serves',
    edits: [
      {
        file: 'server/src/start/split-brain-guard.ts',
        find: 'conflict === undefined',
        replace: 'true',
      },
    ],
    effect: 'The founder of a grown cluster begins a second store on an empty disk.',
    world: 'mistakes',
    seeds: 100,
  },
  {
    name: 'restored-member-serves',
    edits: [
      {
        file: 'server/src/start/split-brain-guard.ts',
        find: 'conflicts.length === 0',
        replace: 'true',
      },
    ],
    effect: 'A member that was restored by mistake serves beside its cluster.',
    world: 'mistakes',
    seeds: 100,
  },
  {
    name: 'leaderless-rival-ignored',
    edits: [
      {
        file: 'server/src/start/split-brain-guard.ts',
        find: "other.stage !== 'empty' :",
        replace: "other.stage === 'led' :",
      },
    ],
    effect: 'A recovered member serves while the old members are electing a leader.',
    world: 'mistakes',
    seeds: 100,
  },
  {
    name: 'old-members-serve',
    edits: [
      {
        file: 'server/src/start/split-brain-guard.ts',
        find: 'successor === undefined',
        replace: 'true',
      },
    ],
    effect: 'The old majority serves beside a recovered member.',
    world: 'mistakes',
    seeds: 100,
  },
  {
    name: 'earlier-restore-serves',
    edits: [
      {
        file: 'server/src/start/split-brain-guard.ts',
        find: 'other.formerClusterIds.length > 0',
        replace: 'other.formerClusterIds.includes(self.clusterId)',
      },
    ],
    effect: 'The members of one restore serve beside the next restore of the same backup.',
    world: 'mistakes',
    seeds: 100,
  },
  {
    name: 'majority-gives-way',
    edits: [
      {
        file: 'server/src/start/split-brain-guard.ts',
        find: "['led', 'leaderless'].includes(other.stage)",
        replace: 'false',
      },
    ],
    effect: 'A restart makes a healthy majority stop for a stranger.',
    world: 'mistakes',
    seeds: 100,
  },
  {
    name: 'giving-way-forgotten',
    edits: [
      {
        file: 'server/src/start/peer-probe.ts',
        find: 'readSupersededReason(disk)',
        replace: 'void (readSupersededReason(disk) && disk.remove(supersededFile))',
      },
    ],
    effect: 'A member that has given way serves while the right cluster is down.',
    world: 'mistakes',
    seeds: 100,
  },
  {
    name: 'added-members-not-asked',
    edits: [
      {
        file: 'server/src/member/bootstrap.ts',
        find: "kind === 'membership'",
        replace: 'false',
      },
    ],
    effect: 'A returning member asks only the members in its last snapshot.',
    world: 'mistakes',
    seeds: 100,
  },
  {
    name: 'waiting-place-not-taken',
    edits: [
      {
        file: 'server/src/start/peer-probe.ts',
        find: 'place.memberId !== ownId',
        replace: 'false',
      },
    ],
    effect: 'A replaced member does not join with its old settings.',
    world: 'mistakes',
    seeds: 100,
  },
  {
    name: 'clock-bump-is-constant',
    edits: [
      {
        file: 'server/src/backup/new-cluster.ts',
        find: 'return target - revision',
        replace: 'return 1e9',
      },
    ],
    effect: 'Revisions repeat after a second restore.',
    world: 'mistakes',
    seeds: 100,
  },
];
