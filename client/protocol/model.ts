import type { WireBytes } from './bytes.ts';

/**
 * A signed 64-bit integer as a decimal string, because JSON numbers are exact only up to 2^53 - 1.
 */
export type LeaseId = string;

export type MemberId = string;

export type ClusterId = string;

export const noLease: LeaseId = '0';

/** The member that sent a response, and its state at that time. */
export interface Header {
  readonly clusterId: ClusterId;
  readonly memberId: MemberId;
  /** The latest revision that the member had applied. */
  readonly revision: number;
  readonly term: number;
}

/** A key-value pair as sent on the wire. Revisions come from a single cluster-wide counter. */
export interface WireKeyValue {
  readonly key: WireBytes;
  readonly value: WireBytes;
  /** The revision at which the key was last created. */
  readonly createRevision: number;
  readonly modRevision: number;
  /** 1 after creation, incremented by each write. */
  readonly version: number;
  /** The lease that the key is attached to; absent for none. */
  readonly lease?: LeaseId | undefined;
  /**
   * When this version was written, in Unix seconds, according to the member that received the
   * write. Absent if the store is etcd, or if the cluster version was below 5 at the time.
   */
  readonly writtenAt?: number | undefined;
  /** The user who wrote this version; absent while auth was disabled. */
  readonly author?: string | undefined;
}

/**
 * Selects a single key (`key`), the range [key, rangeEnd), or all keys with a `prefix`. As in etcd,
 * a `rangeEnd` of "\0" selects all keys from `key` on. Exactly one of `key` and `prefix` is
 * required.
 */
export interface KeySelector {
  readonly key?: WireBytes | undefined;
  readonly rangeEnd?: WireBytes | undefined;
  readonly prefix?: WireBytes | undefined;
}

export interface RangeParams extends KeySelector {
  /** Maximum number of key-value pairs; 0 or absent: no limit. */
  readonly limit?: number | undefined;
  /** Read the keys as of this revision; 0 or absent: the current revision. */
  readonly revision?: number | undefined;
  /** Read the member's local state, which may be stale. */
  readonly serializable?: boolean | undefined;
  readonly keysOnly?: boolean | undefined;
  readonly countOnly?: boolean | undefined;
  /**
   * Wait until the member has applied this revision, so that a client never reads an older state
   * than before.
   */
  readonly minRevision?: number | undefined;
  /** `none` or absent: ascending. */
  readonly sortOrder?: SortOrder | undefined;
  /** The field to sort by; absent: `key`. Ties are in key order. */
  readonly sortTarget?: SortTarget | undefined;
  /** Filters for the returned pairs; `count` ignores these filters. 0 or absent: no filter. */
  readonly minModRevision?: number | undefined;
  readonly maxModRevision?: number | undefined;
  readonly minCreateRevision?: number | undefined;
  readonly maxCreateRevision?: number | undefined;
}

export type SortOrder = 'none' | 'ascend' | 'descend';

export type SortTarget = 'key' | 'version' | 'create' | 'mod' | 'value';

export interface RangeResult {
  readonly header: Header;
  readonly kvs: readonly WireKeyValue[];
  /** True if there are more keys than `limit`. */
  readonly more: boolean;
  /** The number of keys in the range, ignoring `limit`. */
  readonly count: number;
}

/**
 * Reads one chunk of a large range, in key order. The next request must set `after` and `revision`.
 */
export interface ScanParams extends KeySelector {
  /** The last key of the previous chunk. */
  readonly after?: WireBytes | undefined;
  /** The revision returned with the first chunk; 0 or absent when requesting the first chunk. */
  readonly revision?: number | undefined;
  /** Maximum number of key-value pairs; 0 or absent: as many as fit into the chunk. */
  readonly limit?: number | undefined;
  readonly keysOnly?: boolean | undefined;
  /** Return only the entries of the queue with this `prefix` [W-61]. */
  readonly queueOnly?: boolean | undefined;
  readonly serializable?: boolean | undefined;
  readonly minRevision?: number | undefined;
}

export interface ScanResult {
  readonly header: Header;
  /** The revision at which the chunk was read. */
  readonly revision: number;
  readonly kvs: readonly WireKeyValue[];
  readonly more: boolean;
}

/** Identifies a mutation, so that it is applied at most once, even if it is sent several times. */
export interface Once {
  readonly clientId: string;
  /** The client's request number, starting at 1. A retry uses the same number. */
  readonly sequence: number;
  /** The client has received all replies below this number, so the cluster can discard them. */
  readonly ackedBelow: number;
}

export interface PutParams {
  readonly key: WireBytes;
  /** Required unless `ignoreValue` is set. */
  readonly value?: WireBytes | undefined;
  /** The lease to attach the key to. If "0" or absent, the key is detached from its lease. */
  readonly lease?: LeaseId | undefined;
  /** Return the previous key-value pair. */
  readonly prevKv?: boolean | undefined;
  /** Keep the current value; the key must exist. */
  readonly ignoreValue?: boolean | undefined;
  /** Keep the current lease; the key must exist. */
  readonly ignoreLease?: boolean | undefined;
  readonly once?: Once | undefined;
}

export interface PutResult {
  readonly header: Header;
  readonly prevKv?: WireKeyValue | undefined;
}

export interface DeleteRangeParams extends KeySelector {
  /** Return the deleted key-value pairs. */
  readonly prevKv?: boolean | undefined;
  readonly once?: Once | undefined;
}

export interface DeleteRangeResult {
  readonly header: Header;
  readonly deleted: number;
  /** The queue entries of locks, elections and jobs that a range skipped. Absent if none. */
  readonly kept?: number | undefined;
  readonly prevKvs?: readonly WireKeyValue[] | undefined;
  /** True if `prevKvs` is missing because it would exceed the maximum response size. */
  readonly prevKvsOmitted?: boolean | undefined;
}

export type CompareTarget = 'version' | 'create' | 'mod' | 'value' | 'lease';

export type CompareOperator = '=' | '!=' | '<' | '>';

/**
 * A condition on one key or on every key of a range. For a missing key, the version, revisions and
 * lease are 0, and value conditions are false. An empty range is treated as one missing key.
 */
export interface Compare extends KeySelector {
  readonly target: CompareTarget;
  readonly operator: CompareOperator;
  /** A number for `version`, `create` and `mod`, bytes for `value`, a lease id for `lease`. */
  readonly operand: WireBytes | number;
}

/** One operation in a transaction. Exactly one field must be set. */
export interface TxnOperation {
  readonly range?: RangeParams | undefined;
  readonly put?: PutParams | undefined;
  readonly deleteRange?: DeleteRangeParams | undefined;
  readonly txn?: TxnParams | undefined;
}

/**
 * Runs the operations of `success` if all conditions are true, else those of `failure`, atomically
 * and at one revision.
 */
export interface TxnParams {
  readonly compare?: readonly Compare[] | undefined;
  readonly success?: readonly TxnOperation[] | undefined;
  readonly failure?: readonly TxnOperation[] | undefined;
  /**
   * Raises the limits on size and number of writes [W-65]. Like `once`, it is valid only in the
   * outermost transaction.
   */
  readonly large?: boolean | undefined;
  readonly once?: Once | undefined;
}

/**
 * One operation's result, under the same field name as the operation. `revision` is the store's
 * revision after the operation.
 */
export interface TxnOperationResult {
  readonly range?: (Omit<RangeResult, 'header'> & { readonly revision: number }) | undefined;
  readonly put?: (Omit<PutResult, 'header'> & { readonly revision: number }) | undefined;
  readonly deleteRange?:
    | (Omit<DeleteRangeResult, 'header'> & { readonly revision: number })
    | undefined;
  readonly txn?: (Omit<TxnResult, 'header'> & { readonly revision: number }) | undefined;
}

export interface TxnResult {
  readonly header: Header;
  readonly succeeded: boolean;
  /** The results of the executed operations, in order. */
  readonly results: readonly TxnOperationResult[];
}

export interface CompactParams {
  /** Discard the key versions before this revision. The revision itself remains readable. */
  readonly revision: number;
  /** Wait until the member has freed the memory of the compacted revisions. */
  readonly physical?: boolean | undefined;
  /** Allow a future revision. The store then continues from that revision. */
  readonly advance?: boolean | undefined;
  readonly once?: Once | undefined;
}

export interface CompactResult {
  readonly header: Header;
}

export interface LeaseGrantParams {
  /** Time to live in seconds. The cluster may grant more: its minimum TTL applies. */
  readonly ttl: number;
  /** The lease id; "0" or absent: the cluster chooses one. */
  readonly id?: LeaseId | undefined;
  readonly once?: Once | undefined;
}

export interface LeaseGrantResult {
  readonly header: Header;
  readonly id: LeaseId;
  readonly ttl: number;
}

export interface LeaseRevokeParams {
  readonly id: LeaseId;
  readonly once?: Once | undefined;
}

export interface LeaseRevokeResult {
  readonly header: Header;
}

export interface LeaseKeepAliveParams {
  readonly id: LeaseId;
}

export interface LeaseKeepAliveResult {
  readonly header: Header;
  readonly id: LeaseId;
  /** The new time to live in seconds; 0 if the lease does not exist. */
  readonly ttl: number;
}

export interface LeaseTimeToLiveParams {
  readonly id: LeaseId;
  /** Include the attached keys in the result. */
  readonly keys?: boolean | undefined;
}

export interface LeaseTimeToLiveResult {
  readonly header: Header;
  readonly id: LeaseId;
  /** Remaining time to live in whole seconds; -1 if the lease does not exist. */
  readonly ttl: number;
  /** 0 if the lease does not exist. */
  readonly grantedTtl: number;
  /** Sorted; only present if `keys` was set. */
  readonly keys?: readonly WireBytes[] | undefined;
}

export interface LeaseListResult {
  readonly header: Header;
  readonly leases: readonly { readonly id: LeaseId }[];
}

export interface ClientRegisterResult {
  readonly header: Header;
  /**
   * The client id for {@link Once}. It expires once 10,000 other clients have been active more
   * recently.
   */
  readonly clientId: string;
}

export type AlarmKind = 'nospace' | 'corrupt';

export interface Alarm {
  readonly memberId: MemberId;
  readonly alarm: AlarmKind;
  /**
   * True if the alarm was raised manually, in which case the cluster never clears it. Absent for
   * alarms that the cluster raised.
   */
  readonly byHand?: true | undefined;
}

export interface AlarmListResult {
  readonly header: Header;
  readonly alarms: readonly Alarm[];
}

/** Selects the alarms to clear; absent fields match all alarms. */
export interface AlarmDisarmParams {
  readonly memberId?: MemberId | undefined;
  readonly alarm?: AlarmKind | undefined;
}

export type AlarmDisarmResult = AlarmListResult;

/** Raises an alarm, which stays active until it is cleared manually. */
export interface AlarmArmParams {
  readonly memberId: MemberId;
  readonly alarm: AlarmKind;
}

export type AlarmArmResult = AlarmListResult;

export interface HashKvParams {
  /** 0 or absent: the latest revision that the member has applied. */
  readonly revision?: number | undefined;
}

export interface HashKvResult {
  readonly header: Header;
  /**
   * Checksum of all key versions from `compactRevision` to `hashRevision`. For the same revisions,
   * every member returns the same hash.
   */
  readonly hash: number;
  readonly hashRevision: number;
  readonly compactRevision: number;
}

export interface DefragmentResult {
  readonly header: Header;
}

export interface HashResult {
  readonly header: Header;
  /**
   * Checksum of keys, history, leases, replies and members. Members with the same `revision` and
   * `appliedIndex` have the same hash.
   */
  readonly hash: number;
  readonly revision: number;
  readonly compactRevision: number;
  readonly appliedIndex: number;
}

/** What a gateway knows about a member that its clients cannot reach. */
export interface MemberHealth {
  /** Why the member is unhealthy. Absent for a healthy member. */
  readonly fault?: string | undefined;
  /** The index of the last log entry that the member has applied. */
  readonly appliedIndex?: number | undefined;
}

export interface MemberInfo {
  readonly memberId: MemberId;
  readonly name: string;
  /** `host:port` of the client API; empty until the member has started once. */
  readonly clientAddress: string;
  readonly peerAddress: string;
  readonly isLearner: boolean;
  /** True for a learner that is promoted automatically once it has caught up. */
  readonly promotes?: boolean | undefined;
  /** The member that will be removed when this learner is promoted. */
  readonly replaces?: MemberId | undefined;
  /**
   * A gateway, which leaves `clientAddress` empty, reports this for every member. A member reports
   * it only for unhealthy ones.
   */
  readonly health?: MemberHealth | undefined;
}

export interface MemberListParams {
  /**
   * Confirm the member list with a quorum; otherwise it is read from the connected member's local
   * state.
   */
  readonly linearizable?: boolean | undefined;
}

export interface MemberAddParams {
  /** The `host:port` that other members connect to. */
  readonly peerAddress: string;
  /**
   * Keep the member a learner until `cluster.memberPromote`. By default it is promoted once it has
   * caught up.
   */
  readonly learner?: boolean | undefined;
}

export interface MemberRemoveParams {
  readonly memberId: MemberId;
}

export interface MemberUpdateParams {
  readonly memberId: MemberId;
  readonly peerAddress: string;
}

export interface MemberPromoteParams {
  readonly memberId: MemberId;
}

export interface MemberReplaceParams {
  /** The member to remove once the new one has caught up. */
  readonly memberId: MemberId;
  /** The peer address of the new member; may be the same as before. */
  readonly peerAddress: string;
}

export interface MemberChangeResult {
  readonly header: Header;
  readonly members: readonly MemberInfo[];
}

export interface MemberAddResult extends MemberChangeResult {
  readonly member: MemberInfo;
}

export interface MemberListResult {
  readonly header: Header;
  readonly members: readonly MemberInfo[];
}

export interface StatusResult {
  readonly header: Header;
  readonly version: string;
  readonly name: string;
  readonly leaderId: MemberId | null;
  readonly isLeader: boolean;
  readonly isLearner: boolean;
  readonly raftTerm: number;
  readonly raftIndex: number;
  readonly committedIndex: number;
  readonly appliedIndex: number;
  readonly keys: number;
  readonly compactRevision: number;
  readonly watchers: number;
  readonly leases: number;
  /** Estimated memory used by keys and their history, in bytes. */
  readonly stateBytes: number;
  /** The part of `stateBytes` used by current key versions; the rest is history. */
  readonly liveBytes: number;
  /** If `stateBytes` exceeds this quota, writes that need space are rejected. */
  readonly quotaBytes: number;
  readonly alarms: readonly Alarm[];
  readonly errors: readonly string[];
  /**
   * Why the member cannot do its job: `catching_up`, `corrupt`, `disk_stalled`, `disk_full`,
   * `files_missing`, `no_data`, `no_leader` or `no_quorum`. Absent if it is healthy, or older than
   * version 1.5.
   */
  readonly unhealthy?: string | undefined;
  /**
   * Peer addresses where a different store has its own leader (split brain). Absent if none has
   * been detected.
   */
  readonly otherStores?: readonly string[] | undefined;
  /**
   * `exposed` if the peer port bypasses the credentials that protect the data, and `trusted` if an
   * `http://` URL has opened it on purpose. Absent otherwise.
   */
  readonly openPeerPort?: 'exposed' | 'trusted' | undefined;
  /** With `--peer-allow-plaintext`, the number of peer connections that still depend on it. */
  readonly unverifiedPeerLinks?: number | undefined;
  /** True while the member's files may still contain erased values. Absent otherwise. */
  readonly isErasing?: boolean | undefined;
  /**
   * The members that this member cannot reach. Absent if there are none, or if this is a gateway to
   * etcd.
   */
  readonly unreachable?: readonly UnreachableMember[] | undefined;
  /**
   * Determines the format of log entries and the supported requests. Never decreases. Protocol
   * [W-85].
   */
  readonly clusterVersion: number;
  /** The range of cluster versions that this member supports, inclusive. */
  readonly clusterVersions: { readonly lowest: number; readonly highest: number };
  /**
   * The member's wall clock in milliseconds since the Unix epoch. Clients on different machines can
   * use it as a common time.
   */
  readonly timeMs: number;
}

export interface EraseResult {
  readonly header: Header;
  /**
   * A member has purged the values from disk once its status reports an `appliedIndex` of at least
   * this index and no `isErasing`.
   */
  readonly index: number;
}

export interface UnreachableMember {
  readonly memberId: MemberId;
  /** How long the connection has been down, capped at the reporting member's uptime. */
  readonly forMs: number;
  /** The entry in the status's `errors` that says why. Members before 3.0 omit it. */
  readonly problem?: string | undefined;
}

export interface MoveLeaderParams {
  readonly targetId: MemberId;
}

export interface MoveLeaderResult {
  readonly header: Header;
}

export interface HealthResult {
  readonly health: 'true' | 'false';
  readonly reason: string;
}
