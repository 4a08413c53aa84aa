import type { Entry } from '../core/raft/types.ts';

export interface EventKind<Level> {
  readonly level: Level;
  /** When the event occurs, and its fields. */
  readonly meaning: string;
}

/**
 * The log events of a member. `npm run generate:reference` copies the meanings to
 * docs/reference/log-events.md.
 */
export const memberEventKinds = {
  joined: {
    level: 'info',
    meaning: 'This member is new and has joined the cluster. Fields: `term`.',
  },
  leader_elected: {
    level: 'info',
    meaning: 'Another member became the leader. Fields: `leader`, `leaderId`, `term`.',
  },
  leader_lost: {
    level: 'warn',
    meaning:
      'This member has lost its leader. `leader` and `leaderId` identify the previous leader. Other fields: `term`.',
  },
  no_leader: {
    level: 'warn',
    meaning:
      'The cluster still has no leader. `seconds` is how long this has lasted, and `reason` explains why. Logged after a few seconds, then once a minute.',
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
      'This member resubmitted proposals that were lost during a leader change. `count` is the number of proposals.',
  },
  entries_lost: {
    level: 'error',
    meaning:
      "Another member lost log entries that it had already acknowledged, so the leader is sending them again. That member's disk was rolled back or lost synced writes. `of` and `ofId` identify the member, `confirmed` is the last entry it acknowledged, and `present` is the last entry it still has.",
  },
  snapshot_saved: {
    level: 'info',
    meaning: 'A snapshot was written to disk. Fields: `index`, `term`, `bytes`, `ms`.',
  },
  snapshot_sent: {
    level: 'info',
    meaning:
      'This member sent a snapshot to a member that had fallen too far behind. Fields: `to`, `toId`, `index`.',
  },
  catch_up_restarted: {
    level: 'warn',
    meaning:
      'Writes outpaced a member that was catching up from a snapshot, so it needs another one. `of` and `ofId` identify that member, and `bytes` is the size of the log that this member could no longer keep.',
  },
  snapshot_installed: {
    level: 'info',
    meaning:
      'This member installed a snapshot that it received from the leader. Fields: `index`, `term`, `revision`.',
  },
  backup_canceled: {
    level: 'warn',
    meaning:
      'This member canceled a slow backup, because writes needed the memory that it was using. `revision` is the revision of the backup, and `bytes` is the overwritten data that it kept in memory.',
  },
  compacted: {
    level: 'info',
    meaning: 'History before `revision` was compacted.',
  },
  history_discarded: {
    level: 'warn',
    meaning:
      'This member triggered an early compaction because a majority of the voters is low on space. `lacking` is `disk` or `quota`, and `members` lists the affected voters.',
  },
  alarm_raised: {
    level: 'warn',
    meaning:
      'An alarm was raised. While a `nospace` alarm is active, the cluster rejects writes that add data. Fields: `alarm`, `of`, `ofId`.',
  },
  alarm_cleared: {
    level: 'info',
    meaning: 'An alarm was cleared. Fields: `alarm`, `of`, `ofId`.',
  },
  hash_mismatch: {
    level: 'error',
    meaning:
      "A member's state has diverged from the rest of the cluster, and that member stops serving requests. Fields: `alarm`, `of`, `ofId`.",
  },
  clock_differs: {
    level: 'warn',
    meaning:
      "Another member's clock differs from this member's by more than 10 s. Fields: `of`, `ofId`, `seconds`.",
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
      'This member rejected a connection from another member. Fields: `peer`, `peerId`, `address`, `reason`.',
  },
  refused: {
    level: 'warn',
    meaning: 'Another member rejected a connection from this member. Fields: `address`, `reason`.',
  },
  slow_disk: {
    level: 'warn',
    meaning:
      'A Raft log write took 500 ms or longer. Fields: `ms`. Logged at most once every 100 heartbeats.',
  },
  unhealthy: {
    level: 'error',
    meaning:
      'This member cannot do its job, so it fails its health checks and clients move to other members. `reason` is `catching_up`, `corrupt`, `disk_stalled`, `disk_full`, `files_missing` or `no_quorum`.',
  },
  healthy: {
    level: 'info',
    meaning: 'This member has recovered after an `unhealthy` event.',
  },
  erasure_postponed: {
    level: 'warn',
    meaning:
      'There is not enough disk space to rewrite the files that contain erased values. The member resumes the erasure once space is available. `bytes` is the additional space required.',
  },
  cluster_version_raised: {
    level: 'info',
    meaning:
      'The cluster version was raised because all members support a newer one. `version` is the new version, and `before` is the previous one. A new cluster starts at version 1.',
  },
  members_changed: {
    level: 'info',
    meaning: 'The membership changed. Fields: `voters`, `learners`.',
  },
} as const satisfies Record<string, EventKind<'debug' | 'info' | 'warn' | 'error'>>;

export type MemberEventName = keyof typeof memberEventKinds;

/**
 * An important event: a name to search for, a sentence for the operator, and fields to filter by.
 */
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
