import { noLeaderProblem } from './no-leader-problem.ts';

const descriptions = {
  corrupt: "this member's data has diverged from the rest of the cluster",
  disk_stalled: "writes to this member's disk have stalled",
  no_data: 'this member has no data yet',
  no_leader: noLeaderProblem,
  no_quorum: "this member's writes are not reaching a quorum",
  disk_full: "this member's disk is nearly full",
} as const;

/** The values of `unhealthy` in a member's status and heartbeats. */
export type UnhealthyReason = keyof typeof descriptions;

/** Also accepts the reasons that a later version may add. */
export function describeUnhealthy(reason: string): string {
  return descriptions[reason as UnhealthyReason] ?? `this member is unhealthy (${reason})`;
}
