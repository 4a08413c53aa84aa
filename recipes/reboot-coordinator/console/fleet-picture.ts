import {
  type HostSign,
  hostName,
  hostsByGroup,
  signsOf,
} from '@lockstep/reboot-coordinator/description';
import type { FleetStatus, GroupStatus, HostStatus } from '@lockstep/reboot-coordinator/policy';
import { countOf, countText } from '../../../console/src/page/wording.ts';

/** One character per sign, because colours alone are not accessible. */
export const symbols: Readonly<Record<HostSign, string>> = {
  idle: '–',
  waiting: 'W',
  granted: 'G',
  draining: 'D',
  rebooting: 'R',
  verifying: 'V',
  overdue: 'O',
  failed: 'F',
  done: '✓',
  absent: '?',
  paused: 'P',
  quarantined: '!',
};

export interface GroupPicture {
  readonly status: GroupStatus;
  /** Sorted by name, so that a cell does not move when its state changes. */
  readonly hosts: readonly HostStatus[];
  /** Says how many slots are taken, and by what other than a reboot. */
  readonly slots: string;
}

export interface FleetPicture {
  readonly status: FleetStatus;
  readonly groups: readonly GroupPicture[];
  readonly counts: ReadonlyMap<HostSign, number>;
  readonly hosts: ReadonlyMap<string, HostStatus>;
}

export function pictureOf(status: FleetStatus): FleetPicture {
  const counts = new Map<HostSign, number>();
  for (const sign of status.hosts.flatMap(signsOf)) counts.set(sign, (counts.get(sign) ?? 0) + 1);
  const byGroup = hostsByGroup(status);
  return {
    status,
    groups: status.groups.map((group) => ({
      status: group,
      hosts: byName(byGroup.get(group.name) ?? []),
      slots: slotsText(group, byGroup.get(group.name) ?? []),
    })),
    counts,
    hosts: new Map(status.hosts.map((host) => [host.id, host])),
  };
}

const rebooting: ReadonlySet<HostSign> = new Set(['granted', 'draining', 'rebooting', 'verifying']);

/** A host that is down uses up a slot that it was never granted, so more slots can be taken than there are. */
function slotsText({ taken, slots }: GroupStatus, hosts: readonly HostStatus[]): string {
  const others = hosts.filter(({ state }) => !rebooting.has(state));
  const granted = hosts.length - others.length;
  const shown = Math.max(granted, Math.min(taken, slots));
  const parts = [`${countText(shown)} of ${countOf(slots, 'slot')} taken`];
  if (granted > slots) parts.push('over the limit');
  if (taken > granted) {
    const absent = others.filter(({ isAlive }) => !isAlive).length;
    const down = taken - granted - absent;
    if (absent > 0) parts.push(`${countOf(absent, 'host')} not connected`);
    if (down > 0) parts.push(`${countOf(down, 'host')} down`);
  }
  return parts.join(', ');
}

/** Sorts `web-2` before `web-10`. */
function byName(hosts: readonly HostStatus[]): readonly HostStatus[] {
  return hosts
    .map((host) => ({ host, order: orderOf(hostName(host)) }))
    .sort((a, b) =>
      a.order < b.order ? -1 : a.order > b.order ? 1 : a.host.id < b.host.id ? -1 : 1,
    )
    .map(({ host }) => host);
}

/** Pads numbers to the same width, so that they sort by value. */
function orderOf(name: string): string {
  return name.replace(/\d+/g, (digits) => digits.padStart(12, '0'));
}
