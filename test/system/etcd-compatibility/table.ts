/** A call or option that differs from etcd 3.6. A test checks every method of a member against {@link exceptions}. */
export interface Exception {
  readonly status: 'differs' | 'absent';
  /** The difference, or the reason for the absence. */
  readonly how: string;
}

const differs = (how: string): Exception => ({ status: 'differs', how });
const absent = (how: string): Exception => ({ status: 'absent', how });

/** By `Service.Method`, or `Service.Method field` for an option. Everything else works as in etcd. */
export const exceptions: Readonly<Record<string, Exception>> = {
  'KV.RangeStream': differs(
    'a call of etcd 3.7: sends chunks of 256 KiB of one revision, the last with `header`, `count` and `more`. Other orders than ascending keys, and revision bounds, are `Unimplemented`',
  ),
  'KV.Range sort_target': differs(
    'with a limit and without a sort order, all pairs are sorted before the limit applies; etcd applies the limit first',
  ),
  'KV.Txn compare': differs(
    'an unknown target or result is `InvalidArgument`; in etcd the outcome is undefined',
  ),
  'KV.Txn success': differs(
    'an open-ended delete that covers the key of a put is refused as a duplicate key; etcd does not detect it',
  ),
  'KV.Compact revision': differs(
    'revision 0 is refused as compacted; etcd accepts it once, on a store without a compaction, and does nothing',
  ),
  'KV.Compact physical': differs('the response does not wait until memory is freed'),
  'KV.Put value': differs(
    'the limit of 1.5 MiB applies to key and value, or to all keys and values of a transaction; etcd counts the size of its log entry, which is slightly larger',
  ),
  'Lease.LeaseKeepAlive': differs(
    'with authentication enabled, it needs a token, which may have expired, of a user with write permission for all keys of the lease; etcd needs none',
  ),
  'Lock.Lock': differs(
    'a waiting call fails as soon as its lease has expired, and in etcd only when it is first; a temporary error such as `no leader` keeps its gRPC code, and etcd returns `Unknown`',
  ),
  'Election.Campaign': differs('as `Lock.Lock`'),
  'Election.Proclaim': differs('as `Lock.Lock`'),
  'Election.Leader': differs('as `Lock.Lock`'),
  'Election.Resign': differs('as `Lock.Lock`'),
  'Cluster.MemberAdd': differs(
    'a new member starts as a learner and is promoted automatically once it has caught up, so the response shows a learner',
  ),
  'Cluster.MemberAdd peerURLs': differs('one URL: a member has one peer address'),
  'Cluster.MemberAdd isLearner': differs('the member stays a learner until `MemberPromote`'),
  'Cluster.MemberUpdate peerURLs': differs('one URL'),
  'Cluster.MemberList': differs('needs a user if authentication is enabled'),
  'Maintenance.Alarm action': differs(
    'a CORRUPT alarm that was activated by a call affects only the member that it names; etcd stops the cluster',
  ),
  'Maintenance.Status': differs(
    '`version` is the API version, 3.6.2; sizes refer to the state in memory, to which the quota applies',
  ),
  'Maintenance.Defragment': differs('returns at once: memory is freed continuously'),
  'Maintenance.Hash': differs(
    "hashes Lockstep's own state format: compare only members of one cluster",
  ),
  'Maintenance.HashKV': differs(
    "hashes Lockstep's own format of revisions: compare only members of one cluster",
  ),
  'Maintenance.Downgrade': absent('a cluster cannot be downgraded'),
  'Auth.UserAdd hashedPassword': differs(
    'accepted with a bcrypt cost from 10 to 14; etcd ignores it and sets an empty password',
  ),
  'Auth.UserChangePassword hashedPassword': differs('the bcrypt cost must be from 10 to 14'),
  'Auth.Authenticate': differs(
    'a simple token is valid on all members, and expires after 300 s even if it is in use',
  ),
};

export const generalBehaviour: readonly (readonly [what: string, status: string])[] = [
  [
    'numbers beyond 2^53-1',
    'differs (revisions, limits and operands are capped there; ids of leases and members are exact)',
  ],
  ['negative lease ids', 'same'],
  [
    'compressed messages',
    'absent (answered with `Unimplemented`; clients compress only if configured to)',
  ],
];

export interface TestedClient {
  readonly name: string;
  readonly version: string;
  readonly api: 'gRPC' | 'JSON';
  readonly features: string;
  readonly differences: string;
}

const none = 'none';

export const clients: readonly TestedClient[] = [
  {
    name: '`etcdctl`, Debian',
    version: '3.4.23',
    api: 'gRPC',
    features:
      'all commands for a running cluster, with one member and with three; snapshots restored into an etcd',
    differences: none,
  },
  {
    name: '`clientv3` for Go, Debian',
    version: '3.4.23',
    api: 'gRPC',
    features: 'before a release: a watch, a lock and a transaction under it',
    differences: none,
  },
  {
    name: '`etcd3`, npm',
    version: '1.1.2',
    api: 'gRPC',
    features:
      'keys, ranges, namespaces, transactions, leases, watches, locks, elections, users; three members, each killed in turn during a ' +
      'watch, a lease and a lock',
    differences: none,
  },
  {
    name: '`python3-etcd3`, Debian',
    version: '0.12.0',
    api: 'gRPC',
    features:
      'keys, ranges, transactions, leases, watches, locks, members, maintenance; a user over TLS',
    differences: none,
  },
  {
    name: '`python3-etcd3gw`, Debian',
    version: '2.0.0',
    api: 'JSON',
    features: 'keys, ranges, transactions, leases, watches, locks, members',
    differences: none,
  },
  {
    name: '`patroni` with `etcd3:`, Debian',
    version: '3.0.2',
    api: 'JSON',
    features:
      "two nodes of PostgreSQL 15 with three members: the leader is killed, once together with the store's leader; a replica takes over " +
      'with all data, and the old leader follows it',
    differences: none,
  },
];

/** Limits that these clients also have with etcd. */
export const clientNotes: readonly string[] = [
  "Debian's `python3-etcd3` cannot wait for a lock that another client holds (`TypeError`: its `tenacity` is too new), and cannot log in without TLS. " +
    'Both also fail with etcd.',
  "`python3-etcd3gw` uses the path `/v3alpha/` by default, which neither etcd since 3.4 nor Lockstep serves: set `api_path='/v3/'`.",
  '`etcd3` keeps reconnecting a watcher that was not cancelled before its client was closed, so that the process does not exit. This also happens with etcd.',
];
