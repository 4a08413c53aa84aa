import { type OptionRow, underHeading } from '../framework/index.ts';

/** One flag for each setting of a member. */
export const serveFlags: Readonly<Record<string, OptionRow>> = {
  ...underHeading('Options:', {
    '--name <name>': 'name of this member, unique within the cluster (default: "default")',
    '--data-dir <directory>': 'directory for the log and snapshots (default: ./lockstep-data)',
    '--listen <host:port>': 'listen address for clients (default: 127.0.0.1:2379)',
    '--peer-listen <host:port>': 'listen address for other members (default: client port + 1)',
    '--initial-cluster <list>':
      'all members, as comma-separated name=host:port (default: this member only)',
    '--join <list>': 'join a running cluster through these peer addresses',
  }),
  ...underHeading('Additional addresses:', {
    '--advertise <host:port>':
      'address that clients use to reach this member (default: same as --listen)',
    '--peer-advertise <host:port>':
      'address that other members use to reach this member (default: same as --peer-listen)',
    '--also-listen <list>': 'additional listen addresses for clients, as comma-separated host:port',
  }),
  ...underHeading('Cluster bootstrap:', {
    '--initial-cluster-state <state>':
      '"new", or "existing" to join a running cluster (default: new)',
    '--initial-cluster-token <text>':
      'token that identifies a new cluster; must be the same on all members (default: lockstep)',
    '--discovery-srv <domain>':
      "discover members through this domain's SRV records instead of --initial-cluster",
    '--discovery-srv-name <name>': 'cluster name in those SRV records (default: none)',
  }),
  ...underHeading('Client TLS:', {
    '--cert-file <file>': 'PEM server certificate presented to clients; enables TLS',
    '--key-file <file>': 'private key for --cert-file',
    '--trusted-ca-file <file>':
      'CA certificates for verifying clients, which must then present a certificate',
    '--client-cert-auth [yes]': 'require client certificates; requires --trusted-ca-file',
    '--client-crl-file <file>': 'revocation list (CRL) for client certificates',
    '--client-cert-allowed-cn <list>': 'common names allowed in client certificates (default: any)',
    '--client-cert-allowed-hostname <list>':
      'DNS names or IP addresses allowed in client certificates (default: any)',
  }),
  ...underHeading('Peer TLS:', {
    '--peer-cert-file <file>': 'PEM certificate for connections between members; enables TLS',
    '--peer-key-file <file>': 'private key for --peer-cert-file',
    '--peer-trusted-ca-file <file>': 'CA certificates that members use to verify each other',
    '--peer-client-cert-auth [yes]':
      'accepted for etcd compatibility; implied by --peer-trusted-ca-file',
    '--peer-allow-plaintext [yes]':
      'also work with members that lack peer TLS, while you move a running cluster to it',
    '--peer-crl-file <file>': 'revocation list (CRL) for member certificates',
    '--peer-cert-allowed-cn <list>': 'common names allowed in member certificates (default: any)',
    '--peer-cert-allowed-hostname <list>':
      'DNS names or IP addresses allowed in member certificates (default: any)',
  }),
  ...underHeading('TLS versions and ciphers:', {
    '--tls-min-version <version>': 'minimum TLS version: TLS1.2 or TLS1.3 (default: TLS1.2)',
    '--tls-max-version <version>': 'maximum TLS version: TLS1.2 or TLS1.3 (default: TLS1.3)',
    '--cipher-suites <list>':
      'allowed TLS cipher suites, such as TLS_AES_128_GCM_SHA256 (default: all secure suites)',
  }),
  ...underHeading('Authentication, browser access and console:', {
    '--auth-token <kind>':
      'auth token type: simple, or jwt,sign-method=RS256,pub-key=FILE,priv-key=FILE (default: simple)',
    '--auth-token-ttl <seconds>': 'lifetime of a simple auth token (default: 300)',
    '--allow-origin <origin...>': 'additional origins from which browsers may connect',
    '--host-whitelist <list>': 'additional hostnames accepted for reads without TLS, or * for any',
    '--console-label <name:color>':
      'cluster label shown in the console, in red, orange, green, blue or violet (default: none)',
  }),
  ...underHeading('Monitoring and upgrades:', {
    '--log-level <level>': 'trace, debug, info, warn, error, fatal or silent (default: info)',
    '--metrics-listen <list>':
      'listen addresses that serve only /metrics and /health; https:// enables TLS',
    '--hash-check-ms <ms>': 'interval at which members compare data hashes (default: 1 minute)',
    '--cluster-version-max <version>':
      'cap the cluster version so that a downgrade remains possible (default: the latest)',
  }),
  ...underHeading('Limits and history:', {
    '--quota-bytes <bytes>':
      'memory limit for keys, history and leases (default: 2 GiB, or half the heap limit)',
    '--max-request-bytes <bytes>':
      'maximum size of a put or transaction, up to 10 MiB (default: 1.5 MiB)',
    '--max-txn-ops <count>':
      'maximum number of operations in a transaction, up to 10240 (default: 128)',
    '--auto-compaction-mode <mode>':
      'how old history is compacted: periodic, revision or off (default: periodic)',
    '--auto-compaction-retention-ms <ms>':
      'in periodic mode, how long to keep history; 0 keeps everything (default: 1 hour)',
    '--auto-compaction-revisions <count>':
      'in revision mode, the number of revisions to keep; 0 keeps everything (default: 100000)',
    '--archive-bytes <bytes>':
      'memory for archiving previous values beyond automatic compaction, capped at a quarter of the free quota; 0 disables the archive (default: 512 MiB)',
    '--archive-retention-ms <ms>':
      'how long the archive keeps a value after it is overwritten or deleted (default: no limit)',
  }),
  ...underHeading('Tuning:', {
    '--heartbeat-ms <ms>': 'interval between leader heartbeats (default: 100)',
    '--election-ms <ms>':
      'election timeout: time without a heartbeat before an election starts (default: 1000)',
    '--wal-segment-bytes <bytes>':
      'size of each write-ahead log segment (default: 64 MiB, less with a small heap)',
    '--snapshot-bytes-min <bytes>':
      'minimum log growth between snapshots (default: 64 MiB, less with a small heap)',
    '--log-entries-kept <count>':
      'number of log entries kept in memory for lagging members (default: 5000)',
    '--log-bytes-kept <bytes>':
      'total size of log entries kept in memory for lagging members; spare memory extends it for connected ones (default: 64 MiB, less with a small heap)',
    '--uncommitted-bytes-max <bytes>':
      'reject writes while uncommitted log entries exceed this size (default: 64 MiB, less with a small heap)',
  }),
  ...underHeading('Gateway to an etcd cluster:', {
    '--upstream <list>':
      'run as a gateway to this etcd cluster instead of as a member; comma-separated URLs or host:port',
    '--upstream-cert-file <file>':
      'PEM client certificate that the gateway presents to the etcd cluster',
    '--upstream-key-file <file>': 'private key for --upstream-cert-file',
    '--upstream-trusted-ca-file <file>':
      'CA certificates for verifying the etcd cluster (default: those built into Node.js)',
    '--allow-anonymous [yes]':
      "let callers without credentials use the gateway's certificate if the cluster has no users",
    '--cache-bytes <bytes>':
      'gateway memory for caching serializable reads; 0 disables the cache (default: 0)',
  }),
};
