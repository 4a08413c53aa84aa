import type { GrpcCallReading } from '../../metrics/readings.ts';
import type { Labels } from './exposition.ts';
import { flag, type Row } from './exposition.ts';

/** Metrics under etcd's names, so that dashboards and alerts for etcd work. */
export const etcdRows: readonly Row[] = [
  {
    name: 'etcd_server_has_leader',
    type: 'gauge',
    help: 'Whether a leader exists: 1 if so, 0 if not.',
    read: ({ status }) => flag(status.leaderId !== undefined),
  },
  {
    name: 'etcd_server_is_leader',
    type: 'gauge',
    help: 'Whether this member is the leader.',
    read: ({ status }) => flag(status.leaderId === status.memberId),
  },
  {
    name: 'etcd_server_is_learner',
    type: 'gauge',
    help: 'Whether this member is a learner.',
    read: ({ status }) => flag(status.isLearner),
  },
  {
    name: 'etcd_server_id',
    type: 'gauge',
    help: 'Always 1; the label is the id of this member.',
    read: ({ status }) => [{ labels: { server_id: status.memberId }, value: 1 }],
  },
  {
    name: 'etcd_server_version',
    type: 'gauge',
    help: "Always 1; the label is the version of etcd's API that this member supports.",
    read: ({ etcd }) => [{ labels: { server_version: etcd.etcdserver }, value: 1 }],
  },
  {
    name: 'etcd_cluster_version',
    type: 'gauge',
    help: "Always 1; the label is the version of etcd's API that the cluster supports.",
    read: ({ etcd }) => [{ labels: { cluster_version: etcd.etcdcluster }, value: 1 }],
  },
  {
    name: 'etcd_server_leader_changes_seen_total',
    type: 'counter',
    help: 'Leader changes seen by this member.',
    read: ({ store }) => store.leaderChanges,
  },
  {
    name: 'etcd_server_proposals_committed_total',
    type: 'gauge',
    help: 'Index of the last committed log entry.',
    read: ({ status }) => status.committedIndex,
  },
  {
    name: 'etcd_server_proposals_applied_total',
    type: 'gauge',
    help: 'Index of the last applied log entry.',
    read: ({ status }) => status.appliedIndex,
  },
  {
    name: 'etcd_server_proposals_pending',
    type: 'gauge',
    help: 'Proposals of this member that are not applied yet.',
    read: ({ store }) => store.proposalsPending,
  },
  {
    name: 'etcd_server_proposals_failed_total',
    type: 'counter',
    help: 'Proposals of this member that failed: no leader, too many proposals, or a timeout.',
    read: ({ store }) => store.proposalsFailed,
  },
  {
    name: 'etcd_server_slow_read_indexes_total',
    type: 'counter',
    help: 'Read-index requests that were retried because no response arrived.',
    read: ({ store }) => store.slowReadIndexes,
  },
  {
    name: 'etcd_server_quota_backend_bytes',
    type: 'gauge',
    help: 'Quota for the size of the state in bytes; above it, writes that add data are refused.',
    read: ({ status }) => status.quotaBytes,
  },
  {
    name: 'etcd_server_lease_expired_total',
    type: 'counter',
    help: 'Leases that expired.',
    read: ({ store }) => store.leases.expired,
  },
  {
    name: 'etcd_mvcc_db_total_size_in_bytes',
    type: 'gauge',
    help: 'Estimated memory of keys, their history and leases in bytes; limited by the quota.',
    read: ({ status }) => status.stateBytes,
  },
  {
    name: 'etcd_mvcc_db_total_size_in_use_in_bytes',
    type: 'gauge',
    help: 'The same value as etcd_mvcc_db_total_size_in_bytes: compaction frees memory at once, so there is nothing to defragment.',
    read: ({ status }) => status.stateBytes,
  },
  {
    name: 'etcd_disk_wal_fsync_duration_seconds',
    type: 'histogram',
    help: 'Duration of writing and syncing a batch of log entries.',
    read: ({ store }) => [{ value: store.logWriteSeconds }],
  },
  {
    name: 'etcd_network_peer_sent_bytes_total',
    type: 'counter',
    help: 'Bytes sent to another member.',
    read: ({ store }) =>
      store.peers.map(({ memberId, sentBytes }) => ({
        labels: { To: memberId },
        value: sentBytes,
      })),
  },
  {
    name: 'etcd_network_peer_received_bytes_total',
    type: 'counter',
    help: 'Bytes received from another member.',
    read: ({ store }) =>
      store.peers.map(({ memberId, receivedBytes: value }) => ({
        labels: { From: memberId },
        value,
      })),
  },
  {
    name: 'etcd_network_peer_sent_failures_total',
    type: 'counter',
    help: 'Raft messages that were dropped because the connection to another member was down or its queue was full.',
    read: ({ store }) =>
      store.peers.map(({ memberId, sendFailures: value }) => ({ labels: { To: memberId }, value })),
  },
  {
    name: 'etcd_network_peer_round_trip_time_seconds',
    type: 'histogram',
    help: 'Round-trip time of pings to another member.',
    read: ({ store }) =>
      store.peers.map(({ memberId, roundTripSeconds: value }) => ({
        labels: { To: memberId },
        value,
      })),
  },
  {
    name: 'etcd_network_client_grpc_sent_bytes_total',
    type: 'counter',
    help: "Bytes of messages of etcd's API sent to clients.",
    read: ({ grpc }) => grpc.sentBytes,
  },
  {
    name: 'etcd_network_client_grpc_received_bytes_total',
    type: 'counter',
    help: "Bytes of messages of etcd's API received from clients.",
    read: ({ grpc }) => grpc.receivedBytes,
  },
  {
    name: 'grpc_server_started_total',
    type: 'counter',
    help: "Started calls of etcd's API, over gRPC and JSON.",
    read: ({ grpc }) =>
      grpc.calls.map((call) => ({ labels: callLabels(call), value: call.started })),
  },
  {
    name: 'grpc_server_handled_total',
    type: 'counter',
    help: "Completed calls of etcd's API, by gRPC status code.",
    read: ({ grpc }) =>
      grpc.calls.flatMap((call) =>
        [...call.handled].map(([code, value]) => ({
          labels: { ...callLabels(call), grpc_code: code },
          value,
        })),
      ),
  },
  {
    name: 'grpc_server_handling_seconds',
    type: 'histogram',
    help: "Duration of calls of etcd's API.",
    read: ({ grpc }) =>
      grpc.calls.map((call) => ({ labels: callLabels(call), value: call.seconds })),
  },
  {
    name: 'etcd_mvcc_put_total',
    type: 'counter',
    help: 'Puts run by this member, including those in transactions.',
    read: ({ store }) => store.operations.puts,
  },
  {
    name: 'etcd_mvcc_range_total',
    type: 'counter',
    help: 'Ranges and chunks of scans read by this member, including those in transactions.',
    read: ({ store }) => store.operations.ranges,
  },
  {
    name: 'etcd_mvcc_delete_total',
    type: 'counter',
    help: 'Deletes of a key or range run by this member, including those in transactions.',
    read: ({ store }) => store.operations.deletes,
  },
  {
    name: 'etcd_mvcc_txn_total',
    type: 'counter',
    help: 'Transactions run by this member; nested transactions are not counted separately.',
    read: ({ store }) => store.operations.txns,
  },
  {
    name: 'etcd_debugging_mvcc_keys_total',
    type: 'gauge',
    help: 'Number of keys.',
    read: ({ status }) => status.keys,
  },
  {
    name: 'etcd_debugging_mvcc_watcher_total',
    type: 'gauge',
    help: 'Open watches.',
    read: ({ status }) => status.watchers,
  },
  {
    name: 'etcd_debugging_mvcc_watch_stream_total',
    type: 'gauge',
    help: 'Connections that have or had watches.',
    read: ({ store }) => store.watchStreams,
  },
  {
    name: 'etcd_debugging_mvcc_slow_watcher_total',
    type: 'gauge',
    help: 'Watches that still read past events: they started at an old revision, or their client is slow.',
    read: ({ store }) => store.watchesBehind,
  },
  {
    name: 'etcd_debugging_mvcc_current_revision',
    type: 'gauge',
    help: 'The latest revision applied by this member.',
    read: ({ status }) => status.revision,
  },
  {
    name: 'etcd_debugging_mvcc_compact_revision',
    type: 'gauge',
    help: 'The revision below which history is compacted.',
    read: ({ status }) => status.compactRevision,
  },
  {
    name: 'etcd_debugging_lease_granted_total',
    type: 'counter',
    help: 'Leases granted.',
    read: ({ store }) => store.leases.granted,
  },
  {
    name: 'etcd_debugging_lease_renewed_total',
    type: 'counter',
    help: 'Renewals of leases, counted by every member.',
    read: ({ store }) => store.leases.renewed,
  },
  {
    name: 'etcd_debugging_lease_revoked_total',
    type: 'counter',
    help: 'Leases that were revoked or expired.',
    read: ({ store }) => store.leases.revoked,
  },
];

/** Label names of grpc-prometheus. */
function callLabels({ type, service, method }: GrpcCallReading): Labels {
  return { grpc_type: type, grpc_service: service, grpc_method: method };
}
