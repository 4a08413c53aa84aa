import type { MemberId, Membership } from './types.ts';

export interface MemberChange {
  readonly action: 'addVoter' | 'addLearner' | 'remove';
  readonly member: MemberId;
}

/** The payload of a `membership` entry. An empty change leaves the joint configuration. */
export interface MembershipChange {
  readonly changes: readonly MemberChange[];
  /**
   * `auto` uses a joint configuration only for several changes. `joint` always uses one and leaves
   * it automatically. `explicit` always uses one and stays in it until an empty change.
   */
  readonly transition: 'auto' | 'joint' | 'explicit';
  /** Name and address of a new member; opaque to the core. */
  readonly context: string;
}

export const leaveJoint: MembershipChange = { changes: [], transition: 'auto', context: '' };

export const emptyMembership: Membership = {
  voters: [],
  outgoing: [],
  learners: [],
  learnersNext: [],
  autoLeave: false,
};

export function membershipOf(
  voters: readonly MemberId[],
  learners: readonly MemberId[] = [],
): Membership {
  return { ...emptyMembership, voters: sorted(voters), learners: sorted(learners) };
}

export function isJoint(membership: Membership): boolean {
  return membership.outgoing.length > 0;
}

export function hasSoleVoter(membership: Membership): boolean {
  return membership.voters.length === 1 && !isJoint(membership);
}

export function isVoter(membership: Membership, member: MemberId): boolean {
  return membership.voters.includes(member) || membership.outgoing.includes(member);
}

export function isMember(membership: Membership, member: MemberId): boolean {
  return isVoter(membership, member) || membership.learners.includes(member);
}

export function allMembers(membership: Membership): MemberId[] {
  return sorted([
    ...new Set([...membership.voters, ...membership.outgoing, ...membership.learners]),
  ]);
}

/**
 * Returns the new membership, or the reason if the change is refused (paper section 6). A change of
 * one voter needs no joint configuration: every majority of the old voters overlaps every majority
 * of the new ones (thesis 4.1).
 */
export function changeMembership(
  current: Membership,
  change: MembershipChange,
): Membership | { readonly refused: string } {
  if (change.changes.length === 0) return leaveJointConfig(current);
  if (isJoint(current))
    return { refused: 'the cluster must leave the joint configuration before the next change' };
  const next = withChanges(current, change.changes);
  if (next.voters.length === 0) return { refused: 'a cluster needs at least one voter' };
  const moved = symmetricDifference(current.voters, next.voters);
  if (change.transition === 'auto' && moved <= 1 && change.changes.length === 1) {
    // Without a joint configuration, a demoted voter becomes a learner immediately.
    return {
      ...next,
      learners: sorted([...next.learners, ...next.learnersNext]),
      learnersNext: [],
    };
  }
  return { ...next, outgoing: current.voters, autoLeave: change.transition !== 'explicit' };
}

function leaveJointConfig(current: Membership): Membership | { readonly refused: string } {
  if (!isJoint(current)) return { refused: 'there is no joint configuration to leave' };
  return {
    voters: current.voters,
    outgoing: [],
    learners: sorted([...current.learners, ...current.learnersNext]),
    learnersNext: [],
    autoLeave: false,
  };
}

function withChanges(current: Membership, changes: readonly MemberChange[]): Membership {
  const voters = new Set(current.voters);
  const learners = new Set(current.learners);
  const learnersNext = new Set<MemberId>();
  for (const { action, member } of changes) {
    learners.delete(member);
    learnersNext.delete(member);
    if (action === 'addVoter') voters.add(member);
    else voters.delete(member);
    // A demoted voter is still an outgoing voter: it becomes a learner when the joint configuration
    // is left.
    if (action === 'addLearner') {
      (current.voters.includes(member) ? learnersNext : learners).add(member);
    }
  }
  return {
    voters: sorted([...voters]),
    outgoing: [],
    learners: sorted([...learners]),
    learnersNext: sorted([...learnersNext]),
    autoLeave: false,
  };
}

function symmetricDifference(left: readonly MemberId[], right: readonly MemberId[]): number {
  const onlyLeft = left.filter((member) => !right.includes(member)).length;
  const onlyRight = right.filter((member) => !left.includes(member)).length;
  return onlyLeft + onlyRight;
}

function sorted(members: readonly MemberId[]): MemberId[] {
  return [...members].sort();
}

/** Encodes a change as ASCII JSON, so that each character is one byte. */
export function encodeChange(change: MembershipChange): Uint8Array {
  const json = JSON.stringify(change).replace(
    /[^\x20-\x7e]/g,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
  return Uint8Array.from(json, (character) => character.charCodeAt(0));
}

export function decodeChange(payload: Uint8Array): MembershipChange {
  let json = '';
  for (const byte of payload) json += String.fromCharCode(byte);
  // The cast is safe: `encodeChange` wrote the payload, and checksums protect it.
  return JSON.parse(json) as MembershipChange;
}
