import type { Random } from '../../../server/src/core/base/random.ts';
import type { Coverage } from '../checks/coverage.ts';
import type { SimCluster } from '../cluster/sim-cluster.ts';
import type { SimHost } from '../cluster/sim-host.ts';
import type { PlannedPartition } from './planned-partition.ts';

export interface FaultPlanWorld {
  readonly cluster: SimCluster;
  readonly random: Random;
  readonly coverage: Coverage;
  readonly partition: PlannedPartition;
  /** Sends client requests to a member. */
  readonly sendRequests: (host: SimHost) => void;
}

/**
 * A fault in several steps that depend on the logs and roles of members. Random faults would rarely
 * produce this order.
 */
export interface FaultPlan {
  /** Returns false if the plan cannot start in the current state of the cluster. */
  begin(): boolean;
  /** Called after each event: runs the next step if its condition holds. */
  check(): 'waiting' | 'advanced' | 'finished';
}

/** Returns the hosts of the voters; undefined during a joint configuration or without a leader. */
export function votersOf({ leader, hosts }: SimCluster): SimHost[] | undefined {
  const membership = leader?.member?.raft.membership;
  if (membership === undefined || membership.outgoing.length > 0) return undefined;
  return hosts.filter(({ memberId }) => membership.voters.includes(memberId));
}

export function majorityOf(voters: readonly SimHost[]): number {
  return (voters.length >> 1) + 1;
}
