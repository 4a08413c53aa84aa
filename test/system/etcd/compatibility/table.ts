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
    'this call comes from etcd 3.7. Lockstep sends the pairs in chunks of 256 KiB, all read at the same revision. The last chunk has `header`, `count` and `more`. A request fails with `Unimplemented` if it has revision bounds, or any order other than ascending keys',
  ),
  'KV.Range sort_target': differs(
    'if a request has a limit but no sort order, Lockstep sorts all pairs and then applies the limit. etcd applies the limit first',
  ),
  'KV.Txn compare': differs(
    'Lockstep refuses a comparison with an unknown target or result as `InvalidArgument`. In etcd, the outcome is undefined',
  ),
  'KV.Txn success': differs(
    'if a transaction puts a key and also deletes an open-ended range that contains the key, Lockstep refuses the transaction because of a duplicate key. etcd does not detect this conflict',
  ),
  'KV.Compact revision': differs(
    'Lockstep refuses revision 0 as already compacted. On a store that was never compacted, etcd accepts revision 0 once and does nothing',
  ),
  'KV.Put value': differs(
    'Lockstep applies the limit of 1.5 MiB to the key and value together, or to all keys and values of a transaction. etcd applies the limit to its log entry, which is slightly larger',
  ),
  'Lease.LeaseKeepAlive': differs(
    'if authentication is enabled, the call needs the token of a user who may write all keys of the lease. An expired token is accepted. etcd needs no token',
  ),
  'Lock.Lock': differs(
    'a waiting call fails as soon as its lease has expired. In etcd, the call fails only when it reaches the front of the queue. Also, a temporary error such as `no leader` keeps its gRPC code, whereas etcd returns `Unknown`',
  ),
  'Election.Campaign': differs('in the same way as `Lock.Lock`'),
  'Election.Proclaim': differs('in the same way as `Lock.Lock`'),
  'Election.Leader': differs('in the same way as `Lock.Lock`'),
  'Election.Resign': differs('in the same way as `Lock.Lock`'),
  'Cluster.MemberAdd': differs(
    'the response shows the new member as a learner. Every new member starts as a learner, and is promoted automatically once it has caught up',
  ),
  'Cluster.MemberAdd peerURLs': differs(
    'only one URL is allowed, because a member has one peer address',
  ),
  'Cluster.MemberAdd isLearner': differs('the member stays a learner until `MemberPromote`'),
  'Cluster.MemberUpdate peerURLs': differs('only one URL is allowed'),
  'Cluster.MemberList': differs('the call needs a user if authentication is enabled'),
  'Maintenance.Alarm action': differs(
    'if this call activates a CORRUPT alarm, only the member named in the alarm is affected. etcd stops the whole cluster',
  ),
  'Maintenance.Status': differs(
    '`version` is 3.6.2, the version of the etcd API. The sizes describe the state in memory, because the quota applies to that state',
  ),
  'Maintenance.Defragment': differs(
    'the call returns at once, because Lockstep frees memory continuously',
  ),
  'Maintenance.Hash': differs(
    "the hash covers the state in Lockstep's own format, so compare hashes only between members of one cluster",
  ),
  'Maintenance.HashKV': differs(
    "the hash covers the revisions in Lockstep's own format, so compare hashes only between members of one cluster",
  ),
  'Maintenance.Downgrade': absent('a cluster cannot be downgraded'),
  'Auth.UserAdd hashedPassword': differs(
    'Lockstep accepts a hash with a bcrypt cost from 10 to 14. etcd ignores the hash and sets an empty password',
  ),
  'Auth.UserChangePassword hashedPassword': differs('the bcrypt cost must be from 10 to 14'),
  'Auth.Authenticate': differs(
    'a token of the type `simple` is valid on all members. The token expires after 300 s, even while a client is using it',
  ),
};

export const generalBehaviour: readonly (readonly [what: string, status: string])[] = [
  [
    'numbers beyond 2^53-1',
    'differs (a larger revision, limit or operand is treated as 2^53-1. The ids of leases and members stay exact)',
  ],
  ['negative lease ids', 'same'],
  [
    'compressed messages',
    'absent (Lockstep answers a compressed message with `Unimplemented`. Clients compress messages only if they are configured to do so)',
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
      'All commands for a running cluster, with one member and with three members. The tests also restore snapshots into an etcd.',
    differences: none,
  },
  {
    name: '`clientv3` for Go, Debian',
    version: '3.4.23',
    api: 'gRPC',
    features:
      'A watch, a lock, and a transaction under that lock. This test runs only before a release.',
    differences: none,
  },
  {
    name: '`etcd3`, npm',
    version: '1.1.2',
    api: 'gRPC',
    features:
      'Keys, ranges, namespaces, transactions, leases, watches, locks, elections and users. One test kills each of three members in turn ' +
      'while the client uses a watch, a lease and a lock.',
    differences: none,
  },
  {
    name: '`python3-etcd3`, Debian',
    version: '0.12.0',
    api: 'gRPC',
    features:
      'Keys, ranges, transactions, leases, watches, locks, members, maintenance, and a login over TLS.',
    differences: none,
  },
  {
    name: '`python3-etcd3gw`, Debian',
    version: '2.0.0',
    api: 'JSON',
    features: 'Keys, ranges, transactions, leases, watches, locks and members.',
    differences: none,
  },
  {
    name: '`patroni` with `etcd3:`, Debian',
    version: '3.0.2',
    api: 'JSON',
    features:
      "Two nodes of PostgreSQL 15 use a cluster of three members. The test kills the PostgreSQL leader, in one case together with Lockstep's leader. A replica takes over " +
      'with all data, and the old PostgreSQL leader then follows that replica.',
    differences: none,
  },
];

/** Limits that these clients also have with etcd. */
export const clientNotes: readonly string[] = [
  "Debian's `python3-etcd3` cannot wait for a lock that another client holds. It raises a `TypeError`, because Debian's version of the library `tenacity` is too new. " +
    'This client also cannot log in without TLS. Both problems occur with etcd too.',
  "`python3-etcd3gw` uses the path `/v3alpha/` by default. Lockstep does not serve this path, and neither does etcd 3.4 or later. Set `api_path='/v3/'` instead.",
  'With the npm package `etcd3`, cancel each watcher before you close the client. Otherwise the watcher keeps reconnecting, and the process does not exit. This also happens with etcd.',
];
