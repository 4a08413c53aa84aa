import type { Entry } from '../core/raft/types.ts';

export interface EventKind<Level> {
  readonly level: Level;
  /** When the event occurs, and its fields. */
  readonly meaning: string;
}

/** The log events of a member. `npm run generate:reference` copies the meanings to docs/reference/log-events.md. */
export const memberEventKinds = {
  joined: {
    level: 'info',
    meaning: 'A new member takes part in the cluster: `term`.',
  },
  leader_elected: {
    level: 'info',
    meaning: 'Another member became the leader: `leader`, `leaderId`, `term`.',
  },
  leader_lost: {
    level: 'warn',
    meaning: 'There is no known leader: `leader`, `leaderId` (the previous leader), `term`.',
  },
  no_leader: {
    level: 'warn',
    meaning:
      'The cluster has had no leader for `seconds`, because of `reason`. Logged after a few seconds, and then once a minute.',
  },
  became_leader: {
    level: 'info',
    meaning: 'This member became the leader: `term`.',
  },
  stepped_down: {
    level: 'info',
    meaning: 'This member is no longer the leader: `term`.',
  },
  proposed_again: {
    level: 'debug',
    meaning: 'Proposals that were lost in a leader change were sent again: `count`.',
  },
  entries_lost: {
    level: 'error',
    meaning:
      'A member no longer has entries that it had confirmed to this leader, and gets them again: `of`, `ofId`, `confirmed` and `present` (the last entry before and now). Its disk was set back to an earlier state, or has lost synced writes.',
  },
  snapshot_saved: {
    level: 'info',
    meaning: 'A snapshot was written to disk: `index`, `term`, `bytes`, `ms`.',
  },
  snapshot_sent: {
    level: 'info',
    meaning: 'A member that was too far behind received a snapshot: `to`, `toId`, `index`.',
  },
  snapshot_installed: {
    level: 'info',
    meaning: 'This member installed a snapshot of the leader: `index`, `term`, `revision`.',
  },
  compacted: {
    level: 'info',
    meaning: 'The history below `revision` was discarded.',
  },
  alarm_raised: {
    level: 'warn',
    meaning:
      'An alarm was raised: `alarm`, `of`, `ofId`. With `nospace`, writes that add data are refused.',
  },
  alarm_cleared: {
    level: 'info',
    meaning: 'An alarm was cleared: `alarm`, `of`, `ofId`.',
  },
  hash_mismatch: {
    level: 'error',
    meaning:
      'The state of a member differs from the others, and it stops serving requests: `alarm`, `of`, `ofId`.',
  },
  clock_differs: {
    level: 'warn',
    meaning:
      'The clock of another member is more than 10 s ahead or behind: `of`, `ofId`, `seconds`.',
  },
  peer_up: {
    level: 'info',
    meaning: 'Connected to another member: `peer`, `peerId`, `address`.',
  },
  peer_down: {
    level: 'warn',
    meaning: 'The connection to another member was lost: `peer`, `peerId`, `address`, `reason`.',
  },
  peer_unreachable: {
    level: 'warn',
    meaning:
      'Another member could not be connected to for 10 s: `peer`, `peerId`, `address`, `reason`. Logged once until it is connected.',
  },
  member_refused: {
    level: 'warn',
    meaning:
      'This member refused the connection of another one: `peer`, `peerId`, `address`, `reason`.',
  },
  refused: {
    level: 'warn',
    meaning: 'Another member refused the connection of this one: `address`, `reason`.',
  },
  slow_disk: {
    level: 'warn',
    meaning: 'A write to the log took 500 ms or more: `ms`. Logged at most once in 100 heartbeats.',
  },
  cluster_version_raised: {
    level: 'info',
    meaning:
      'All members support a newer cluster version, which is now in use: `version`, `before`. A new cluster begins at 1.',
  },
  members_changed: {
    level: 'info',
    meaning: 'The membership changed: `voters`, `learners`.',
  },
} as const satisfies Record<string, EventKind<'debug' | 'info' | 'warn' | 'error'>>;

export type MemberEventName = keyof typeof memberEventKinds;

/** An important event: a name to search for, a sentence for the operator, and fields to filter by. */
export interface MemberEvent {
  readonly name: MemberEventName;
  readonly sentence: string;
  readonly fields: Readonly<Record<string, string | number>>;
}

export interface MemberEvents {
  happened(event: MemberEvent): void;
  /** Called once after the member has closed because of an error. */
  failed(error: Error): void;
  /** Called for each applied entry; for test checkers. */
  applied?(entry: Entry): void;
}
