import { unhealthyReasons } from '@lockstep/client/internal/base';
import type { Metric, Sample } from './prometheus-format.ts';

/** Metrics without a counterpart in etcd. */
export const lockstepMetrics: readonly Metric[] = [
  {
    name: 'lockstep_build_info',
    type: 'gauge',
    help: 'Always 1. The label holds the Lockstep version.',
    read: ({ version }) => [{ labels: { version }, value: 1 }],
  },
  {
    name: 'lockstep_cluster_version',
    type: 'gauge',
    help: 'Current cluster version. It increases once all members support the next version.',
    read: ({ status }) => status.clusterVersion,
  },
  {
    name: 'lockstep_requests_total',
    type: 'counter',
    help: 'Requests across all APIs, by method and outcome (ok or an error code).',
    read: ({ service }) =>
      service.requests.flatMap(({ method, outcomes }) =>
        [...outcomes].map(([code, value]) => ({ labels: { method, code }, value })),
      ),
  },
  {
    name: 'lockstep_request_duration_seconds',
    type: 'histogram',
    help: 'Request latency, excluding the time spent parsing the request.',
    read: ({ service }) =>
      service.requests.map(({ method, seconds: value }) => ({ labels: { method }, value })),
  },
  {
    name: 'lockstep_error_answers_total',
    type: 'counter',
    help: 'Error responses by code, including responses to malformed requests without a method.',
    read: ({ service }) => byLabel('code', service.errorAnswers),
  },
  {
    name: 'lockstep_watch_ends_total',
    type: 'counter',
    help: 'Watches terminated by this member, by reason.',
    read: ({ service }) => byLabel('reason', service.watchEnds),
  },
  {
    name: 'lockstep_last_backup_timestamp_seconds',
    type: 'gauge',
    help: 'Unix time at which this member last learned of a saved backup, or sent one to a tool that does not confirm backups. Absent until the first backup.',
    read: ({ service: { backupSentAtMs: ms } }) => (ms === undefined ? [] : ms / 1000),
  },
  {
    name: 'lockstep_websocket_connections',
    type: 'gauge',
    help: 'Open WebSocket connections.',
    read: ({ apis }) => apis.webSockets,
  },
  {
    name: 'lockstep_websocket_unsent_bytes',
    type: 'gauge',
    help: 'Response bytes that clients have not read yet, across all client connections.',
    read: ({ apis }) => apis.unsentBytes,
  },
  {
    name: 'lockstep_leases',
    type: 'gauge',
    help: 'Number of leases.',
    read: ({ status }) => status.leases,
  },
  {
    name: 'lockstep_live_bytes',
    type: 'gauge',
    help: 'Total size of the current version of every key in bytes, excluding history.',
    read: ({ status }) => status.liveBytes,
  },
  {
    name: 'lockstep_archive_bytes',
    type: 'gauge',
    help: 'Memory used by the archive, which retains old values after automatic compaction.',
    read: ({ store }) => store.archiveBytes,
  },
  {
    name: 'lockstep_disk_free_bytes',
    type: 'gauge',
    help: 'Free space on the disk that holds the data directory. Not reported by gateways.',
    read: ({ store: { diskFreeBytes: bytes } }) => (Number.isFinite(bytes) ? bytes : []),
  },
  {
    name: 'lockstep_unhealthy',
    type: 'gauge',
    help: 'Whether this member is unable to do its job, by reason. At most one reason is 1.',
    read: ({ status }) =>
      unhealthyReasons().map((reason) => ({
        labels: { reason },
        value: Number(status.unhealthy === reason),
      })),
  },
  {
    name: 'lockstep_alarms',
    type: 'gauge',
    help: 'Active alarms, by kind.',
    read: ({ status }) =>
      (['nospace', 'corrupt'] as const).map((alarm) => ({
        labels: { alarm },
        value: status.alarms.filter((raised) => raised.alarm === alarm).length,
      })),
  },
  {
    name: 'lockstep_hash_checks_total',
    type: 'counter',
    help: 'Results of cluster-wide hash checks: one count per passed check, and one mismatch per member that differs.',
    read: ({ store }) => [
      { labels: { result: 'passed' }, value: store.hashChecks.passed },
      { labels: { result: 'mismatch' }, value: store.hashChecks.mismatches },
    ],
  },
  {
    name: 'lockstep_disk_losses_total',
    type: 'counter',
    help: 'Number of times another member lost log entries that it had already acknowledged to this leader.',
    read: ({ store }) => store.diskLosses,
  },
  {
    name: 'lockstep_history_discards_total',
    type: 'counter',
    help: 'Number of times this member triggered an early compaction because a majority of members was low on space.',
    read: ({ store }) => store.earlyDiscards,
  },
  {
    name: 'lockstep_other_store_members',
    type: 'gauge',
    help: "Members of a different cluster with its own leader that connect to this member or respond at a peer's address. A nonzero value indicates split brain.",
    read: ({ status }) => status.otherStores?.length ?? 0,
  },
  {
    name: 'lockstep_peer_port_exposed',
    type: 'gauge',
    help: 'Whether the peer port accepts anyone on the network, although clients need credentials and no `http://` peer URL allows it.',
    read: ({ status }) => Number(status.openPeerPort === 'exposed'),
  },
  {
    name: 'lockstep_pending_voters',
    type: 'gauge',
    help: 'Members that were added as voters but have not started or caught up yet.',
    read: ({ store }) => store.pendingVoters,
  },
  {
    name: 'lockstep_snapshots_total',
    type: 'counter',
    help: 'Snapshots saved to disk, sent to another member, or installed from another member.',
    read: ({ store }) =>
      (['saved', 'sent', 'installed'] as const).map((what) => ({
        labels: { what },
        value: store.snapshots[what],
      })),
  },
  {
    name: 'lockstep_snapshot_save_duration_seconds',
    type: 'histogram',
    help: 'Time taken to save a snapshot. Writes are not blocked in the meantime.',
    read: ({ store }) => [{ value: store.snapshots.saveSeconds }],
  },
];

function byLabel(label: string, counts: ReadonlyMap<string, number>): Sample[] {
  return [...counts].map(([text, value]) => ({ labels: { [label]: text }, value }));
}
