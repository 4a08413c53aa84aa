import type { MemberInfo } from '@lockstep/client/protocol';
import { UsageError } from '../shell/failure.ts';

/** @param target name, id or peer address. @throws UsageError unless exactly one member matches. */
export function findMember(members: readonly MemberInfo[], target: string): MemberInfo {
  const found = members.filter(
    ({ name, memberId, peerAddress }) =>
      target !== '' && [name, memberId, peerAddress].includes(target),
  );
  const [only] = found;
  if (only !== undefined && found.length === 1) return only;
  if (only !== undefined) {
    throw new UsageError(`"${target}" matches several members: ${listed(found)}; give the id`);
  }
  const hint = members.some(({ name }) => name === '')
    ? '\n  a member has no name until it has started: give its peer address or id'
    : '';
  throw new UsageError(`unknown member "${target}"; the members are ${listed(members)}${hint}`);
}

/** Returns the name and the id, or the peer address and the id of a member that has not started. */
export function memberTitle({ name, peerAddress, memberId }: MemberInfo): string {
  return `${name || peerAddress} (${memberId})`;
}

function listed(members: readonly MemberInfo[]): string {
  return members.map(memberTitle).join(', ');
}
