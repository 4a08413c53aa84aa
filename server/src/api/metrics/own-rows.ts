import type { Row, Sample } from './exposition.ts';

/** Metrics without a counterpart in etcd. */
export const ownRows: readonly Row[] = [
  {
    name: 'lockstep_build_info',
    type: 'gauge',
    help: 'Always 1; the label is the version of Lockstep.',
    read: ({ version }) => [{ labels: { version }, value: 1 }],
  },
  {
    name: 'lockstep_cluster_version',
    type: 'gauge',
    help: 'Version of the cluster; increases when all members support the next version.',
    read: ({ status }) => status.clusterVersion,
  },
  {
    name: 'lockstep_requests_total',
    type: 'counter',
    help: 'Requests through all APIs, by method and outcome: ok or an error code.',
    read: ({ service }) =>
      service.requests.flatMap(({ method, outcomes }) =>
        [...outcomes].map(([code, value]) => ({ labels: { method, code }, value })),
      ),
  },
  {
    name: 'lockstep_request_duration_seconds',
    type: 'histogram',
    help: 'Duration of requests, measured after parsing.',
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
    help: 'Watches that the member ended, by reason.',
    read: ({ service }) => byLabel('reason', service.watchEnds),
  },
  {
    name: 'lockstep_last_backup_timestamp_seconds',
    type: 'gauge',
    help: 'When this member last learned of a saved backup, or sent one to a tool that does not confirm it, in seconds since 1970; absent before the first.',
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
    help: 'Response bytes that clients have not read yet, on all client connections.',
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
    help: 'Size of the latest versions of all keys in bytes, without history.',
    read: ({ status }) => status.liveBytes,
  },
  {
    name: 'lockstep_archive_bytes',
    type: 'gauge',
    help: 'Memory of the earlier values that outlast automatic compaction.',
    read: ({ store }) => store.archiveBytes,
  },
  {
    name: 'lockstep_disk_free_bytes',
    type: 'gauge',
    help: 'Free space on the disk of the data directory; absent at a gateway.',
    read: ({ store: { diskFreeBytes: bytes } }) => (Number.isFinite(bytes) ? bytes : []),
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
    help: 'Hash checks of all members: passed checks, and mismatches, one per differing member.',
    read: ({ store }) => [
      { labels: { result: 'passed' }, value: store.hashChecks.passed },
      { labels: { result: 'mismatch' }, value: store.hashChecks.mismatches },
    ],
  },
  {
    name: 'lockstep_disk_losses_total',
    type: 'counter',
    help: 'How often another member no longer had log entries that it had confirmed to this leader.',
    read: ({ store }) => store.diskLosses,
  },
  {
    name: 'lockstep_history_discards_total',
    type: 'counter',
    help: 'How often this member made the cluster discard history early, because a majority lacked room for it.',
    read: ({ store }) => store.earlyDiscards,
  },
  {
    name: 'lockstep_other_store_members',
    type: 'gauge',
    help: 'Members of a second store with a leader that dial this member, or answer at the address of another member.',
    read: ({ status }) => status.otherStores?.length ?? 0,
  },
  {
    name: 'lockstep_pending_voters',
    type: 'gauge',
    help: 'Members that were added to vote, but have not started or caught up yet.',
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
    help: 'Duration of saving a snapshot, during which writes continue.',
    read: ({ store }) => [{ value: store.snapshots.saveSeconds }],
  },
];

function byLabel(label: string, counts: ReadonlyMap<string, number>): Sample[] {
  return [...counts].map(([text, value]) => ({ labels: { [label]: text }, value }));
}
