/**
 * The types of the store: keys, requests and replies, watches, users and roles. The core, the
 * `Store` interface and every API use them. Keys and values are byte strings.
 */
import type { ByteString, Epoch, LeaseId, WatchEndReason } from '@lockstep/client/protocol';
import type { AuthRole, AuthUser } from './messages/auth.ts';
import type { KeyRange, KeyValue, WatchEvent, WatchRequest } from './messages/requests.ts';

export type * from './messages/auth.ts';
export { withoutValue } from './messages/reply-pairs.ts';
export type * from './messages/requests.ts';
export { isReadOnly, requiresExistingKey } from './messages/requests.ts';

export const emptyBytes = '' as ByteString;
export const noLease: LeaseId = '0';

export function isTombstone(kv: KeyValue): boolean {
  return kv.version === 0;
}

/** Consecutive events, read like an array. */
export interface Events {
  readonly length: number;
  at(index: number): KeyValue | undefined;
  slice(): readonly KeyValue[];
}

/** Reads the changes to a range, including compacted ones that are still in the archive. */
export interface ChangesRequest extends KeyRange {
  /** The latest revision to return; 0 for the current one. */
  readonly revision: number;
  /** Within `revision` itself, return only keys after this one. */
  readonly after: ByteString;
  /** At least 1. */
  readonly limit: number;
  /** A soft limit on the reply's size: the change that crosses it is still included. */
  readonly bytesMax: number;
  readonly keysOnly: boolean;
}

export interface ChangesReply {
  /** The latest first. */
  readonly events: readonly WatchEvent[];
  readonly more: boolean;
  /** The history is complete after this revision. Keys deleted at or before it may be missing. */
  readonly completeRevision: number;
}

/** Reads a range as it was at a revision or a time, in chunks. */
export interface ReadAsOfRequest extends KeyRange {
  /** 0 if `time` is set. */
  readonly revision: number;
  /** In seconds since 1970; 0 if `revision` is set. */
  readonly time: number;
  /** Return only keys after this key; empty for all keys. */
  readonly after: ByteString;
  readonly bytesMax: number;
}

export interface ReadAsOfReply {
  readonly kvs: readonly KeyValue[];
  /** For each key whose history does not go back that far, its oldest version without the value. */
  readonly unknown: readonly KeyValue[];
  /** The last key of the chunk if more keys follow. */
  readonly after: ByteString | undefined;
  /** False if keys that have since been deleted may be missing. */
  readonly complete: boolean;
}

export interface LeaseGrantRequest {
  /** "0" for a generated id. */
  readonly id: LeaseId;
  /** In seconds. Lower values are raised to the minimum of the store. */
  readonly ttl: number;
}

export interface LeaseGrantReply {
  readonly id: LeaseId;
  readonly ttl: number;
}

/** Selects the events of a watch and their content. */
export type WatchSpec = Omit<WatchRequest, 'startRevision' | 'progressNotify' | 'credits'>;

/**
 * The events of one revision. Watches with the same events share one batch, so that an API encodes
 * it once.
 */
export interface WatchBatch {
  readonly revision: number;
  /** May be empty at the end of a revision that is delivered in parts. */
  readonly events: readonly WatchEvent[];
  /** True if the next batch continues this revision. */
  readonly more: boolean;
}

export interface WatchEnd {
  readonly reason: WatchEndReason;
  /**
   * Set with `permission_denied` if only the token is refused: the client can log in again and
   * resume.
   */
  readonly needsLogin?: boolean;
  /**
   * The start revision for a new watch. If the requested revision is compacted, this is the oldest
   * available one.
   */
  readonly resumeRevision: number;
  readonly compactRevision: number | undefined;
}

/**
 * Receives the events of all watches of one connection. The methods must not throw or call the
 * store.
 */
export interface WatchSink {
  /** If true, watches wait for a new leader instead of ending with `no_leader`. */
  readonly staysWithoutLeader?: boolean;
  /**
   * True if the client detects a restored or replaced store itself, by comparing store IDs when it
   * connects, and then rereads its keys.
   */
  readonly comparesHistory?: boolean;
  /**
   * Returns false while the connection cannot take more events, for instance because its socket
   * buffer is full. Call `resume` of the stream when it can.
   */
  ready(): boolean;
  /**
   * Delivers a revision, or a part of a revision with many events, to these watches. The revisions
   * of a watch only increase.
   */
  events(watchIds: readonly number[], batch: WatchBatch): void;
  /** These watches have received all events up to `revision`. */
  progress(watchIds: readonly number[], revision: number): void;
  ended(watchId: number, end: WatchEnd): void;
}

/**
 * The store's lineage, used to detect that it was wiped, restored or rolled back. A cluster whose
 * members all lost their data keeps its cluster ID, which depends only on the initial members, but
 * gets a new history ID because its revisions start over.
 */
export interface History {
  /** The history ID. Empty until the leader assigns it, which requires cluster version 4. */
  readonly id: string;
  /** The clusters whose state was restored into this one, the latest first. */
  readonly formerClusterIds: readonly string[];
  /**
   * Recent terms, oldest first. A store whose disks were rolled back keeps its ID but continues
   * with a different term.
   */
  readonly epochs: readonly Epoch[];
}

/** The combined permissions of a user's roles. */
export interface AuthPermissions {
  /** The user has all permissions, including administration. */
  readonly isRoot: boolean;
  permits(action: 'read' | 'write', range: KeyRange): boolean;
  /** Returns the parts of a range that the user may read, in key order. */
  readableParts(range: KeyRange): readonly KeyRange[];
  /**
   * Returns true if the user may write every key in a set.
   * @param keyFrom returns the set's first key at or after `start`.
   */
  mayWriteAll(keyFrom: (start: string) => string | undefined): boolean;
}

/** An immutable snapshot of users, roles and permissions. */
export interface AuthView {
  readonly enabled: boolean;
  readonly revision: number;
  /** The key that signs tokens, the same on every member; empty while auth is disabled. */
  readonly secret: string;
  user(name: string): AuthUser | undefined;
  role(name: string): AuthRole | undefined;
  /** Sorted. */
  userNames(): readonly string[];
  /** Sorted. */
  roleNames(): readonly string[];
  /** An unknown user has no permissions. */
  permissionsOf(name: string): AuthPermissions;
}

/**
 * The user for whom a change is proposed while auth is enabled, and the auth revision at which it
 * was authorized. If the revision has changed when the change is applied, it is refused with
 * `auth_revision_old`.
 */
export interface AuthInfo {
  readonly user: string;
  readonly authRevision: number;
}
