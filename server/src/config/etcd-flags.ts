/**
 * etcd's flags, grouped by how a member handles them. This file holds only names and constant
 * strings, so that the CLI loads quickly; `etcd-settings.ts` translates the values. Each flag also
 * has an environment variable: --data-dir is ETCD_DATA_DIR.
 */

/** Flags that correspond to a setting with another name or format. */
export const etcdSettingFlags = [
  'listen-client-urls',
  'listen-client-http-urls',
  'advertise-client-urls',
  'listen-peer-urls',
  'listen-metrics-urls',
  'initial-advertise-peer-urls',
  'heartbeat-interval',
  'election-timeout',
  'quota-backend-bytes',
  'auto-compaction-retention',
  'snapshot-catchup-entries',
  'experimental-snapshot-catchup-entries',
  'corrupt-check-time',
  'experimental-corrupt-check-time',
  'cors',
  'debug',
  'auto-tls',
  'peer-auto-tls',
  'self-signed-cert-validity',
  'config-file',
] as const;

/** Flags that correspond to a setting with the same name. */
export const etcdSharedFlags = [
  'name',
  'data-dir',
  'initial-cluster',
  'initial-cluster-token',
  'initial-cluster-state',
  'discovery-srv',
  'discovery-srv-name',
  'auto-compaction-mode',
  'log-level',
  'max-request-bytes',
  'max-txn-ops',
  'cert-file',
  'key-file',
  'client-cert-auth',
  'trusted-ca-file',
  'client-crl-file',
  'client-cert-allowed-hostname',
  'peer-cert-file',
  'peer-key-file',
  'peer-client-cert-auth',
  'peer-trusted-ca-file',
  'peer-crl-file',
  'peer-cert-allowed-cn',
  'peer-cert-allowed-hostname',
  'tls-min-version',
  'tls-max-version',
  'cipher-suites',
  'auth-token',
  'auth-token-ttl',
  'host-whitelist',
] as const;

/** Flags that support only one value or a limited range. */
export const etcdFlagsWithFixedValue = [
  'strict-reconfig-check',
  'pre-vote',
  'initial-election-tick-advance',
  'unsafe-no-fsync',
  'enable-v2',
  'enable-grpc-gateway',
  'metrics',
  'log-outputs',
  'proxy',
  'bcrypt-cost',
] as const satisfies string[];

/**
 * Flags that have no effect. A member accepts them and logs a warning with the reason given here.
 */
export const etcdIdleFlags = {
  'wal-dir': 'the log is in the data directory: put the data directory on the faster disk',
  'snapshot-count': 'snapshots depend on the size of the log, see --snapshot-bytes-min',
  'max-snapshots': 'two snapshots are kept',
  'max-wals': 'log files are deleted when they are no longer needed',
  'backend-batch-limit': 'there is no bbolt backend',
  'backend-batch-interval': 'there is no bbolt backend',
  'backend-bbolt-freelist-type': 'there is no bbolt database',
  'experimental-backend-bbolt-freelist-type': 'there is no bbolt database',
  'compaction-batch-limit': 'compaction always pauses for other requests',
  'experimental-compaction-batch-limit': 'compaction always pauses for other requests',
  'compaction-sleep-interval': 'compaction always pauses for other requests',
  'experimental-compaction-sleep-interval': 'compaction always pauses for other requests',
  'bootstrap-defrag-threshold-megabytes': 'there is nothing to defragment',
  'experimental-bootstrap-defrag-threshold-megabytes': 'there is nothing to defragment',
  'stop-grpc-service-on-defrag': 'there is nothing to defragment',
  'experimental-stop-grpc-service-on-defrag': 'there is nothing to defragment',
  'grpc-keepalive-min-time': 'keepalive times cannot be configured',
  'grpc-keepalive-interval': 'keepalive times cannot be configured',
  'grpc-keepalive-timeout': 'keepalive times cannot be configured',
  'max-concurrent-streams': 'the limit of requests per connection is fixed',
  'socket-reuse-port': 'a port cannot be shared',
  'socket-reuse-address': 'a port cannot be shared',
  'max-learners': 'the limit of learners is fixed',
  'experimental-max-learners': 'the limit of learners is fixed',
  'initial-corrupt-check': 'members compare their states at intervals, see --hash-check-ms',
  'experimental-initial-corrupt-check':
    'members compare their states at intervals, see --hash-check-ms',
  'compact-hash-check-enabled':
    'members compare hashes of their complete states, see --hash-check-ms',
  'experimental-compact-hash-check-enabled':
    'members compare hashes of their complete states, see --hash-check-ms',
  'compact-hash-check-time': 'members compare hashes of their complete states, see --hash-check-ms',
  'experimental-compact-hash-check-time':
    'members compare hashes of their complete states, see --hash-check-ms',
  'enable-lease-checkpoint': 'leases are always checkpointed',
  'experimental-enable-lease-checkpoint': 'leases are always checkpointed',
  'experimental-enable-lease-checkpoint-persist': 'leases are always checkpointed',
  'watch-progress-notify-interval': 'progress notifications are sent every 10 s',
  'experimental-watch-progress-notify-interval': 'progress notifications are sent every 10 s',
  'warning-apply-duration': 'the log always warns about a slow disk',
  'experimental-warning-apply-duration': 'the log always warns about a slow disk',
  'warning-unary-request-duration': 'request durations are in /metrics',
  'experimental-warning-unary-request-duration': 'request durations are in /metrics',
  'experimental-txn-mode-write-with-shared-buffer': 'there is no bbolt backend',
  'memory-mlock': 'memory is not locked',
  'experimental-memory-mlock': 'memory is not locked',
  'raft-read-timeout': 'timeouts between members depend on --heartbeat-ms and --election-ms',
  'raft-write-timeout': 'timeouts between members depend on --heartbeat-ms and --election-ms',
  'client-cert-file': 'a member does not connect to its own client port',
  'client-key-file': 'a member does not connect to its own client port',
  'peer-skip-client-san-verification':
    'the address of a connecting member is not compared with its certificate',
  'experimental-peer-skip-client-san-verification':
    'the address of a connecting member is not compared with its certificate',
  'downgrade-check-time': 'the cluster version cannot be decreased',
  'experimental-downgrade-check-time': 'the cluster version cannot be decreased',
  'v2-deprecation': 'the v2 API is not supported',
  'experimental-enable-v2v3': 'the v2 API is not supported',
  'proxy-failure-wait': 'there is no v2 proxy',
  'proxy-refresh-interval': 'there is no v2 proxy',
  'proxy-dial-timeout': 'there is no v2 proxy',
  'proxy-write-timeout': 'there is no v2 proxy',
  'proxy-read-timeout': 'there is no v2 proxy',
  logger: 'the log is JSON, one line for each event',
  'log-format': 'the log is JSON, one line for each event',
  'log-package-levels': 'all parts of a member have the level of --log-level',
  'disable-log-sampling': 'the log has every event',
  'enable-log-rotation': 'the log is written to standard output: rotate it there',
  'log-rotation-config-json': 'the log is written to standard output: rotate it there',
  'enable-pprof': 'there is no /debug/pprof: run it with node --cpu-prof',
  'enable-distributed-tracing': 'tracing is not supported',
  'experimental-enable-distributed-tracing': 'tracing is not supported',
  'distributed-tracing-address': 'tracing is not supported',
  'experimental-distributed-tracing-address': 'tracing is not supported',
  'distributed-tracing-service-name': 'tracing is not supported',
  'experimental-distributed-tracing-service-name': 'tracing is not supported',
  'distributed-tracing-instance-id': 'tracing is not supported',
  'experimental-distributed-tracing-instance-id': 'tracing is not supported',
  'distributed-tracing-sampling-rate': 'tracing is not supported',
  'experimental-distributed-tracing-sampling-rate': 'tracing is not supported',
  'feature-gates': 'there are no feature gates',
  'discovery-proxy': 'there is no discovery service, only --discovery-srv',
  'discovery-fallback': 'there is no discovery service, only --discovery-srv',
  'discovery-dial-timeout': 'there is no discovery service, only --discovery-srv',
  'discovery-request-timeout': 'there is no discovery service, only --discovery-srv',
  'discovery-keepalive-time': 'there is no discovery service, only --discovery-srv',
  'discovery-keepalive-timeout': 'there is no discovery service, only --discovery-srv',
  'discovery-insecure-transport': 'there is no discovery service, only --discovery-srv',
  'discovery-insecure-skip-tls-verify': 'there is no discovery service, only --discovery-srv',
  'discovery-cert': 'there is no discovery service, only --discovery-srv',
  'discovery-key': 'there is no discovery service, only --discovery-srv',
  'discovery-cacert': 'there is no discovery service, only --discovery-srv',
  'discovery-user': 'there is no discovery service, only --discovery-srv',
  'discovery-password': 'there is no discovery service, only --discovery-srv',
} as const;

/**
 * Flags that are rejected with a suggested alternative, because ignoring them would leave the
 * member less secure or in the wrong cluster.
 */
export const etcdRefusedFlags = {
  'force-new-cluster':
    'it would recover the member again at each start: run "lockstep member recover" once',
  discovery: 'use --discovery-srv, or list the members with --initial-cluster',
  'discovery-token': 'use --discovery-srv, or list the members with --initial-cluster',
  'discovery-endpoints': 'use --discovery-srv, or list the members with --initial-cluster',
  'peer-client-cert-file':
    'a member also connects with --peer-cert-file: give that certificate both usages, server and client',
  'peer-client-key-file':
    'a member also connects with --peer-cert-file: give that certificate both usages, server and client',
} as const;

/** Boolean flags, whose value is optional. */
export const etcdSwitches: ReadonlySet<string> = new Set([
  'strict-reconfig-check',
  'pre-vote',
  'initial-election-tick-advance',
  'unsafe-no-fsync',
  'enable-v2',
  'enable-grpc-gateway',
  'enable-pprof',
  'force-new-cluster',
  'memory-mlock',
  'socket-reuse-port',
  'socket-reuse-address',
  'enable-log-rotation',
  'experimental-memory-mlock',
  'enable-distributed-tracing',
  'experimental-enable-distributed-tracing',
  'initial-corrupt-check',
  'experimental-initial-corrupt-check',
  'compact-hash-check-enabled',
  'experimental-compact-hash-check-enabled',
  'enable-lease-checkpoint',
  'experimental-enable-lease-checkpoint',
  'experimental-enable-lease-checkpoint-persist',
  'experimental-txn-mode-write-with-shared-buffer',
  'stop-grpc-service-on-defrag',
  'experimental-stop-grpc-service-on-defrag',
  'debug',
  'auto-tls',
  'peer-auto-tls',
  'peer-skip-client-san-verification',
  'experimental-peer-skip-client-san-verification',
  'disable-log-sampling',
  'discovery-insecure-transport',
  'discovery-insecure-skip-tls-verify',
]);

/** Returns etcd's flags in commander's syntax. */
export function etcdFlagWords(): string[] {
  const names = [
    ...etcdSettingFlags,
    ...etcdFlagsWithFixedValue,
    ...Object.keys(etcdIdleFlags),
    ...Object.keys(etcdRefusedFlags),
  ];
  return names.map((name) => `--${name} ${etcdSwitches.has(name) ? '[true|false]' : '<value>'}`);
}
