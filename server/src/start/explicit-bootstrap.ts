import type { MemberRecord } from '../core/cluster/member-table.ts';

/**
 * A host whose cluster was bootstrapped in a separate step, so that starting its member never
 * creates one.
 */
export interface ManagedHost {
  /** Returns the error message for a member that has no data and that no running cluster added. */
  readonly whyNoBootstrap: () => Promise<string>;
  /** Called at startup and after each membership change. */
  recordMembership(hasPeers: boolean): void;
}

/**
 * Returns true if the cluster has other members. An invited member that never started doesn't
 * count, because it has no data.
 */
export function hasPeers(members: readonly MemberRecord[], ownId: string): boolean {
  return members.some(
    ({ memberId, promotion, directoryId }) =>
      memberId !== ownId && (promotion === undefined || directoryId !== ''),
  );
}
