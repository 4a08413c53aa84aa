/** What a member knows about itself and its peers before it probes them. */
import type { MemberConfig } from '../config/config.ts';
import { isUntouched, latestMembers, type Recovered } from '../member/bootstrap.ts';
import { peerInfoDefaults } from '../member/membership/probe-peer-clusters.ts';
import type { MemberStage, PeerInfo } from '../member/peers/frame.ts';
import type { StartingMember } from './split-brain-guard.ts';

/** @param recovered undefined if the data directory is empty. */
export function startingMemberOf(
  config: MemberConfig,
  address: string,
  recovered: Recovered | undefined,
): StartingMember {
  const self: PeerInfo = {
    ...peerInfoDefaults,
    name: config.name,
    address,
    clusterId: '',
    stage: 'empty',
  };
  const listed = configuredPeers(config);
  if (recovered === undefined) {
    const isAlone = config.join === undefined && config.initialCluster.length === 1;
    return { self, isAlone, knownPeers: [], listed };
  }
  const { clusterId, memberId } = recovered.identity;
  const { formerClusterIds } = recovered.machine.history;
  const knownPeers = latestMembers(recovered)
    .filter((member) => member.memberId !== memberId && member.promotion === undefined)
    .map(({ peerAddress }) => peerAddress);
  return {
    self: { ...self, clusterId, formerClusterIds, stage: stageOf(recovered) },
    isAlone: knownPeers.length === 0,
    knownPeers,
    listed,
  };
}

/** Returns the peer addresses in the settings. */
function configuredPeers({ join, initialCluster }: MemberConfig): readonly string[] {
  return join ?? initialCluster.map(({ address }) => address);
}

function stageOf(recovered: Recovered): MemberStage {
  const { identity, machine, raft } = recovered;
  if (identity.origin === undefined) return isUntouched(recovered) ? 'empty' : 'starting';
  const isRegistered = machine.members.get(identity.memberId)?.directoryId !== '';
  return isRegistered || raft.entries.length > 0 ? 'starting' : 'restored';
}
