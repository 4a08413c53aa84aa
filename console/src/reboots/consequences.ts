import { hostName, listText } from '@lockstep/reboot-coordinator/internal/description';
import type { FleetStatus, Incident, Symptom } from '@lockstep/reboot-coordinator/internal/policy';

/**
 * Returns sentences about the groups and hosts that an incident holds back.
 * @param named the hosts that the card mentions elsewhere.
 */
export function consequencesOf(
  { version, problems: [first, ...others] }: Incident,
  { hosts }: FleetStatus,
  named: readonly string[] = [],
): string[] {
  const groupsWith = (isChosen: (one: Symptom) => boolean): string[] => [
    ...new Set(others.filter(isChosen).flatMap(({ group }) => group ?? [])),
  ];
  const halted = groupsWith((one) => one.kind === 'halted');
  const stalled = groupsWith(
    (one) => one.of === 'group' && one.kind === 'stands-still' && one.version === undefined,
  ).filter((name) => !halted.includes(name) && (first.of !== 'group' || name !== first.group));
  const affected = new Set(others.flatMap((one) => (one.of === 'host' ? one.name : [])));
  if (version !== undefined) {
    for (const host of hosts)
      if (host.whyNot?.some((reason) => reason.version === version)) affected.add(hostName(host));
  }
  for (const name of named) affected.delete(name);
  if (first.of === 'host') affected.delete(first.name);
  return [
    halted.length > 0 && `The rollout is halted in ${groupsText(halted)}.`,
    stalled.length > 0 && `Hosts in ${groupsText(stalled)} cannot reboot until this is resolved.`,
    affected.size > 0 &&
      `This ${first.of === 'host' ? 'also ' : ''}affects ${listText([...affected].sort())}.`,
  ].filter((text) => text !== false);
}

export function groupsText(names: readonly string[]): string {
  return `${names.length === 1 ? 'group' : 'groups'} ${listText(names)}`;
}
