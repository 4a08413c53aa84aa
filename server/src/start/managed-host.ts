import type { MemberRecord } from '../core/cluster/member-table.ts';

/** A host whose cluster was bootstrapped in a separate step, so that starting its member never creates one. */
export interface ManagedHost {
  /** The error message for a member that has no data and was not added by a running cluster. */
  readonly whyNoBootstrap: string;
  /** Called at startup and after each membership change. */
  recordMembership(hasPeers: boolean): void;
}

/** An invitation that was never used does not count, because nobody has received data through it. */
export function hasPeers(members: readonly MemberRecord[], ownId: string): boolean {
  return members.some(
    ({ memberId, promotion, directoryId }) =>
      memberId !== ownId && (promotion === undefined || directoryId !== ''),
  );
}
