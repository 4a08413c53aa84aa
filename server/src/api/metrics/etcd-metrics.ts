import type { GrpcCallReading } from '../../metrics/metric-types.ts';
import type { Labels } from './prometheus-format.ts';
import { flag, type Metric } from './prometheus-format.ts';

/** Metrics under etcd's names, so that dashboards and alerts for etcd work. */
export const etcdMetrics: readonly Metric[] = [
  {
    name: 'etcd_server_has_leader',
    type: 'gauge',
    help: 'Whether this member has a leader (1) or not (0).',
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
    help: 'Always 1. The label holds the ID of this member.',
    read: ({ status }) => [{ labels: { server_id: status.memberId }, value: 1 }],
  },
  {
    name: 'etcd_server_version',
    type: 'gauge',
    help: 'Always 1. The label holds the etcd API version that this member supports.',
    read: ({ etcd }) => [{ labels: { server_version: etcd.etcdserver }, value: 1 }],
  },
  {
    name: 'etcd_cluster_version',
    type: 'gauge',
    help: 'Always 1. The label holds the etcd API version that the cluster supports.',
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
    help: 'Proposals from this member that have not been applied yet.',
    read: ({ store }) => store.proposalsPending,
  },
  {
    name: 'etcd_server_proposals_failed_total',
    type: 'counter',
    help: 'Proposals from this member that failed because there was no leader, too many were pending, or they timed out.',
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
    help: 'Storage quota in bytes. Once it is exceeded, writes that add data are rejected.',
    read: ({ status }) => status.quotaBytes,
  },
  {
    name: 'etcd_server_lease_expired_total',
    type: 'counter',
    help: 'Total number of expired leases.',
    read: ({ store }) => store.leases.expired,
  },
  {
    name: 'etcd_mvcc_db_total_size_in_bytes',
    type: 'gauge',
    help: 'Estimated memory used by keys, their history and leases, in bytes. The quota applies to this value.',
    read: ({ status }) => status.stateBytes,
  },
  {
    name: 'etcd_mvcc_db_total_size_in_use_in_bytes',
    type: 'gauge',
    help: 'Same as etcd_mvcc_db_total_size_in_bytes, because compaction frees memory immediately and there is nothing to defragment.',
    read: ({ status }) => status.stateBytes,
  },
  {
    name: 'etcd_disk_wal_fsync_duration_seconds',
    type: 'histogram',
    help: 'Time taken to write and sync a batch of log entries.',
    read: ({ store }) => [{ value: store.logWriteSeconds }],
  },
  {
    name: 'etcd_network_peer_sent_bytes_total',
    type: 'counter',
    help: 'Bytes sent to each peer.',
    read: ({ store }) =>
      store.peers.map(({ memberId, sentBytes }) => ({
        labels: { To: memberId },
        value: sentBytes,
      })),
  },
  {
    name: 'etcd_network_peer_received_bytes_total',
    type: 'counter',
    help: 'Bytes received from each peer.',
    read: ({ store }) =>
      store.peers.map(({ memberId, receivedBytes: value }) => ({
        labels: { From: memberId },
        value,
      })),
  },
  {
    name: 'etcd_network_peer_sent_failures_total',
    type: 'counter',
    help: 'Raft messages dropped because the peer connection was down or its send queue was full.',
    read: ({ store }) =>
      store.peers.map(({ memberId, sendFailures: value }) => ({ labels: { To: memberId }, value })),
  },
  {
    name: 'etcd_network_peer_round_trip_time_seconds',
    type: 'histogram',
    help: 'Ping round-trip time to each peer.',
    read: ({ store }) =>
      store.peers.map(({ memberId, roundTripSeconds: value }) => ({
        labels: { To: memberId },
        value,
      })),
  },
  {
    name: 'etcd_network_client_grpc_sent_bytes_total',
    type: 'counter',
    help: 'Bytes sent to clients over the etcd API.',
    read: ({ grpc }) => grpc.sentBytes,
  },
  {
    name: 'etcd_network_client_grpc_received_bytes_total',
    type: 'counter',
    help: 'Bytes received from clients over the etcd API.',
    read: ({ grpc }) => grpc.receivedBytes,
  },
  {
    name: 'grpc_server_started_total',
    type: 'counter',
    help: 'etcd API calls started, over both gRPC and JSON.',
    read: ({ grpc }) =>
      grpc.calls.map((call) => ({ labels: callLabels(call), value: call.started })),
  },
  {
    name: 'grpc_server_handled_total',
    type: 'counter',
    help: 'etcd API calls completed, by gRPC status code.',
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
    help: 'Latency of etcd API calls.',
    read: ({ grpc }) =>
      grpc.calls.map((call) => ({ labels: callLabels(call), value: call.seconds })),
  },
  {
    name: 'etcd_mvcc_put_total',
    type: 'counter',
    help: 'Put operations executed by this member, including those in transactions.',
    read: ({ store }) => store.operations.puts,
  },
  {
    name: 'etcd_mvcc_range_total',
    type: 'counter',
    help: 'Range reads and scan chunks served by this member, including those in transactions.',
    read: ({ store }) => store.operations.ranges,
  },
  {
    name: 'etcd_mvcc_delete_total',
    type: 'counter',
    help: 'Delete operations (single key or range) executed by this member, including those in transactions.',
    read: ({ store }) => store.operations.deletes,
  },
  {
    name: 'etcd_mvcc_txn_total',
    type: 'counter',
    help: 'Transactions executed by this member. Nested transactions are not counted separately.',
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
    help: 'Number of open watches.',
    read: ({ status }) => status.watchers,
  },
  {
    name: 'etcd_debugging_mvcc_watch_stream_total',
    type: 'gauge',
    help: 'Open connections that have created at least one watch.',
    read: ({ store }) => store.watchStreams,
  },
  {
    name: 'etcd_debugging_mvcc_slow_watcher_total',
    type: 'gauge',
    help: 'Watches that are still catching up, either because they started at an old revision or because the client is slow.',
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
    help: 'The revision of the last compaction. Earlier history has been discarded.',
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
    help: 'Lease renewals. Every member counts each renewal.',
    read: ({ store }) => store.leases.renewed,
  },
  {
    name: 'etcd_debugging_lease_revoked_total',
    type: 'counter',
    help: 'Leases that were revoked or expired.',
    read: ({ store }) => store.leases.revoked,
  },
];

/** Returns a method's labels, named as in go-grpc-prometheus. */
function callLabels({ type, service, method }: GrpcCallReading): Labels {
  return { grpc_type: type, grpc_service: service, grpc_method: method };
}
