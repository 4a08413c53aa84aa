import { localTimeText } from '../policy/calendar/format-time.ts';
import type { FleetStatus, GroupStatus, HostStatus } from '../policy/diagnosis/status.ts';
import { operatorRequestText } from '../policy/records/record-types.ts';
import { roundedDuration } from './format-time.ts';

/**
 * Returns `open for 2 h, closes at Mon 2026-12-21 04:00 Europe/Berlin`, or when the group opens.
 */
export function openingText(
  {
    opening,
    timeZone = 'UTC',
    policy,
  }: Pick<GroupStatus, 'opening' | 'policy'> & { readonly timeZone?: string | undefined },
  now: number,
): string {
  if (opening === undefined) return 'not declared';
  const at = opening.isOpen ? opening.until : opening.opensAt;
  const duration = at === undefined ? '' : ` for ${roundedDuration(at - now)}`;
  if (opening.isOpen) {
    if (at === undefined) return 'open';
    const { opened } = policy ?? {};
    const openedBy = opened?.until === at ? ` (opened by ${operatorRequestText(opened)})` : '';
    return `open${duration}, closes at ${localTimeText(at, timeZone)}${openedBy}`;
  }
  const what = opening.because === 'blackout' ? 'closed by a blackout' : 'closed';
  return at === undefined
    ? `${what}, never opens`
    : `${what}${duration}, opens at ${localTimeText(at, timeZone)}`;
}

export function hostsByGroup({
  groups,
  hosts,
}: Pick<FleetStatus, 'groups' | 'hosts'>): ReadonlyMap<string, readonly HostStatus[]> {
  const byGroup = new Map<string, HostStatus[]>(groups.map(({ name }) => [name, []]));
  for (const host of hosts) byGroup.get(host.group)?.push(host);
  return byGroup;
}

/** Returns a message such as `unknown group "wbe"; declared groups are db, web`. */
export function unknownGroupText(group: string, groups: readonly string[]): string {
  const declared =
    groups.length === 0 ? 'no groups are declared' : `declared groups are ${groups.join(', ')}`;
  return `unknown group ${JSON.stringify(group)}; ${declared}`;
}
