import type { RaftOptions } from '../core/raft/state.ts';
import type { StoreStatus } from '../store.ts';
import type { AutoCompactionOptions } from './background/compaction-schedule.ts';
import type { MemberEvents } from './log-events.ts';

/** Identity and settings of a member. Times are in ticks unless the name has another unit. */
export interface MemberOptions {
  readonly name: string;
  readonly memberId: string;
  readonly clusterId: string;
  readonly directoryId: string;
  /** The initial members, for the error message when two clusters differ. */
  readonly initialCluster: string;
  readonly peerAddress: string;
  readonly clientAddress: string;
  readonly peerPort?: PeerPortState | undefined;
  readonly seed: number;
  /** A number below 2^48 that differs from the numbers of earlier starts of this member. */
  readonly incarnation: number;
  readonly tickMs: number;
  readonly callTicks: number;
  readonly raft: Omit<RaftOptions, 'id' | 'seed'>;
  readonly retention: LogRetention;
  readonly snapshotBytesMin: number;
  /** Writes that need space are rejected once the estimated state size reaches this limit. */
  readonly quotaBytes: number;
  /** The largest state that fits in the process's memory, regardless of quotas. */
  readonly stateBytesMax?: number | undefined;
  readonly autoCompaction: AutoCompactionOptions;
  /** Memory limit for the archive, as far as the quota allows; 0 disables the archive. */
  readonly archiveBytes: number;
  /** For how long the archive keeps a value after it was replaced; 0 without a limit. */
  readonly archiveRetentionMs: number;
  readonly hashCheckTicks: number;
  readonly events: MemberEvents;
}

/** Who can connect to the peer port. It changes when authentication is enabled. */
export interface PeerPortState {
  /** Set if peers cannot reach this member. Explains what to do before adding a member. */
  readonly whyNoPeers: string | undefined;
  /** Set if the port would bypass authentication. Explains what to do before enabling it. */
  readonly whyNoAuth: string | undefined;
  status(): Pick<StoreStatus, 'openPeerPort' | 'unverifiedPeerLinks'>;
}

interface LogRetention {
  /** Number of applied entries kept in memory for slow followers, as far as they fit in `bytes`. */
  readonly entries: number;
  /**
   * Memory limit of the log. Below the limit, entries that a follower still needs are kept as well:
   * under load, `entries` lasts for less than a second, and a member that restarts would always
   * need a snapshot. Above it, they are kept only for connected followers, in spare memory.
   */
  readonly bytes: number;
}
