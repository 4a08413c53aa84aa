/**
 * A call or option that differs from etcd 3.6. A test checks every method of a member against
 * {@link exceptions}.
 */
export interface Exception {
  readonly status: 'differs' | 'absent';
  /** The difference, or the reason for the absence. */
  readonly how: string;
}

const differs = (how: string): Exception => ({ status: 'differs', how });
const absent = (how: string): Exception => ({ status: 'absent', how });

/**
 * By `Service.Method`, or `Service.Method field` for an option. Everything else works as in etcd.
 */
export const exceptions: Readonly<Record<string, Exception>> = {
  'KV.RangeStream': differs(
    'added in etcd 3.7. Lockstep streams the key-value pairs in 256 KiB chunks, all read at the same revision, and the last chunk carries `header`, `count` and `more`. Requests with revision bounds, or with any sort order other than ascending by key, fail with `Unimplemented`',
  ),
  'KV.Range sort_target': differs(
    'if a request has a limit but no sort order, Lockstep sorts all results before applying the limit, whereas etcd applies the limit first',
  ),
  'KV.Txn compare': differs(
    'a comparison with an unknown target or result is rejected with `InvalidArgument`. In etcd, the behavior is undefined',
  ),
  'KV.Txn success': differs(
    'if a transaction puts a key and also deletes an open-ended range that contains the key, Lockstep rejects it with a duplicate key error. etcd does not detect this conflict',
  ),
  'KV.Compact revision': differs(
    'Lockstep rejects revision 0 as already compacted. On a store that has never been compacted, etcd accepts revision 0 once and does nothing',
  ),
  'KV.Put value': differs(
    'Lockstep applies the 1.5 MiB limit to the combined size of the key and value, or of all keys and values in a transaction. etcd applies it to the log entry, which is slightly larger',
  ),
  'Lease.LeaseRevoke': differs(
    'if authentication is enabled, only root and the user who granted a lease can revoke it while it has no keys. In etcd, any user can',
  ),
  'Lease.LeaseKeepAlive': differs(
    'if authentication is enabled, the call requires an auth token for a user with write permission on every key attached to the lease. Expired tokens are accepted. etcd does not require a token',
  ),
  'Lock.Lock': differs(
    'a waiting call fails as soon as its lease expires, whereas in etcd it fails only when it reaches the front of the queue. Transient errors such as `no leader` also keep their gRPC code instead of becoming `Unknown`',
  ),
  'Election.Campaign': differs('see `Lock.Lock`'),
  'Election.Proclaim': differs('see `Lock.Lock`'),
  'Election.Leader': differs('see `Lock.Lock`'),
  'Election.Resign': differs('see `Lock.Lock`'),
  'Cluster.MemberAdd': differs(
    'the response shows the new member as a learner. Every new member starts as a learner and is promoted automatically once it has caught up',
  ),
  'Cluster.MemberAdd peerURLs': differs(
    'only one URL is allowed, because a member has one peer address',
  ),
  'Cluster.MemberAdd isLearner': differs(
    'the member remains a learner until you call `MemberPromote`',
  ),
  'Cluster.MemberUpdate peerURLs': differs('only one URL is allowed'),
  'Cluster.MemberList': differs('the call requires credentials if authentication is enabled'),
  'Maintenance.Alarm action': differs(
    'activating a CORRUPT alarm affects only the specified member, whereas etcd stops the whole cluster',
  ),
  'Maintenance.Status': differs(
    '`version` is 3.6.2, the etcd API version. The size fields report the in-memory state, which is what the quota applies to',
  ),
  'Maintenance.Defragment': differs(
    'the call returns immediately, because Lockstep frees memory continuously',
  ),
  'Maintenance.Hash': differs(
    "the hash covers the state in Lockstep's own format, so hashes are comparable only between members of the same cluster",
  ),
  'Maintenance.HashKV': differs(
    "the hash covers the revisions in Lockstep's own format, so hashes are comparable only between members of the same cluster",
  ),
  'Maintenance.Downgrade': absent('the cluster version cannot be lowered'),
  'Auth.UserAdd hashedPassword': differs(
    'Lockstep accepts bcrypt hashes with a cost between 10 and 14. etcd ignores the hash and sets an empty password',
  ),
  'Auth.UserChangePassword hashedPassword': differs('the bcrypt cost must be between 10 and 14'),
  'Auth.Authenticate': differs(
    '`simple` tokens are valid on all members and expire after 300 s, even if they are in active use',
  ),
};

export const generalBehavior: readonly (readonly [what: string, status: string])[] = [
  [
    'numbers beyond 2^53-1',
    'differs (a larger revision, limit or operand is treated as 2^53-1. Lease and member IDs keep their full precision)',
  ],
  ['negative lease IDs', 'same'],
  [
    'compressed messages',
    'absent (Lockstep rejects compressed messages with `Unimplemented`. Clients use compression only if configured to do so)',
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
      'All commands that operate on a running cluster, against both one and three members. The tests also restore snapshots into etcd.',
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
      'Keys, ranges, transactions, leases, watches, locks, members, maintenance, and authentication over TLS.',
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
      'Two PostgreSQL 15 nodes on a three-member cluster. The test kills the PostgreSQL primary, in one case along with the Lockstep leader. A replica takes over ' +
      'with no data loss, and the old primary rejoins as its replica.',
    differences: none,
  },
];

/** Limits that these clients also have with etcd. */
export const clientNotes: readonly string[] = [
  "Debian's `python3-etcd3` cannot wait for a lock that another client holds. It raises a `TypeError` because Debian's version of the `tenacity` library is too new. " +
    'This client also cannot authenticate without TLS. Both problems also occur with etcd.',
  "`python3-etcd3gw` defaults to the `/v3alpha/` path, which neither Lockstep nor etcd 3.4 and later serve. Set `api_path='/v3/'` instead.",
  'With the `etcd3` npm package, cancel every watcher before closing the client. Otherwise the watchers keep reconnecting and the process never exits. This also happens with etcd.',
];

/** Tested in `stream-endings.test.ts`. */
export const streamEndings: readonly (readonly [situation: string, outcome: string])[] = [
  [
    'The member is [catching up](../operate/recovery.md#a-member-that-is-catching-up).',
    'Watches stay open and receive their events late, as in etcd. Lease renewals, and watches with `WithRequireLeader`, are resumed.',
  ],
  ['The member or gateway stops.', 'They are resumed.'],
  [
    'More than 64 different passwords are waiting to be verified.',
    'The login fails with `Unavailable`, and they are resumed.',
  ],
  [
    "The member has no leader, can't reach it or has a stalled disk, or a gateway can't reach its cluster.",
    'Those with `WithRequireLeader` end with `etcdserver: no leader`. Other watches stay open.',
  ],
  [
    "A gRPC stream's first watch can't start, because the member has no data yet or a gateway can't reach its cluster.",
    'The client retries. On a stream that has other watches, the new one is canceled instead.',
  ],
  [
    'The member is corrupt.',
    'Watches end with `etcdserver: corrupt cluster`, which is final for the Go client. etcd would keep them open.',
  ],
  [
    'The user loses the permission to read the keys.',
    'The watch is canceled. etcd would keep sending events.',
  ],
];
