import { limits } from '@lockstep/client/internal/protocol';
import type { MemberConfig } from '../config/config.ts';
import type { Clock, Disk, PeerNetwork } from '../io-interfaces.ts';
import { type BootstrapOptions, existingMember, type Recovered } from '../member/bootstrap.ts';
import type { MemberEvents } from '../member/log-events.ts';
import { clusterIdOf, memberIdOf } from '../member/membership/cluster-identity.ts';
import { type ClusterMember, lookUpCluster } from '../member/membership/cluster-lookup.ts';
import type { MemberOptions } from '../member/options.ts';

/**
 * The options that differ between members with the same configuration, or between starts of a
 * member.
 */
export interface InstanceOptions {
  /** host:port at which others connect to the member, with the port that was bound. */
  readonly clientAddress: string;
  readonly peerAddress: string;
  /** See {@link MemberOptions}. */
  readonly seed: number;
  readonly incarnation: number;
  readonly stateBytesMax?: number | undefined;
  readonly peerPort?: MemberOptions['peerPort'];
}

const mebibyte = 1024 * 1024;
const callTimeoutMs = 5_000;

/**
 * Returns the options for opening or creating a data directory.
 * @param directoryId the ID for a new directory.
 * @param assigned the IDs of a member that joins a running cluster; undefined for a founding
 * member.
 */
export function bootstrapOptions(
  config: MemberConfig,
  directoryId: string,
  wal: Pick<BootstrapOptions, 'monotonicMs' | 'walFailed'>,
  assigned?: ClusterMember,
): BootstrapOptions {
  const { walSegmentBytes: segmentBytes, name, clusterVersionMax } = config;
  const token = config.join === undefined ? config.initialClusterToken : undefined;
  if (assigned !== undefined) {
    const { clusterId, memberId, members } = assigned;
    const identity = { clusterId, memberId, directoryId, name, token };
    return { identity, members, founding: false, segmentBytes, clusterVersionMax, ...wal };
  }
  const clusterId = clusterIdOf(config.initialCluster, config.initialClusterToken);
  const members = config.initialCluster.map((entry) => ({
    memberId: memberIdOf(entry, clusterId),
    name: entry.name,
    peerAddress: entry.address,
    clientAddress: '',
    directoryId: '',
  }));
  return {
    identity: { clusterId, memberId: foundingIdOf(config), directoryId, name, token },
    members,
    founding: true,
    segmentBytes,
    clusterVersionMax,
    ...wal,
  };
}

/** Returns the id that the member has if it founds a cluster with these settings. */
export function foundingIdOf(config: MemberConfig): string {
  const { initialCluster, initialClusterToken, peerAdvertise } = config;
  const own = initialCluster.find(({ address }) => address === peerAdvertise);
  return own === undefined ? '' : memberIdOf(own, clusterIdOf(initialCluster, initialClusterToken));
}

/** Timeout for the first response from another member. */
const joinTimeoutMs = 20_000;

/**
 * Finds the ids of a member that joins a running cluster, in its data directory or from the other
 * members. Resolves with undefined for a founding member.
 * @throws DataDirectoryError
 */
export function findMemberIds(
  config: MemberConfig,
  { disk, ...ports }: { readonly disk: Disk; readonly clock: Clock; readonly network: PeerNetwork },
  peerAddress: string,
  done: (error: Error | undefined, assigned?: ClusterMember) => void,
): void {
  const { join: addresses, name } = config;
  if (addresses === undefined) return done(undefined);
  const found = existingMember(disk);
  if (found !== undefined) return done(undefined, found);
  lookUpCluster(ports, { addresses, peerAddress, name, timeoutMs: joinTimeoutMs }, done);
}

export function memberOptions(
  config: MemberConfig,
  { identity, machine }: Recovered,
  instance: InstanceOptions,
  events: MemberEvents,
): MemberOptions {
  const tickMs = config.heartbeatMs;
  return {
    name: identity.name,
    memberId: identity.memberId,
    clusterId: identity.clusterId,
    directoryId: identity.directoryId,
    initialCluster: machine.members
      .list()
      .map(({ name, peerAddress }) => (name === '' ? peerAddress : `${name}=${peerAddress}`))
      .sort()
      .join(),
    ...instance,
    tickMs,
    callTicks: Math.ceil(callTimeoutMs / tickMs),
    raft: {
      electionTicks: Math.ceil(config.electionMs / tickMs),
      heartbeatTicks: 1,
      preVote: true,
      checkQuorum: true,
      inflightMessagesMax: 256,
      inflightBytesMax: 16 * mebibyte,
      // Small enough to cross a slow link within an election timeout.
      messageBytesMax: mebibyte / 8,
      commitBytesMax: mebibyte / 2,
      uncommittedBytesMax: config.uncommittedBytesMax,
    },
    retention: { entries: config.logEntriesKept, bytes: config.logBytesKept },
    snapshotBytesMin: config.snapshotBytesMin,
    quotaBytes: config.quotaBytes,
    autoCompaction: {
      mode: config.autoCompactionMode,
      retentionTicks: Math.ceil(config.autoCompactionRetentionMs / tickMs),
      revisions: config.autoCompactionRevisions,
      everyTicks: Math.ceil(compactionEveryMs(config) / tickMs),
    },
    archiveBytes: config.archiveBytes,
    archiveRetentionMs: config.archiveRetentionMs ?? 0,
    hashCheckTicks: Math.ceil(config.hashCheckMs / tickMs),
    events,
  };
}

export function requestLimitsOf({ maxRequestBytes, maxTxnOps }: MemberConfig): {
  readonly bytesMax: number;
  readonly operationsMax: number;
} {
  return {
    bytesMax: maxRequestBytes ?? limits.requestBytesMax,
    operationsMax: maxTxnOps ?? limits.txnOperationsMax,
  };
}

/**
 * Returns the compaction interval: 5 s in `revision` mode, or a tenth of the retention (1 s to 5
 * min) in `periodic` mode.
 */
function compactionEveryMs(config: MemberConfig): number {
  const { autoCompactionMode, autoCompactionRetentionMs } = config;
  if (autoCompactionMode === 'revision') return 5_000;
  return Math.max(1_000, Math.min(5 * 60_000, autoCompactionRetentionMs / 10));
}
