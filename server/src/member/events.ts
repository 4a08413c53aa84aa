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
    meaning: 'This member is new, and now takes part in the cluster. Fields: `term`.',
  },
  leader_elected: {
    level: 'info',
    meaning: 'Another member became the leader. Fields: `leader`, `leaderId`, `term`.',
  },
  leader_lost: {
    level: 'warn',
    meaning:
      'This member no longer knows of a leader. `leader` and `leaderId` name the previous leader. Other fields: `term`.',
  },
  no_leader: {
    level: 'warn',
    meaning:
      'The cluster still has no leader. `seconds` says for how long, and `reason` says why. Logged after a few seconds, and then once a minute.',
  },
  became_leader: {
    level: 'info',
    meaning: 'This member became the leader. Fields: `term`.',
  },
  stepped_down: {
    level: 'info',
    meaning: 'This member is no longer the leader. Fields: `term`.',
  },
  proposed_again: {
    level: 'debug',
    meaning:
      'Proposed writes were lost during a change of leader, and this member sent them again. `count` is their number.',
  },
  entries_lost: {
    level: 'error',
    meaning:
      'Another member has lost log entries that it had confirmed to this leader, so the leader sends the entries again. The disk of that member was set back to an earlier state, or has lost synced writes. `of` and `ofId` name the member. `confirmed` is the last entry that it had confirmed, and `present` is the last entry that it has now.',
  },
  snapshot_saved: {
    level: 'info',
    meaning: 'A snapshot was written to disk. Fields: `index`, `term`, `bytes`, `ms`.',
  },
  snapshot_sent: {
    level: 'info',
    meaning: 'A member that was too far behind received a snapshot. Fields: `to`, `toId`, `index`.',
  },
  snapshot_installed: {
    level: 'info',
    meaning:
      'This member installed a snapshot that it received from the leader. Fields: `index`, `term`, `revision`.',
  },
  compacted: {
    level: 'info',
    meaning: 'The history before `revision` was discarded.',
  },
  history_discarded: {
    level: 'warn',
    meaning:
      'This member made the cluster discard old history early, because a majority of the voters lacks room for it. `lacking` is `disk` or `quota`, and `members` names that majority.',
  },
  alarm_raised: {
    level: 'warn',
    meaning:
      'An alarm was raised. Fields: `alarm`, `of`, `ofId`. During the alarm `nospace`, the cluster refuses writes that add data.',
  },
  alarm_cleared: {
    level: 'info',
    meaning: 'An alarm was cleared. Fields: `alarm`, `of`, `ofId`.',
  },
  hash_mismatch: {
    level: 'error',
    meaning:
      'The state of one member differs from the state of the other members. That member stops serving requests. Fields: `alarm`, `of`, `ofId`.',
  },
  clock_differs: {
    level: 'warn',
    meaning:
      'The clock of another member is more than 10 s ahead of or behind the clock of this member. Fields: `of`, `ofId`, `seconds`.',
  },
  peer_up: {
    level: 'info',
    meaning: 'This member connected to another member. Fields: `peer`, `peerId`, `address`.',
  },
  peer_down: {
    level: 'warn',
    meaning:
      'The connection to another member was lost. Fields: `peer`, `peerId`, `address`, `reason`.',
  },
  peer_unreachable: {
    level: 'warn',
    meaning:
      'This member has been unable to connect to another member for 10 s. Fields: `peer`, `peerId`, `address`, `reason`. Not logged again until a connection has succeeded.',
  },
  member_refused: {
    level: 'warn',
    meaning:
      'This member refused a connection from another member. Fields: `peer`, `peerId`, `address`, `reason`.',
  },
  refused: {
    level: 'warn',
    meaning: 'Another member refused a connection from this member. Fields: `address`, `reason`.',
  },
  slow_disk: {
    level: 'warn',
    meaning:
      'A write to the Raft log on disk took 500 ms or more. Fields: `ms`. Logged at most once in 100 heartbeats.',
  },
  erasure_postponed: {
    level: 'warn',
    meaning:
      'The disk has no room for the new files that replace those with erased values. The member continues that work when there is room. Fields: `bytes`, the missing space.',
  },
  cluster_version_raised: {
    level: 'info',
    meaning:
      'All members support a newer cluster version, so the cluster now uses that version. `version` is the new version, and `before` is the previous version. A new cluster begins at version 1.',
  },
  members_changed: {
    level: 'info',
    meaning: 'The membership changed. Fields: `voters`, `learners`.',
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
