/** The interface between the service of a member and its store. A gateway runs the same methods. */

import type { UnhealthyReason } from '@lockstep/client/internal/base';
import type { MissingMember } from '@lockstep/client/internal/protocol';
import type {
  Alarm,
  AlarmKind,
  ByteString,
  ClusterId,
  Epoch,
  LeaseId,
  MemberId,
  MemberInfo,
  Once,
  UnreachableMember,
} from '@lockstep/client/protocol';
import type {
  AuthInfo,
  AuthPermission,
  AuthView,
  ChangesReply,
  ChangesRequest,
  DeleteRangeReply,
  DeleteRangeRequest,
  History,
  KeyRange,
  KeyValue,
  LeaseGrantReply,
  LeaseGrantRequest,
  PutReply,
  PutRequest,
  RangeReply,
  RangeRequest,
  ReadAsOfReply,
  ReadAsOfRequest,
  TxnReply,
  TxnRequest,
  WatchRequest,
  WatchSink,
} from './core/model.ts';
import type { Place, QueuePosition } from './core/queue-position.ts';
import type { UsageReply, UsageRequest } from './core/usage-model.ts';
import type { RequestTotals, StoreReadings } from './metrics/metric-types.ts';

export type {
  AuthChange,
  AuthInfo,
  AuthPermission,
  AuthPermissions,
  AuthRole,
  AuthUser,
  AuthView,
  ChangesReply,
  ChangesRequest,
  Compare,
  DeleteRangeReply,
  DeleteRangeRequest,
  History,
  KeyRange,
  KeyValue,
  LeaseGrantReply,
  LeaseGrantRequest,
  PutReply,
  PutRequest,
  RangeReply,
  RangeRequest,
  ReadAsOfReply,
  ReadAsOfRequest,
  TxnOperation,
  TxnOperationReply,
  TxnReply,
  TxnRequest,
  WatchBatch,
  WatchEnd,
  WatchEvent,
  WatchRequest,
  WatchSink,
} from './core/model.ts';
export { isReadOnly, requiresExistingKey } from './core/model.ts';

/** Reads a range in chunks, in key order. */
export interface ScanRequest extends KeyRange {
  /** Return only keys after this key; empty for all keys. */
  readonly after: ByteString;
  /** The revision to read at; 0 for the current one. */
  readonly revision: number;
  /** The maximum number of keys; 0 for no limit. */
  readonly limit: number;
  /** The maximum size of keys and values. The key that reaches the limit is still included. */
  readonly bytesMax: number;
  readonly keysOnly: boolean;
}

export interface ScanReply {
  /** The revision that was read. */
  readonly revision: number;
  readonly kvs: readonly KeyValue[];
  readonly more: boolean;
}

export interface LeaseRequest {
  readonly id: LeaseId;
}

export interface LeaseTimeToLiveRequest extends LeaseRequest {
  /** Whether to return the keys of the lease. */
  readonly keys: boolean;
}

export interface LeaseTimeToLiveReply {
  /** Remaining seconds; -1 if the lease does not exist. */
  readonly ttl: number;
  readonly grantedTtl: number;
  /** The keys attached to the lease, sorted. */
  readonly keys: readonly ByteString[];
}

export interface StateHash {
  readonly hash: number;
  readonly compactRevision: number;
  readonly appliedIndex: number;
}

export interface HistoryHash {
  readonly hash: number;
  /** The hash covers the revisions from `compactRevision` to `hashRevision`. */
  readonly hashRevision: number;
  readonly compactRevision: number;
}

/**
 * The state of a member at one revision, as a backup file, while writes continue. The state stays
 * in memory until the end of the stream, so read the stream to its end or close it.
 */
export interface SnapshotStream {
  readonly stamp: Stamp;
  /** The size of the file. Known from the first part on, and only in etcd's format. */
  readonly totalBytes?: number | undefined;
  /**
   * Returns the next bytes, or undefined at the end. Wait for the result before the next
   * call. @throws RequestError `server_stopped`.
   */
  next(): Promise<Uint8Array | undefined>;
  /** Releases the snapshot. Idempotent. */
  close(): void;
}

/** The revision and term of a response header. */
export interface Stamp {
  readonly revision: number;
  readonly term: number;
}

export interface ReadOptions {
  /** Read the local state of the member, without a quorum. */
  readonly serializable: boolean;
  /** Wait until this revision is applied; 0 to read immediately. */
  readonly minRevision: number;
}

export interface BackupOptions extends ReadOptions {
  /** The caller will call `maintenance.confirmSnapshot` when the file is safe. */
  readonly confirms?: boolean | undefined;
  /**
   * Creates the backup's own secret for signing tokens. The service sets it, unless the store is a
   * gateway.
   */
  readonly generateSecret?: (() => string) | undefined;
}

export type Stamped<Reply> = Reply & { readonly stamp: Stamp };

export interface CompactRequest {
  readonly revision: number;
  /** Wait until the history is deleted. */
  readonly physical: boolean;
  /** Allow a future `revision`, and advance the store to it. */
  readonly advance?: boolean | undefined;
}

export interface MemberAddRequest {
  /** The host:port at which other members reach the new member. */
  readonly peerAddress: string;
  /**
   * If true, the member stays a learner until it is promoted. Otherwise it becomes a voter once it
   * has caught up.
   */
  readonly learner: boolean;
}

export interface MemberChanged {
  readonly members: readonly MemberInfo[];
}

export interface MemberAdded extends MemberChanged {
  readonly member: MemberInfo;
}

export interface MemberRequest {
  readonly memberId: MemberId;
}

export interface MemberAddressRequest extends MemberRequest {
  /** The new member's host:port, or an existing member's new one. */
  readonly peerAddress: string;
}

export interface Alarms {
  readonly alarms: readonly Alarm[];
}

/** Selects the alarms to clear. An undefined field matches any value. */
export interface AlarmSelection {
  readonly memberId: MemberId | undefined;
  readonly alarm: AlarmKind | undefined;
}

/** A plaintext password, or a bcrypt hash imported from another system. */
export type NewPassword = { readonly password: string } | { readonly passwordHash: string };

export interface UserRequest {
  readonly name: string;
}

export interface RoleRequest {
  readonly role: string;
}

export interface NewUserRequest extends UserRequest {
  /** Undefined for a user who logs in only with a certificate. */
  readonly password: NewPassword | undefined;
}

/**
 * The request and the reply of each method that a store runs. The names are those of the protocol.
 */
export interface StoreMethods {
  'kv.range': { request: RangeRequest; reply: RangeReply };
  'kv.scan': { request: ScanRequest; reply: ScanReply };
  'kv.history': { request: ChangesRequest; reply: ChangesReply };
  /**
   * Reads keys as of a past revision or time.
   * @throws RequestError `future_revision`; `cluster_too_old` if the cluster can't look up a time
   * yet.
   */
  'kv.recall': { request: ReadAsOfRequest; reply: ReadAsOfReply };
  /** @throws RequestError `lease_not_found`, `key_not_found`, `no_space`. */
  'kv.put': { request: PutRequest; reply: PutReply };
  'kv.deleteRange': { request: DeleteRangeRequest; reply: DeleteRangeReply };
  /** A transaction without writes is a read. */
  'kv.txn': { request: TxnRequest; reply: TxnReply };
  /**
   * Discards the history before a revision.
   * @throws RequestError `compacted`, `future_revision`.
   */
  'kv.compact': { request: CompactRequest; reply: object };
  /** @throws RequestError `lease_exists`, `no_space`. */
  'lease.grant': { request: LeaseGrantRequest; reply: LeaseGrantReply };
  /**
   * Revokes a lease and deletes its keys at one revision.
   * @throws RequestError `lease_not_found`.
   */
  'lease.revoke': { request: LeaseRequest; reply: object };
  /** Returns a `ttl` of 0 if the lease does not exist. */
  'lease.keepAlive': { request: LeaseRequest; reply: { readonly ttl: number } };
  'lease.timeToLive': { request: LeaseTimeToLiveRequest; reply: LeaseTimeToLiveReply };
  /** Returns the ids, sorted as strings. */
  'lease.list': { request: object; reply: { readonly ids: readonly LeaseId[] } };
  /**
   * Registers a client id. With it, the client can repeat a change without running the change
   * twice.
   */
  'client.register': { request: object; reply: { readonly clientId: string } };
  /** Returns the members that this member knows, or with `linearizable` the current ones. */
  'cluster.members': { request: { readonly linearizable: boolean }; reply: MemberChanged };
  /**
   * Adds a member, which starts as a learner. Membership changes can be sent to any member.
   * @throws RequestError `not_enough_started_members`, `unhealthy_cluster`, `peer_address_exists`,
   * `too_many_learners`, `cluster_too_old`.
   */
  'cluster.memberAdd': { request: MemberAddRequest; reply: MemberAdded };
  /** @throws RequestError `member_not_found`, `not_enough_started_members`, `unhealthy_cluster`. */
  'cluster.memberRemove': { request: MemberRequest; reply: MemberChanged };
  /**
   * Changes the peer address of a member.
   * @throws RequestError `member_not_found`, `peer_address_exists`.
   */
  'cluster.memberUpdate': { request: MemberAddressRequest; reply: MemberChanged };
  /**
   * @throws RequestError `member_not_found`, `not_a_learner`, `learner_not_ready`,
   * `not_enough_started_members`.
   */
  'cluster.memberPromote': { request: MemberRequest; reply: MemberChanged };
  /**
   * Adds a member that replaces another one when it has caught up, in one joint configuration
   * change.
   * @throws RequestError `member_not_found`, `peer_address_exists`, `too_many_learners` (the member
   * is already being replaced), `unhealthy_cluster`, `cluster_too_old`.
   */
  'cluster.memberReplace': { request: MemberAddressRequest; reply: MemberAdded };
  /** Transfers leadership to another voter, and ends when that voter is the leader. */
  'maintenance.moveLeader': { request: { readonly targetId: MemberId }; reply: object };
  'maintenance.alarms': { request: object; reply: Alarms };
  /** Raises an alarm until it is disarmed. */
  'maintenance.arm': { request: Alarm; reply: Alarms };
  /** Clears alarms and returns them. */
  'maintenance.disarm': { request: AlarmSelection; reply: Alarms };
  /** Returns the hash of this member's state. */
  'maintenance.hash': { request: object; reply: StateHash };
  /**
   * Returns the hash of all key versions from the compaction revision to `revision` (0 for the
   * current one) on this member. Members with the same two revisions have the same hash. @throws
   * RequestError `compacted`, `future_revision`.
   */
  'maintenance.hashKv': { request: { readonly revision: number }; reply: HistoryHash };
  /** Frees unused memory. Requests continue meanwhile. Seldom needed. */
  'maintenance.defragment': { request: object; reply: object };
  /**
   * Removes the earlier values of keys. `index` is that of its log entry.
   * @throws RequestError `cluster_too_old`.
   */
  'maintenance.erase': { request: KeyRange; reply: { readonly index: number } };
  /** Adds up memory by folder, for the keys that the user in `authInfo` may read. */
  'maintenance.usage': { request: UsageRequest; reply: UsageReply };
  /**
   * Confirms that a backup was saved. The store is unchanged; the service only records the time.
   */
  'maintenance.confirmSnapshot': { request: object; reply: object };
  'auth.status': {
    request: object;
    reply: { readonly enabled: boolean; readonly revision: number };
  };
  /** The service sets the secret that signs tokens, unless the store is a gateway. */
  'auth.enable': { request: { readonly secret?: string }; reply: object };
  'auth.disable': { request: object; reply: object };
  /** Adds a user. On a member, the service hashes the password before the store sees it. */
  'auth.userAdd': { request: NewUserRequest; reply: object };
  'auth.userDelete': { request: UserRequest; reply: object };
  'auth.userChangePassword': {
    request: UserRequest & { readonly password: NewPassword };
    reply: object;
  };
  'auth.userGrantRole': { request: UserRequest & RoleRequest; reply: object };
  'auth.userRevokeRole': { request: UserRequest & RoleRequest; reply: object };
  /** @throws RequestError `user_not_found`. */
  'auth.userGet': { request: UserRequest; reply: { readonly roles: readonly string[] } };
  'auth.userList': { request: object; reply: { readonly users: readonly string[] } };
  'auth.roleAdd': { request: RoleRequest; reply: object };
  'auth.roleDelete': { request: RoleRequest; reply: object };
  'auth.roleGrantPermission': {
    request: RoleRequest & { readonly permission: AuthPermission };
    reply: object;
  };
  'auth.roleRevokePermission': {
    request: RoleRequest & { readonly range: KeyRange };
    reply: object;
  };
  /** @throws RequestError `role_not_found`. */
  'auth.roleGet': {
    request: RoleRequest;
    reply: { readonly permissions: readonly AuthPermission[] };
  };
  'auth.roleList': { request: object; reply: { readonly roles: readonly string[] } };
}

export type StoreMethod = keyof StoreMethods;
export type RequestOf<Name extends StoreMethod> = StoreMethods[Name]['request'];
export type ReplyOf<Name extends StoreMethod> = StoreMethods[Name]['reply'];

/** Options for {@link Store.run}. Each method ignores those that it doesn't need. */
export interface RunOptions {
  /** See {@link ReadOptions}. */
  readonly serializable?: boolean | undefined;
  readonly minRevision?: number | undefined;
  /**
   * Run the change at most once: a repeated one returns the first reply, or fails with
   * `client_expired` or `reply_evicted` if the reply is no longer stored.
   */
  readonly once?: Once | undefined;
  /** The user whose change the service has authorized. */
  readonly authInfo?: AuthInfo | undefined;
  /**
   * The revision at which the service validated the keys against their schemas. A write under a
   * schema fails with `schema_check_old` if this is missing or the keys have changed since.
   */
  readonly checkedRevision?: number | undefined;
}

/** A handler for each of the store methods in `Names`. */
export type StoreHandlers<Names extends StoreMethod = StoreMethod> = {
  readonly [Name in Names]: (
    request: RequestOf<Name>,
    options: RunOptions,
  ) => Promise<Stamped<ReplyOf<Name>>>;
};

/** The watches of one connection. */
export interface WatchStream {
  /**
   * @param watchId chosen by the caller, unique in this stream.
   * @returns the first revision that the watch delivers.
   * @throws RequestError `watch_id_taken`, `compacted`.
   */
  create(watchId: number, request: WatchRequest): number;
  /** Returns false if the watch does not exist. */
  cancel(watchId: number): boolean;
  /** Permits the watch to deliver more batches. Returns false if the watch does not exist. */
  credit(watchId: number, credits: number): boolean;
  /**
   * Calls `synced` with a revision up to which all of the stream's watches have received all
   * events, immediately if they already have. Never calls back after `close`.
   */
  whenSynced(synced: (revision: number) => void): void;
  /** Returns how many revisions have yet to be searched for a watch; 0 if it is up to date. */
  revisionsBehind(watchId: number): number;
  /** Continues delivery when the sink is ready again. */
  resume(): void;
  close(): void;
}

export interface StoreStatus {
  readonly clusterId: ClusterId;
  /** The store's lineage, by which clients detect a restore; undefined if it isn't known. */
  readonly history?: History | undefined;
  /** See {@link HeartbeatParams.epochsUntil}. */
  readonly epochsUntil?: number | undefined;
  /**
   * Peer addresses where a different store has its own leader (split brain). See `StatusResult`.
   */
  readonly otherStores?: readonly string[] | undefined;
  /** See `StatusResult`. */
  readonly openPeerPort?: 'exposed' | 'trusted' | undefined;
  readonly unverifiedPeerLinks?: number | undefined;
  /** True while files of this member may hold erased values. */
  readonly isErasing?: boolean | undefined;
  /**
   * True until a new member has its cluster's data. Its empty state says nothing about keys or
   * users.
   */
  readonly isAwaitingData?: boolean | undefined;
  /**
   * True while a gateway can't tell whether its cluster was restored, so `clusterId` may be
   * outdated.
   */
  readonly mayBeReplaced?: boolean | undefined;
  readonly memberId: MemberId;
  readonly name: string;
  readonly leaderId: MemberId | undefined;
  readonly isLearner: boolean;
  /** True if requests are refused, because the data contradicts that of other members. */
  readonly isCorrupt: boolean;
  /** Why the member can't serve; undefined while it is healthy. */
  readonly unhealthy: UnhealthyReason | undefined;
  /** True if the member is unhealthy in a way that could make its watches fall behind unnoticed. */
  readonly mayMissChanges?: boolean | undefined;
  /** True if the member has spent seconds receiving a snapshot, or the log that it missed while stopped. */
  readonly isRecovering?: boolean | undefined;
  readonly revision: number;
  readonly term: number;
  readonly lastIndex: number;
  readonly committedIndex: number;
  readonly appliedIndex: number;
  readonly keys: number;
  readonly compactRevision: number;
  readonly watchers: number;
  readonly leases: number;
  readonly stateBytes: number;
  readonly liveBytes: number;
  readonly quotaBytes: number;
  readonly alarms: readonly Alarm[];
  readonly errors: readonly string[];
  readonly unreachable?: readonly UnreachableMember[] | undefined;
  /**
   * Where the members serve their clients and their console. Undefined for a gateway, whose clients
   * cannot reach them.
   */
  readonly clientAddresses?: readonly string[] | undefined;
  readonly clusterVersion: number;
  /** The cluster versions that this build supports. */
  readonly clusterVersions: { readonly lowest: number; readonly highest: number };
}

export interface LeaseOwnership {
  /** The user who granted the lease; empty if it was granted without authentication. */
  readonly owner: string;
  readonly isEmpty: boolean;
}

/** Lets a lock change hands before its release has committed [W-48]. */
export interface Handoffs {
  /** Tells all members that the holder of this entry is done, having seen up to `revision`. */
  announce(key: ByteString, revision: number): void;
  isAnnounced(entry: KeyValue): boolean;
  /**
   * Calls `listener`, possibly immediately, when the release of this entry is announced. The
   * returned function cancels this.
   */
  whenAnnounced(key: ByteString, listener: () => void): () => void;
}

export type PeerAnswer =
  { readonly memberId: MemberId; readonly name: string; readonly text: string } | MissingMember;

/** Questions between the members' services, which bypass the log and need no quorum. */
export interface PeerQuestions {
  answerWith(answer: (question: string) => Promise<string>): void;
  /** Asks every other member. Never rejects. */
  ask(question: string): Promise<PeerAnswer[]>;
}

/**
 * A member's replicated key-value store, as the service sees it. Promises reject only with a
 * RequestError.
 */
export interface Store {
  readonly handoffs: Handoffs;
  readonly questions: PeerQuestions;
  /** Runs a method. The reply has the revision and the term of the data in it. */
  run<Name extends StoreMethod>(
    name: Name,
    request: RequestOf<Name>,
    options?: RunOptions,
  ): Promise<Stamped<ReplyOf<Name>>>;
  /** Returns whether a user may write all keys of a lease, in the applied state of this member. */
  mayUseLease(user: string, id: LeaseId): boolean;
  /** Looks up a lease in the applied state of this member. */
  leaseOwnership(id: LeaseId): LeaseOwnership | undefined;
  /** Returns whether the cluster version checks puts against imported documents. */
  checksPuts(): boolean;
  /** Returns the users and roles in the applied state of this member. */
  auth(): AuthView;
  /** Returns whether the cluster version lets users read the schemas of their own folders. */
  grantsOwnSchemas(): boolean;
  /** Calls back when {@link auth} has changed. The returned function removes the callback. */
  onAuthChange(changed: () => void): () => void;
  /**
   * Returns the state of this member, read with the consistency of `options`.
   * @param format by default Lockstep's own; `etcd` for the database file of an etcd.
   * @throws RequestError `too_many_requests`.
   */
  snapshot(options: BackupOptions, format?: 'etcd'): Promise<SnapshotStream>;
  openWatchStream(sink: WatchSink): WatchStream;
  /** Finds an entry's queue position in this member's applied state. */
  queuePosition(place: Place): Promise<Stamped<QueuePosition>>;
  /** Resolves when the member has applied `revision`. */
  waitForRevision(revision: number): Promise<void>;
  /** Resolves after a linearizable read without keys, which proves that a quorum is available. */
  confirmLeadership(): Promise<Stamp>;
  /** Returns the applied revision and the term. */
  stamp(): Stamp;
  status(): StoreStatus;
  /**
   * Returns the epochs, which map revisions to Raft terms, more cheaply than {@link status}. The
   * array keeps its identity until it changes.
   */
  epochs(): readonly Epoch[] | undefined;
  /** Returns the total size of the versions that writes and snapshots have replaced. Only grows. */
  replacedBytes(): number;
  /** Returns metrics since the process started. */
  readings(): StoreReadings;
  /**
   * Periodically sends this member's request totals to its peers, for cluster-wide request rates.
   */
  shareRequests(totals: () => RequestTotals): void;
}
