import type { ClusterId, Header, KeySelector, MemberId, WireKeyValue } from './model.ts';

export interface WireEvent {
  readonly type: 'put' | 'delete';
  /** For a delete: the key, with the revision of the delete as modRevision. */
  readonly kv: WireKeyValue;
  /** The previous key-value pair, if `prevKv` was set and that revision is not compacted. */
  readonly prevKv?: WireKeyValue | undefined;
}

export interface WatchCreateParams extends KeySelector {
  /**
   * Several selectors instead of one. An event that matches more than one selector is delivered
   * once.
   */
  readonly ranges?: readonly KeySelector[] | undefined;
  /** Filter out put or delete events. */
  readonly noPut?: boolean | undefined;
  readonly noDelete?: boolean | undefined;
  readonly keysOnly?: boolean | undefined;
  /** Send `watch.progress` periodically while there are no events. */
  readonly progressNotify?: boolean | undefined;
  /** Split the events of a revision into several notifications if they exceed 256 KiB. */
  readonly fragment?: boolean | undefined;
  /** Deliver this many revisions, then wait for `watch.credit`; absent: no limit. */
  readonly credits?: number | undefined;
  /** The first revision to deliver; 0 or absent: the next revision. */
  readonly startRevision?: number | undefined;
  /** Must be unique on the connection; absent: the member chooses an id. */
  readonly watchId?: number | undefined;
  /** Include the previous key-value pair in events. */
  readonly prevKv?: boolean | undefined;
  /** Wait until the member has applied this revision. */
  readonly minRevision?: number | undefined;
}

export interface WatchCreateResult {
  readonly header: Header;
  readonly watchId: number;
  readonly startRevision: number;
}

export interface WatchCancelParams {
  readonly watchId: number;
}

export interface WatchCreditParams {
  readonly watchId: number;
  readonly credits: number;
}

export interface WatchCreditResult {
  readonly header: Header;
  readonly credited: boolean;
}

/** All events up to the revision in the header have been sent to all watches of the connection. */
export interface WatchProgressResult {
  readonly header: Header;
}

export interface WatchCancelResult {
  readonly header: Header;
  /** False if the watch does not exist, for example because it has just ended. */
  readonly canceled: boolean;
}

export type WatchEndReason =
  'compacted' | 'no_leader' | 'server_stopped' | 'slow_consumer' | 'corrupt' | 'permission_denied';

/**
 * Notification `watch.events`: events of one revision, sent once for all watches of the connection
 * that match the same events.
 */
export interface WatchEventsParams {
  readonly watchIds: readonly number[];
  readonly revision: number;
  readonly events: readonly WireEvent[];
  /** True if more events of this revision follow; only for a watch with `fragment`. */
  readonly fragment?: boolean | undefined;
}

/** Notification `watch.progress`: all events up to `revision` have been sent to these watches. */
export interface WatchProgressParams {
  readonly watchIds: readonly number[];
  readonly revision: number;
}

export interface WatchEndParams {
  readonly watchId: number;
  readonly reason: WatchEndReason;
  /**
   * The revision at which a new watch should start to miss no events; for `compacted`, the oldest
   * available revision.
   */
  readonly resumeRevision: number;
  /** Only for `compacted`: the revision up to which history has been discarded. */
  readonly compactRevision?: number | undefined;
}

/** The term of a leader, and the first revision that it could write. */
export interface Epoch {
  readonly term: number;
  readonly revision: number;
}

/**
 * Notification `heartbeat`: sent immediately on a new connection, then at intervals of at most 2.5
 * s.
 */
export interface HeartbeatParams {
  readonly clusterId: ClusterId;
  readonly memberId: MemberId;
  readonly revision: number;
  /** Whether the member has a leader. Always false while the member is `unhealthy`. */
  readonly hasLeader: boolean;
  /**
   * Why the member cannot do its job, as in its status. Clients should look for another member
   * [W-17].
   */
  readonly unhealthy?: string | undefined;
  /**
   * Identifies the store's lineage. A different ID for the same cluster means that all members lost
   * their data and revisions started over.
   */
  readonly historyId?: string | undefined;
  /** The clusters whose backup was restored into this one, the latest first. */
  readonly formerClusterIds?: readonly ClusterId[] | undefined;
  /**
   * The latest terms, oldest first. Only in the first heartbeat of a connection, and when they have
   * changed [W-16].
   */
  readonly epochs?: readonly Epoch[] | undefined;
  /** From a gateway: the revision up to which it knows the terms. */
  readonly epochsUntil?: number | undefined;
  /**
   * True while a gateway cannot tell whether the cluster was replaced. A client must not draw
   * conclusions from the ids.
   */
  readonly mayBeReplaced?: boolean | undefined;
  /**
   * Always true: the member supports the `turn` parameter and the `watch.turn` method. The client
   * rejects a server that omits it.
   */
  readonly offersTurns?: boolean | undefined;
  /** True if the member supports the `handoff` and `handoffAfter` parameters [W-48]. */
  readonly offersHandoff?: boolean | undefined;
  /** Set if the member accepts frames larger than `limits.frameBytesMax` [W-9]. */
  readonly frameBytesMax?: number | undefined;
}
