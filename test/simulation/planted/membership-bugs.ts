import type { PlantedBug } from './planted-bug.ts';

const raft = 'server/src/core/raft';
const member = 'server/src/member';

export const membershipBugs: readonly PlantedBug[] = [
  {
    name: 'joint-commit-by-the-new-half',
    edits: [
      {
        file: `${raft}/quorum.ts`,
        find: 'majorityIndex(membership.outgoing, reached),',
        replace: 'Number.POSITIVE_INFINITY,',
      },
    ],
    effect: 'In a joint configuration a majority of the new voters is enough to commit.',
    seeds: 80,
  },
  {
    name: 'joint-election-by-the-new-half',
    edits: [
      {
        file: `${raft}/quorum.ts`,
        find: 'const outgoing = majorityVote(membership.outgoing, vote);',
        replace: 'const outgoing = incoming;',
      },
    ],
    effect: 'In a joint configuration a majority of the new voters is enough to win an election.',
    seeds: 80,
  },
  {
    name: 'joint-changed-in-one-step',
    edits: [
      {
        file: `${raft}/membership.ts`,
        find: "if (change.transition === 'auto' && moved <= 1 && change.changes.length === 1) {",
        replace: "if (change.transition === 'auto') {",
      },
    ],
    effect: 'Several voters change at once without a joint configuration.',
    seeds: 200,
  },
  {
    name: 'learner-counted-in-the-quorum',
    edits: [
      {
        file: `${raft}/quorum.ts`,
        find: 'majorityIndex(membership.voters, reached),',
        replace: `[...membership.voters, ...membership.learners]
      .map(reached)
      .sort((left, right) => right - left)[membership.voters.length >> 1] as number,`,
      },
    ],
    effect: 'Acknowledgments of learners are counted like those of voters.',
    seeds: 200,
  },
  {
    name: 'change-before-the-last-is-in-force',
    edits: [
      {
        file: `${raft}/leader.ts`,
        find: "if (this.#membershipIndex > log.applying)\n      return 'the previous membership change has not been applied yet';",
        replace: '',
      },
    ],
    effect: 'A membership change is proposed while another one is pending.',
    seeds: 200,
  },
  {
    name: 'membership-not-taken-from-snapshot',
    edits: [
      {
        file: `${raft}/follower.ts`,
        find: 'state.membership = message.snapshot.membership;',
        replace: '',
      },
    ],
    effect: 'A member that installs a snapshot keeps its old membership.',
    seeds: 25,
  },
  {
    name: 'empty-learner-promoted',
    edits: [
      {
        file: `${member}/membership/change-rules.ts`,
        find: 'if (match < 0.9 * raft.lastIndex) {',
        replace: 'if (match < 0) {',
      },
    ],
    effect: 'A learner without any entries becomes a voter.',
    seeds: 200,
  },
  {
    name: 'committed-change-ignored-in-campaign',
    edits: [
      {
        file: `${raft}/state.ts`,
        find: 'return !this.log.hasUnappliedMembership;',
        replace: 'return true;',
      },
    ],
    effect: 'A member campaigns with a membership that a committed change has replaced.',
    seeds: 200,
  },
  {
    name: 'wiped-member-votes',
    edits: [
      {
        file: `${member}/membership/empty-disk-vote-guard.ts`,
        find: 'if (self.hasPast || isAlone) this.#state =',
        replace: 'this.#state =',
      },
      {
        file: `${member}/peers/links.ts`,
        find: 'if (isBound && record.directoryId !== other.directoryId) {',
        replace: "if (isBound && record.directoryId === '') {",
      },
      {
        file: 'server/src/core/cluster/member-table.ts',
        find: 'known.directoryId !== record.directoryId',
        replace: "record.directoryId === ''",
      },
    ],
    effect: 'A member that lost its disk rejoins under its old id and votes again.',
    seeds: 600,
  },
];
