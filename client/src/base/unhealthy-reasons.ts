const problems = {
  catching_up: 'is catching up, and is too far behind to serve requests',
  corrupt: 'is corrupt: its data has diverged from the rest of the cluster',
  disk_stalled: 'has a disk that is not completing writes',
  disk_full: 'is almost out of disk space',
  files_missing:
    'has lost the files in its data directory: move them back, or if they are gone and it is the only member, run "lockstep snapshot save FILE" before it stops',
  no_data: 'has no data yet',
  no_leader: 'has no leader',
  no_quorum: 'cannot get writes committed by a quorum',
} as const;

/** The values of `unhealthy` in a member's status and heartbeats. */
export type UnhealthyReason = keyof typeof problems;

export function unhealthyReasons(): UnhealthyReason[] {
  return Object.keys(problems) as UnhealthyReason[];
}

/** Describes why a member is unhealthy. Accepts unknown reasons, which a later version may add. */
export function describeUnhealthy(reason: string, memberName?: string): string {
  const problem = problems[reason as UnhealthyReason] ?? `is unhealthy (${reason})`;
  return `${memberName === undefined ? 'this member' : `member ${memberName}`} ${problem}`;
}
