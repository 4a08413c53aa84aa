import type { ErrorCode, MemberId } from '@lockstep/client/protocol';
import { promotionsSince } from '../../core/cluster/cluster-version.ts';
import type { MemberRecord, Promotion } from '../../core/cluster/member-table.ts';
import type { MemberChange, MembershipChange } from '../../core/raft/membership.ts';
import type { Raft } from '../../core/raft/raft.ts';
import type { Membership } from '../../core/raft/types.ts';
import type { ChangeRequest } from './change-request.ts';

/** Limit of learners without automatic promotion; etcd's default (max-learners). */
const learnersMax = 1;
/**
 * A learner with this fraction of the leader's log may be promoted (etcd's readyPercentThreshold).
 */
const inSyncFraction = 0.9;

/** The leader's view of the cluster. */
export interface ClusterView {
  /** The leader. */
  readonly self: MemberId;
  readonly membership: Membership;
  readonly members: readonly MemberRecord[];
  readonly clusterVersion: number;
  readonly lastIndex: number;
  /** Returns true if the link to the member is up; always true for the leader. */
  isUp(member: MemberId): boolean;
  /** Returns true if the member is up, and can store and acknowledge entries. */
  countsForQuorum(member: MemberId): boolean;
  /** Returns the highest log index that the member is known to have stored (Raft's matchIndex). */
  match(member: MemberId): number;
  /** Returns true if the learner's quota or disk is too small for the state. */
  isTooSmall(learner: MemberId): boolean;
}

export interface Addition {
  readonly peerAddress: string;
  readonly promotion: Promotion | undefined;
  /** A member to remove in the same change. */
  readonly instead?: MemberId;
}

/**
 * A rejection, or the membership change to propose. `add` has no member ID yet, because that is
 * derived from the proposal's log index.
 */
export type Decision =
  | { readonly refused: ErrorCode }
  | { readonly add: Addition }
  | { readonly change: readonly MemberChange[] }
  | { readonly move: MemberRecord };

/**
 * Decides whether a membership change is allowed now, and which change to propose. The rules and
 * the order of errors are those of etcd with strict-reconfig-check, which cannot be disabled here:
 * no change may cost the cluster its quorum. A learner with automatic promotion is treated as a
 * voter.
 */
export function decide(view: ClusterView, request: ChangeRequest): Decision {
  switch (request.action) {
    case 'add':
      return decideAdd(view, request);
    case 'remove':
      return decideRemove(view, request.memberId);
    case 'update':
      return decideAddressUpdate(view, request);
    case 'promote':
      return decidePromotion(view, request.memberId);
    case 'replace':
      return decideReplace(view, request);
  }
}

function decideAdd(
  view: ClusterView,
  { peerAddress, learner }: { readonly peerAddress: string; readonly learner: boolean },
): Decision {
  const voters = votersAfterPromotions(view);
  const after = voters.length + 1;
  const started = voters.filter((id) => isStarted(view, id)).length;
  // Skip the quorum check when adding a second voter, or a single-member cluster could never grow.
  const isSecondVoter = started === 1 && after === 2;
  if (!learner && !isSecondVoter && started < quorumOf(after)) {
    return { refused: 'not_enough_started_members' };
  }
  if (!voters.every((id) => view.isUp(id))) return { refused: 'unhealthy_cluster' };
  if (isAddressTaken(view, peerAddress)) return { refused: 'peer_address_exists' };
  if (learner && manualLearnerCount(view) >= learnersMax) return { refused: 'too_many_learners' };
  if (!learner && view.clusterVersion < promotionsSince) return { refused: 'cluster_too_old' };
  return { add: { peerAddress, promotion: learner ? undefined : { replaces: '' } } };
}

function decideRemove(view: ClusterView, memberId: MemberId): Decision {
  if (recordOf(view, memberId) === undefined) return { refused: 'member_not_found' };
  const change = [{ action: 'remove', member: memberId }] as const;
  const { voters } = view.membership;
  if (!voters.includes(memberId)) return { change };
  const rest = voters.filter((id) => id !== memberId);
  const started = rest.filter((id) => isStarted(view, id)).length;
  if (started < quorumOf(rest.length)) return { refused: 'not_enough_started_members' };
  // Removing an unreachable member is always safe, because it isn't part of the working quorum.
  if (!view.isUp(memberId)) return { change };
  return keepsQuorum(voters, change, view.countsForQuorum)
    ? { change }
    : { refused: 'unhealthy_cluster' };
}

function decideAddressUpdate(
  view: ClusterView,
  { memberId, peerAddress }: { readonly memberId: MemberId; readonly peerAddress: string },
): Decision {
  const record = recordOf(view, memberId);
  if (record === undefined) return { refused: 'member_not_found' };
  if (isAddressTaken(view, peerAddress, memberId)) return { refused: 'peer_address_exists' };
  return { move: { ...record, peerAddress } };
}

/** Returns the change that promotes a learner, and removes the member that the learner replaces. */
export function decidePromotion(view: ClusterView, memberId: MemberId): Decision {
  const { voters, learners } = view.membership;
  const record = recordOf(view, memberId);
  if (record === undefined) return { refused: 'member_not_found' };
  if (!learners.includes(memberId)) return { refused: 'not_a_learner' };
  const isBehind = view.match(memberId) < inSyncFraction * view.lastIndex;
  if (isBehind || view.isTooSmall(memberId)) return { refused: 'learner_not_ready' };
  const replaces = record.promotion?.replaces ?? '';
  const after = [...voters.filter((id) => id !== replaces), memberId];
  const started = after.filter((id) => id === memberId || isStarted(view, id)).length;
  if (started < quorumOf(after.length)) return { refused: 'not_enough_started_members' };
  const change: MemberChange[] = [{ action: 'addVoter', member: memberId }];
  if (replaces !== '' && recordOf(view, replaces) !== undefined) {
    change.push({ action: 'remove', member: replaces });
  }
  return keepsQuorum(voters, change, view.countsForQuorum)
    ? { change }
    : { refused: 'unhealthy_cluster' };
}

/** Returns true if the working members still form a quorum after the change. */
export function keepsQuorum(
  voters: readonly MemberId[],
  change: readonly MemberChange[],
  works: (member: MemberId) => boolean,
): boolean {
  const after = new Set(voters);
  for (const { action, member } of change) {
    if (action === 'addVoter') after.add(member);
    else after.delete(member);
  }
  return [...after].filter(works).length >= quorumOf(after.size);
}

function decideReplace(
  view: ClusterView,
  { memberId, peerAddress }: { readonly memberId: MemberId; readonly peerAddress: string },
): Decision {
  const old = recordOf(view, memberId);
  if (old === undefined) return { refused: 'member_not_found' };
  // The new member may reuse the address of an unreachable old member.
  const leaves = view.isUp(memberId) ? '' : memberId;
  if (isAddressTaken(view, peerAddress, leaves)) return { refused: 'peer_address_exists' };
  if (view.members.some(({ promotion }) => promotion?.replaces === memberId)) {
    return { refused: 'too_many_learners' };
  }
  const { voters } = view.membership;
  const { promotion } = old;
  // A learner has no vote, so it can be replaced immediately without a quorum check.
  if (!voters.includes(memberId)) return { add: { peerAddress, promotion, instead: memberId } };
  const others = voters.filter((id) => id !== memberId && view.countsForQuorum(id)).length;
  if (others + 1 < quorumOf(voters.length)) return { refused: 'unhealthy_cluster' };
  if (view.clusterVersion < promotionsSince) return { refused: 'cluster_too_old' };
  return { add: { peerAddress, promotion: { replaces: memberId } } };
}

function votersAfterPromotions({ membership, members }: ClusterView): MemberId[] {
  const coming = members
    .filter(({ memberId, promotion }) => {
      return promotion?.replaces === '' && !membership.voters.includes(memberId);
    })
    .map(({ memberId }) => memberId);
  return [...membership.voters, ...coming];
}

function manualLearnerCount({ membership, members }: ClusterView): number {
  return members.filter(
    ({ memberId, promotion }) => membership.learners.includes(memberId) && promotion === undefined,
  ).length;
}

/** Returns true if the member has ever started. An added member has no name until then. */
function isStarted(view: ClusterView, memberId: MemberId): boolean {
  return recordOf(view, memberId)?.name !== '';
}

function isAddressTaken({ members }: ClusterView, address: string, except: MemberId = ''): boolean {
  return members.some(
    ({ memberId, peerAddress }) => peerAddress === address && memberId !== except,
  );
}

function recordOf({ members }: ClusterView, memberId: MemberId): MemberRecord | undefined {
  return members.find((record) => record.memberId === memberId);
}

export function quorumOf(voters: number): number {
  return Math.floor(voters / 2) + 1;
}

/**
 * Returns why a change must not be proposed yet, or undefined. A new voter raises the quorum but
 * cannot acknowledge entries until it has caught up, so it must first be a learner with nine tenths
 * of the log (etcd's rule).
 */
export function promotionRefusal(raft: Raft, change: MembershipChange): string | undefined {
  for (const { action, member } of change.changes) {
    if (action !== 'addVoter' || raft.membership.voters.includes(member)) continue;
    const match = raft.progress?.get(member)?.match ?? 0;
    if (match < 0.9 * raft.lastIndex) {
      return 'can only promote a learner member which is in sync with leader';
    }
  }
  return undefined;
}
