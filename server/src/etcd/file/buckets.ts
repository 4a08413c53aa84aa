/** The buckets of etcd's database, in the order of the file, and the keys of their entries. */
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
export interface Origin {
  readonly clusterId: string;
  readonly memberId: string;
  readonly formerClusterIds: readonly string[];
  /** The names of the members. */
  readonly members: readonly string[];
}

/**
 * A key of the bucket `key` is the revision as u64, "_", and the position within the revision as u64, both
 * big-endian, and for a deletion "t".
 */
export const revisionBytes = 17;
export const tombstoneMark = 't';
