import { type OptionRow, underHeading } from '../shell/index.ts';

/** One flag for each setting of a member. */
export const serveFlags: Readonly<Record<string, OptionRow>> = {
  ...underHeading('Options:', {
    '--name <name>': 'name of this member, unique in the cluster (default)',
    '--data-dir <directory>': 'directory for the log and snapshots (./lockstep-data)',
    '--listen <host:port>': 'listen address for clients (127.0.0.1:2379)',
    '--peer-listen <host:port>': 'listen address for other members (client port + 1)',
    '--initial-cluster <list>': 'name=host:port of all members, comma-separated (this member only)',
    '--join <list>': 'join a running cluster, given the peer addresses of its members',
  }),
  ...underHeading('More addresses:', {
    '--advertise <host:port>': 'address at which clients reach this member (value of --listen)',
    '--peer-advertise <host:port>':
      'address at which other members reach this member (value of --peer-listen)',
    '--also-listen <list>': 'additional listen addresses for clients, comma-separated host:port',
  }),
  ...underHeading('Forming a cluster:', {
    '--initial-cluster-state <state>': '"new", or "existing" to join a running cluster (new)',
    '--initial-cluster-token <text>':
      'token of the new cluster, the same for all its members (lockstep)',
    '--discovery-srv <domain>':
      'find the members by the SRV records of this domain, instead of --initial-cluster',
    '--discovery-srv-name <name>': 'name of the cluster in these SRV records (none)',
  }),
  ...underHeading('TLS for clients:', {
    '--cert-file <file>': 'server certificate for clients (PEM); enables TLS',
    '--key-file <file>': 'private key of --cert-file',
    '--trusted-ca-file <file>':
      'CA certificates to verify clients, which must then present a certificate',
    '--client-cert-auth [yes]': 'require client certificates; needs --trusted-ca-file',
    '--client-crl-file <file>': 'revocation list (CRL) for client certificates',
    '--client-cert-allowed-cn <list>': 'allowed common names of clients (any)',
    '--client-cert-allowed-hostname <list>': 'allowed DNS names or addresses of clients (any)',
  }),
  ...underHeading('TLS between members:', {
    '--peer-cert-file <file>': 'certificate for connections between members (PEM); enables TLS',
    '--peer-key-file <file>': 'private key of --peer-cert-file',
    '--peer-trusted-ca-file <file>': 'CA certificates for members; members verify each other',
    '--peer-client-cert-auth [yes]': 'accepted for etcd scripts; implied by --peer-trusted-ca-file',
    '--peer-crl-file <file>': 'revocation list (CRL) for member certificates',
    '--peer-cert-allowed-cn <list>': 'allowed common names of members (any)',
    '--peer-cert-allowed-hostname <list>': 'allowed DNS names or addresses of members (any)',
  }),
  ...underHeading('TLS versions and ciphers:', {
    '--tls-min-version <version>': 'lowest TLS version: TLS1.2 or TLS1.3 (TLS1.2)',
    '--tls-max-version <version>': 'highest TLS version: TLS1.2 or TLS1.3 (TLS1.3)',
    '--cipher-suites <list>':
      'allowed TLS cipher suites, such as TLS_AES_128_GCM_SHA256 (all secure ones)',
  }),
  ...underHeading('Logins, browsers and the console:', {
    '--auth-token <kind>': 'simple, or jwt,sign-method=RS256,pub-key=FILE,priv-key=FILE (simple)',
    '--auth-token-ttl <seconds>': 'lifetime of a simple token (300)',
    '--allow-origin <origin...>': 'additional origins from which browsers may connect',
    '--host-whitelist <list>': 'additional host names for reading without TLS, or *',
    '--console-label <name:colour>':
      'name of the cluster in the console, with red, orange, green, blue or violet (none)',
  }),
  ...underHeading('Monitoring and upgrades:', {
    '--log-level <level>': 'trace, debug, info, warn, error, fatal or silent (info)',
    '--metrics-listen <list>':
      'listen addresses for /metrics and /health only; https:// enables TLS',
    '--hash-check-ms <ms>': 'interval at which members compare hashes (1 minute)',
    '--cluster-version-max <version>':
      'do not raise the cluster version above this, so that a downgrade remains possible (the newest)',
  }),
  ...underHeading('Limits and history:', {
    '--quota-bytes <bytes>':
      'memory limit for keys, history and leases (2 GiB, or half the heap limit)',
    '--max-request-bytes <bytes>': 'size of a put or a transaction, up to 10 MiB (1.5 MiB)',
    '--max-txn-ops <count>': 'operations in a transaction, up to 10240 (128)',
    '--auto-compaction-mode <mode>': 'discard old history: periodic, revision or off (periodic)',
    '--auto-compaction-retention-ms <ms>':
      'in periodic mode, how long to keep history; 0 keeps all (1 hour)',
    '--auto-compaction-revisions <count>':
      'in revision mode, the number of revisions to keep; 0 keeps all (100000)',
    '--archive-bytes <bytes>':
      'memory for earlier values that outlast automatic compaction, at most a quarter of the free quota; 0 keeps none (512 MiB)',
    '--archive-retention-ms <ms>':
      'how long the archive keeps a value after it was replaced or deleted (no limit)',
  }),
  ...underHeading('Tuning:', {
    '--heartbeat-ms <ms>': 'interval of heartbeats from the leader (100)',
    '--election-ms <ms>': 'time without a heartbeat before an election (1000)',
    '--wal-segment-bytes <bytes>': 'size of one segment of the log (64 MiB, less for a small heap)',
    '--snapshot-bytes-min <bytes>': 'log growth before a snapshot (64 MiB, less for a small heap)',
    '--log-entries-kept <count>': 'log entries kept in memory for slow members (5000)',
    '--log-bytes-kept <bytes>':
      'size of the log entries kept in memory for slow members (64 MiB, less for a small heap)',
    '--uncommitted-bytes-max <bytes>':
      'size of uncommitted log entries above which writes are refused (64 MiB, less for a small heap)',
  }),
  ...underHeading('Gateway to an etcd cluster:', {
    '--upstream <list>':
      'run a gateway to this etcd cluster instead of a member: URLs or host:port, comma-separated',
    '--upstream-cert-file <file>':
      'PEM client certificate that the gateway presents to the etcd cluster',
    '--upstream-key-file <file>': 'private key of --upstream-cert-file',
    '--upstream-trusted-ca-file <file>':
      'CA certificates that verify the etcd cluster (those of Node.js)',
    '--cache-bytes <bytes>':
      'memory of a gateway for replies to serializable reads; 0 caches none (0)',
  }),
};
