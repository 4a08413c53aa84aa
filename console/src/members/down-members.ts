import type { MemberInfo, StatusResult } from '@lockstep/client';
import { countOf } from '../page/quantities.ts';

export interface DownMember {
  readonly member: MemberInfo;
  /** An unhealthy member is running, but cannot do its job. */
  readonly state: 'down' | 'unhealthy';
  /** When the member became unreachable, in Unix milliseconds; undefined if unknown. */
  readonly since: number | undefined;
  readonly reason: string | undefined;
}

/**
 * Returns the members that the connected member or gateway cannot reach, or knows to be unhealthy.
 */
export function downMembers(status: StatusResult, members: readonly MemberInfo[]): DownMember[] {
  return members.flatMap((member): DownMember[] => {
    const link = status.unreachable?.find(({ memberId }) => memberId === member.memberId);
    if (link === undefined) {
      // Without a leader, skip reachable members. They are all unhealthy, and listing them would
      // hide those that are down.
      if (status.leaderId === null && member.clientAddress !== '') return [];
      const reason = member.health?.fault;
      // A gateway hides member addresses, so there an applied index is the sign that a member is
      // responding.
      const isRunning = member.clientAddress !== '' || member.health?.appliedIndex !== undefined;
      const state = isRunning ? 'unhealthy' : 'down';
      return reason === undefined ? [] : [{ member, state, since: undefined, reason }];
    }
    return [{ member, state: 'down', since: status.timeMs - link.forMs, reason: link.problem }];
  });
}

/** Returns "down", "unhealthy" or "down or unhealthy". */
export function statesOf(down: readonly DownMember[]): string {
  return [...new Set(down.map(({ state }) => state))].sort().join(' or ');
}

/** Says how many more members the cluster can lose. */
export function faultToleranceText(
  members: readonly MemberInfo[],
  down: readonly DownMember[],
): string {
  const voters = members.filter(({ isLearner }) => !isLearner).length;
  const left = voters - down.filter(({ member }) => !member.isLearner).length;
  const spare = left - (Math.floor(voters / 2) + 1);
  const kind = voters === members.length ? 'member' : 'voting member';
  const count =
    left === voters
      ? `${countOf(voters, kind)} ${voters === 1 ? 'is' : 'are'} up`
      : `${left} of ${voters} ${kind}s ${left === 1 ? 'is' : 'are'} up`;
  if (spare < 0)
    return `${count}. Quorum is lost, so writes will fail until ${-spare} more ${spare === -1 ? 'is' : 'are'} back.`;
  if (spare > 0)
    return `${count}. The cluster can tolerate ${countOf(spare, left === voters ? 'failure' : 'more failure')}.`;
  return `${count}. ${left === voters ? 'A single' : 'One more'} failure will stop writes.`;
}
