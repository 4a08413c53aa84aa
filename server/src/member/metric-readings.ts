import type { StoreReadings } from '../metrics/metric-types.ts';
import type { Member } from './member.ts';

/** Collects the values of the member's metrics. */
export function readingsOf(member: Member): StoreReadings {
  const { counts } = member.machine;
  const { saved, sent, saveSeconds, receiver } = member.snapshots;
  const { installed } = receiver;
  return {
    leaderChanges: member.leaderTracker.changes,
    proposalsPending: member.proposals.count,
    proposalsFailed: member.proposals.failed,
    slowReadIndexes: member.reads.slowRounds,
    operations: {
      puts: counts.puts,
      ranges: counts.ranges,
      deletes: counts.deletes,
      txns: counts.txns,
    },
    leases: {
      granted: counts.leasesGranted,
      renewed: counts.leasesRenewed,
      revoked: counts.leasesRevoked,
      expired: counts.leasesExpired,
    },
    hashChecks: { passed: counts.hashChecksPassed, mismatches: counts.hashMismatches },
    archiveBytes: member.machine.archive.bytes,
    diskFreeBytes: member.disk.freeBytes,
    earlyDiscards: member.background.compactions.discards.count,
    diskLosses: member.lostEntryTracker.count,
    pendingVoters: member.machine.members.list().filter(({ promotion }) => promotion).length,
    snapshots: { saved, sent, installed, saveSeconds },
    logWriteSeconds: member.wal.writeSeconds,
    watchStreams: member.watchDispatcher.streams,
    watchesBehind: member.watchDispatcher.watchesBehind,
    peers: member.links.peers().map(({ id: memberId, traffic }) => ({
      memberId,
      sentBytes: traffic.sentBytes,
      receivedBytes: traffic.receivedBytes,
      sendFailures: traffic.sendFailures,
      roundTripSeconds: traffic.roundTrip,
      requests: traffic.requests,
    })),
  };
}
