/** Creates a new cluster with the state of an old cluster that has lost its quorum. */
import { historyVersion } from '../core/cluster/cluster-version.ts';
import type { MemberRecord } from '../core/cluster/member-table.ts';
import { restoredHistory } from '../core/cluster/store-lineage.ts';
import { decodeChange } from '../core/raft/membership.ts';
import type { Machine } from '../core/state-machine.ts';
import type { Recovered } from '../member/bootstrap.ts';
import { termAt, termStepMax } from '../member/cluster-time.ts';
import {
  clusterIdOf,
  type InitialMember,
  memberIdOf,
} from '../member/membership/cluster-identity.ts';

/** An amount to add to the revision, or `clock` to derive the revision from the current time. */
export type RevisionBump = number | 'clock';

/**
 * The amount that a restore of several members adds to the revision. As etcd recommends, it is
 * large enough that none of the old cluster's revisions is reused.
 */
export const revisionBumpDefault = 1_000_000_000;

/** A revision can't be derived from the clock, because the data is ahead of it. */
export class ClockBehindError extends RangeError {}

/**
 * Returns the bump that raises `revision` to one derived from the current time. Like terms, that
 * number grows faster than a store can write, so it is ahead of every cluster created earlier.
 * @throws ClockBehindError if the clock is not ahead of the revision.
 */
function bumpToClock(revision: number, wallMs: number): number {
  const target = termAt(wallMs) + Math.floor(((wallMs % 1000) * termStepMax) / 1000);
  if (target > revision) return target - revision;
  throw new ClockBehindError(
    `the system clock (${new Date(wallMs).toISOString()}) corresponds to revision ${target}, but ` +
      `the data is already at revision ${revision}. Fix the clock or, if it is correct and an earlier ` +
      `restore has raised the revision, pass --bump-revision ${revisionBumpDefault}`,
  );
}

/** Returns the IDs for a new single-member cluster. They are unique to the data directory. */
export function singleMemberIds(
  member: InitialMember,
  formerClusterId: string,
  directoryId: string,
): { readonly clusterId: string; readonly memberIds: readonly [string] } {
  const clusterId = clusterIdOf([member], `recovered ${formerClusterId} ${directoryId}`);
  return { clusterId, memberIds: [memberIdOf(member, clusterId)] };
}

export interface StateFingerprint {
  readonly clusterId: string;
  readonly index: number;
  readonly term: number;
  readonly hash: number;
  readonly chunkBytes: number;
}

/**
 * Derives the ids of a restored cluster. Members that restore the same backup with the same members
 * and token get the same ids. A member that was started without a restore, or restored by a build
 * that does not raise the cluster version, gets other ids and cannot join by mistake.
 */
export function restoredIds(
  members: readonly InitialMember[],
  token: string,
  state: StateFingerprint & { readonly revisionBump: number },
): { readonly clusterId: string; readonly memberIds: readonly string[] } {
  const { index, term, hash, chunkBytes, revisionBump } = state;
  const from = [state.clusterId, index, term, hash, chunkBytes, revisionBump].join(' ');
  const clusterId = clusterIdOf(members, `${token} restored at version ${historyVersion} ${from}`);
  return { clusterId, memberIds: members.map((member) => memberIdOf(member, clusterId)) };
}

export function recordsOf(
  members: readonly InitialMember[],
  memberIds: readonly string[],
): MemberRecord[] {
  return members.map(({ name, address }, at) => ({
    memberId: memberIds[at] ?? '',
    name,
    peerAddress: address,
    clientAddress: '',
    directoryId: '',
  }));
}

export interface NewClusterOptions {
  /** The old cluster's ID. The new cluster records it so that existing clients can keep working. */
  readonly clusterId: string;
  /**
   * Whether to keep the replies stored for deduplicating retries. They are ordered by log index, so
   * they are only valid after a recovery, which continues the old log.
   */
  readonly keepsReplies: boolean;
  /**
   * Added to the revision, so that no revision of the old cluster is reused. The history is then
   * compacted, so that watches and reads of old revisions fail. 0 keeps revision and history.
   */
  readonly bump: RevisionBump;
  readonly wallMs?: number;
}

/**
 * Turns the state of an old cluster into that of a new one with other members. It works in place,
 * because a full store leaves no memory for a copy.
 * @throws RangeError if the revision becomes too large.
 */
export function startNewCluster(
  machine: Machine,
  members: readonly MemberRecord[],
  { clusterId, keepsReplies, bump, wallMs = Date.now() }: NewClusterOptions,
): void {
  for (const { memberId } of machine.members.list()) machine.members.remove(memberId);
  for (const record of members) machine.members.set(record);
  machine.alarms.restore([]);
  machine.hashCheck.restore({ check: 0, reports: [] });
  if (!keepsReplies) machine.replies.restore([]);
  // Older cluster versions cannot store former cluster IDs.
  machine.raiseClusterVersion(historyVersion);
  machine.history = restoredHistory(clusterId, machine.history);
  // Reset the index of the last erasure, which refers to the old cluster's log.
  machine.marks = { ...machine.marks, erasedIndex: 0 };
  if (bump === 0) return;
  const revisionBump = bump === 'clock' ? bumpToClock(machine.store.revision, wallMs) : bump;
  const revision = machine.store.revision + revisionBump;
  if (!Number.isSafeInteger(revision)) {
    const most = Number.MAX_SAFE_INTEGER - machine.store.revision;
    throw new RangeError(
      `cannot bump revision ${machine.store.revision} by ${revisionBump}: the maximum is ${most}`,
    );
  }
  machine.continueAt(revision);
}

/**
 * Applies all entries of a log, including entries that the member does not know to be committed.
 * The lost majority may have acknowledged these entries; if it did not, applying them only
 * completes a request without a response.
 * @returns the end of the log, and the number of entries not known to be committed.
 */
export function applyWholeLog({ machine, raft }: Pick<Recovered, 'machine' | 'raft'>): {
  readonly index: number;
  /** The member's current term, which may be later than that of its last entry. */
  readonly term: number;
  readonly lastTerm: number;
  readonly uncommitted: number;
} {
  const { hardState, snapshot, entries } = raft;
  let { index, term } = snapshot;
  let uncommitted = 0;
  for (const entry of entries) {
    if (entry.kind === 'membership') machine.applyMembership(decodeChange(entry.payload));
    else if (entry.payload.length > 0) machine.apply(entry.payload, entry.index);
    if (entry.index > hardState.commit) uncommitted++;
    ({ index, term } = entry);
  }
  return { index, term: Math.max(term, hardState.term), lastTerm: term, uncommitted };
}
