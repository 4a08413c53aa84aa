/** The bucket names in etcd's bbolt database, in file order, and the well-known keys in them. */
export const buckets = {
  alarm: 'alarm',
  auth: 'auth',
  authRoles: 'authRoles',
  authUsers: 'authUsers',
  cluster: 'cluster',
  key: 'key',
  lease: 'lease',
  members: 'members',
  membersRemoved: 'members_removed',
  meta: 'meta',
} as const;

export const authKeys = { enabled: 'authEnabled', revision: 'authRevision' } as const;

export const metaKeys = {
  configuration: 'confState',
  index: 'consistent_index',
  compacted: 'finishedCompactRev',
  origin: 'lockstep',
  compacting: 'scheduledCompactRev',
  term: 'term',
} as const;

/**
 * Identifies the Lockstep cluster that wrote a file. Stored as JSON in the `meta` bucket, where
 * etcd ignores it. Clients use the ids to recognize a restored cluster.
 */
export interface SourceCluster {
  readonly clusterId: string;
  readonly memberId: string;
  readonly formerClusterIds: readonly string[];
  /** The names of the members. */
  readonly members: readonly string[];
}

/**
 * The length of a key in the `key` bucket: the revision, "_" and the position within the revision,
 * with both numbers as big-endian u64. Deletions append "t".
 */
export const revisionKeyBytes = 17;
export const tombstoneSuffix = 't';
