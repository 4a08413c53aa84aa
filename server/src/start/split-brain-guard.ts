/**
 * Decides whether a starting member may serve, based on what is running at the other peer
 * addresses.
 */
import { describeMember, expectsMemberAt } from '../member/membership/foreign-peers.ts';
import type { PeerInfo } from '../member/peers/frame.ts';
import { joinAdvice } from '../member/peers/links.ts';

export interface StartingMember {
  readonly self: PeerInfo;
  /** True if the member needs no other member to elect a leader. */
  readonly isAlone: boolean;
  /** The peer addresses in its member table, excluding learners that await promotion. */
  readonly knownPeers: readonly string[];
  /** The peer addresses in its settings. */
  readonly listed: readonly string[];
  /** Set if the member must not create a cluster of its own. */
  readonly whyNoBootstrap?: string | undefined;
  /** Set if it must not create one with other members either. */
  readonly whyNoNewCluster?: string | undefined;
}

export type Verdict =
  | { readonly kind: 'serve' }
  /**
   * After `stop`, the next start checks again. `stayDown` persists until an operator intervenes.
   */
  | { readonly kind: 'stop' | 'stayDown'; readonly sentence: string };

const serve: Verdict = { kind: 'serve' };

export function decideStart(starter: StartingMember, others: readonly PeerInfo[]): Verdict {
  if (starter.self.stage === 'empty') return decideForEmpty(starter, others);
  if (starter.self.stage === 'restored') return decideForRestored(starter, others);
  return decideForRestart(starter, others);
}

/**
 * Decides for a member without data. One with peers can't cause split brain, because it can't create
 * a cluster without all of them; see `EmptyDiskVoteGuard`.
 */
function decideForEmpty(starter: StartingMember, others: readonly PeerInfo[]): Verdict {
  const { self, isAlone, whyNoBootstrap, whyNoNewCluster } = starter;
  const conflict = others.find(hasServed);
  if (conflict === undefined) {
    const sentence = (isAlone ? whyNoBootstrap : undefined) ?? whyNoNewCluster;
    return sentence === undefined ? serve : { kind: 'stop', sentence };
  }
  if (!isAlone) return serve;
  const sentence =
    `${self.name} has no data, and starting it would cause split brain: ${describeMember(conflict)} ` +
    `belongs to a cluster that already has a member at this address. ${joinAdvice(self)}`;
  return { kind: 'stayDown', sentence };
}

function decideForRestored(
  { self, isAlone }: StartingMember,
  others: readonly PeerInfo[],
): Verdict {
  const conflicts = others.filter((other) =>
    isAlone ? other.stage !== 'empty' : hasServed(other) && other.clusterId !== self.clusterId,
  );
  if (conflicts.length === 0) return serve;
  const start = `${self.name} was restored or recovered, and starting it would cause split brain`;
  const led = conflicts.find(({ stage }) => stage === 'led');
  if (led !== undefined) {
    const sentence = `${start}: ${describeMember(led)} belongs to a cluster that is still running. ${joinAdvice(self)}`;
    return { kind: 'stayDown', sentence };
  }
  // Stop even though the other members have no leader, because they may elect one at any moment.
  const sentence =
    `${start} with ${conflicts.map(describeMember).join(' and ')}. Stop all other members, restart this ` +
    'one, and then add the others with "lockstep member add NAME --peer-address HOST:PORT"';
  return { kind: 'stop', sentence };
}

function decideForRestart(starter: StartingMember, others: readonly PeerInfo[]): Verdict {
  const { self } = starter;
  if (others.some((other) => isOwnClusterRunning(other, self))) return serve;
  const successor = others.find((other) => hasServed(other) && supersedes(other, starter));
  if (successor === undefined) return serve;
  const sentence =
    `${self.name} has data from a cluster that has been replaced: ${describeMember(successor)} ` +
    `was restored or recovered and has been in service since. ${joinAdvice(self)}`;
  return { kind: 'stayDown', sentence };
}

/** Returns true if `self`'s cluster kept running without it, as during a rolling restart. */
export function isOwnClusterRunning(other: PeerInfo, self: PeerInfo): boolean {
  return other.clusterId === self.clusterId && ['led', 'leaderless'].includes(other.stage);
}

function hasServed({ stage }: PeerInfo): boolean {
  return stage !== 'empty' && stage !== 'restored';
}

/**
 * Returns true if `other` was restored to replace `self`'s cluster, not necessarily from that
 * cluster's backup. An etcd snapshot may name no former cluster, leaving `member add` as the only
 * sign.
 */
function supersedes(other: PeerInfo, { self, knownPeers, listed }: StartingMember): boolean {
  const lineage = [self.clusterId, ...self.formerClusterIds];
  if (lineage.includes(other.clusterId)) return false;
  const isAwaited = expectsMemberAt(other, self.address);
  if (knownPeers.includes(other.address)) return isAwaited || other.formerClusterIds.length > 0;
  // A peer outside the member table needs more evidence, because an unrelated cluster can add a
  // wrong address, or take over one that the settings still list.
  const isRelated = other.formerClusterIds.some((id) => lineage.includes(id));
  return isRelated ? other.stage === 'led' : isAwaited && listed.includes(other.address);
}
