import {
  type HostSign,
  hostName,
  hostsByGroup,
  listText,
  marksOf,
  signText,
} from '@lockstep/reboot-coordinator/internal/description';
import type {
  FleetStatus,
  GroupStatus,
  HistoryEntry,
  HostStatus,
  OperatorRequest,
  WaitKind,
  WaitReason,
} from '@lockstep/reboot-coordinator/internal/policy';
import {
  type Fleet,
  firstOf,
  type GroupProblem,
  manualRebootWaits,
} from '@lockstep/reboot-coordinator/internal/policy';
import { countOf, countText } from '../page/quantities.ts';
import { secondsText } from '../page/times.ts';
import { type Failure, failuresOf, isAtRisk, outageOf, severeKinds } from './failures.ts';

/** A host's state or badge, or the fact that it is down or runs a blocked version. */
export type FleetSign = HostSign | 'at-risk' | 'down';

/**
 * The SVG icon path for each host state and badge, on a 16 by 16 grid. Colors alone are not
 * accessible.
 */
export const hostIconPaths: Readonly<Record<FleetSign, string>> = {
  idle: 'M8 4.5a3.5 3.5 0 1 0 0 7 3.5 3.5 0 0 0 0-7',
  waiting: 'M8 2a6 6 0 1 0 0 12A6 6 0 0 0 8 2M8 5v3.2l2 1.3',
  granted: 'M5 3v10l8-5z',
  draining: 'M8 2v8M5 7l3 3 3-3M3 13.5h10',
  rebooting: 'M8 2v5.5M4.8 4a5.2 5.2 0 1 0 6.4 0',
  verifying: 'M1.5 8.5h3L6.5 3l3 10 2-4.5h3',
  overdue: 'M4 2h8v2L8 8l4 4v2H4v-2l4-4-4-4z',
  failed: 'M8 2 14.5 13.5h-13zM8 6.5v3M8 11.5v.01',
  done: 'm3 8.5 3.2 3.2L13 4.8',
  'at-risk': 'M8 1.5 14.5 8 8 14.5 1.5 8zM8 5v3.5M8 10.8v.01',
  down: 'M8 2a6 6 0 1 0 0 12A6 6 0 0 0 8 2M5.8 5.8l4.4 4.4M10.2 5.8l-4.4 4.4',
  absent: 'M8 2a6 6 0 1 0 0 12A6 6 0 0 0 8 2M3.8 3.8l8.4 8.4',
  paused: 'M5.5 3.5v9M10.5 3.5v9',
  quarantined: 'M3.5 7h9v6.5h-9zM5.5 7V5a2.5 2.5 0 0 1 5 0v2',
};

/** A group's halt or stall, and the failure that causes it. */
export interface Hold {
  readonly problem: GroupProblem;
  readonly failure: Failure;
}

export interface GroupViewModel {
  readonly status: GroupStatus;
  /** Sorted by name, so that a cell does not move when its state changes. */
  readonly hosts: readonly HostStatus[];
  /** Says how many slots are in use, and by what, if not by reboots. */
  readonly slots: string;
  readonly holds: readonly Hold[];
}

export interface FleetViewModel {
  readonly status: FleetStatus;
  /** Groups with a failed host come first, then those with hosts down or at risk, then halted ones. */
  readonly groups: readonly GroupViewModel[];
  readonly failures: readonly Failure[];
  /** The failure that a host's problem is part of, by the host's ID. */
  readonly failureOfHost: ReadonlyMap<string, Failure>;
  /** Names the hosts on each blocked version that has no card, because nothing waits for it. */
  readonly riskNotes: readonly string[];
  readonly counts: ReadonlyMap<FleetSign, number>;
  /** Says how many hosts have failed, are down, are at risk or are still to reboot. */
  readonly summary: string;
  /** All hosts, by ID. */
  readonly hosts: ReadonlyMap<string, HostStatus>;
  /** Returns the name of a host, even if it has been removed. */
  nameOf(id: string): string;
  /** Returns the operator's pending request to reboot a host. */
  requestFor(
    id: string,
  ): (OperatorRequest & { readonly isForGroup?: boolean | undefined }) | undefined;
  /** Returns what a host would wait for after such a request. */
  waitsIfRequested(id: string): readonly WaitReason[];
}

interface Surroundings {
  /** Why a host that runs a store member must wait. */
  readonly memberFault?: string | undefined;
  /** The only record of a removed host's name. */
  readonly history?: readonly HistoryEntry[];
}

export function viewModelOf(
  fleet: Fleet,
  status: FleetStatus,
  { memberFault, history = [] }: Surroundings = {},
): FleetViewModel {
  const hosts = new Map(status.hosts.map((host) => [host.id, host]));
  const nameOf = (id: string): string =>
    hostName(
      hosts.get(id) ?? { id, name: history.findLast((one) => one.host === id && one.name)?.name },
    );
  const counts = new Map<FleetSign, number>();
  for (const host of status.hosts)
    for (const sign of shownSignsOf(host, status)) counts.set(sign, (counts.get(sign) ?? 0) + 1);
  const failures = failuresOf(fleet, status, hosts, nameOf);
  const failureOfHost = new Map<string, Failure>();
  const holdsOfGroup = new Map<string, Hold[]>();
  for (const failure of failures) {
    for (const problem of failure.incident.problems) {
      const { of, group = '' } = problem;
      if (of === 'host' && !failureOfHost.has(problem.host))
        failureOfHost.set(problem.host, failure);
      if (of === 'group')
        holdsOfGroup.set(group, [...(holdsOfGroup.get(group) ?? []), { problem, failure }]);
    }
  }
  const byGroup = hostsByGroup(status);
  const groups = status.groups.map((group): GroupViewModel => {
    const members = byName(byGroup.get(group.name) ?? []);
    return {
      status: group,
      hosts: members,
      slots: slotsText(group, members),
      holds: holdsOfGroup.get(group.name) ?? [],
    };
  });
  const ranked = groups.map((group) => ({ group, rank: rankOf(group, status) }));
  return {
    status,
    failures,
    failureOfHost,
    riskNotes: riskNotesOf(status, failures),
    groups: ranked.sort((a, b) => a.rank - b.rank).map(({ group }) => group),
    counts,
    summary: summaryOf(counts),
    hosts,
    nameOf,
    requestFor: (id) => (hosts.get(id)?.slot ? undefined : fleet.hosts.get(id)?.manualReboot),
    waitsIfRequested: (id) => manualRebootWaits(fleet, id, { now: status.at, memberFault }),
  };
}

function summaryOf(counts: ReadonlyMap<FleetSign, number>): string {
  const part = (text: string, ...signs: FleetSign[]): string[] => {
    const count = signs.reduce((sum, sign) => sum + (counts.get(sign) ?? 0), 0);
    return count === 0 ? [] : [`${countText(count)} ${text}`];
  };
  const parts = [
    ...part('failed', 'failed'),
    ...part('overdue', 'overdue'),
    ...part('down', 'down'),
    ...part('at risk', 'at-risk'),
    ...part('to reboot', 'waiting', ...rebooting),
  ];
  return parts.join(', ') || 'none needs a reboot';
}

function riskNotesOf(status: FleetStatus, failures: readonly Failure[]): string[] {
  return (status.blockedVersions ?? []).flatMap(({ version }) => {
    if (failures.some(({ blockedVersion }) => blockedVersion === version)) return [];
    const hosts = status.hosts.filter((host) => host.version === version && isAtRisk(host, status));
    if (hosts.length === 0) return [];
    const names = listText(byName(hosts).map(hostName));
    return `At risk: ${names} still ${hosts.length === 1 ? 'runs' : 'run'} the blocked version ${version}.`;
  });
}

function rankOf({ status, hosts }: GroupViewModel, fleet: FleetStatus): number {
  if (hosts.some(({ problems }) => firstOf(problems, ...severeKinds))) return 0;
  if (hosts.some((host) => isAtRisk(host, fleet) || outageOf(host)?.needsPerson)) return 1;
  return status.isHalted ? 2 : 3;
}

/**
 * Returns the state that a host is shown in. It is never "done" if it is down, runs a blocked
 * version or was rolled back.
 */
export function shownStateOf(host: HostStatus, status: FleetStatus): FleetSign {
  const { state, version, failure } = host;
  if (state !== 'failed' && outageOf(host) !== undefined) return 'down';
  if (state !== 'idle' && state !== 'done') return state;
  if (isAtRisk(host, status)) return 'at-risk';
  const failedOn = failure?.version;
  return failedOn === undefined || failedOn === version ? state : 'idle';
}

/** Returns the entries of the legend that count this host. */
export function shownSignsOf(host: HostStatus, status: FleetStatus): readonly FleetSign[] {
  const signs = [shownStateOf(host, status), ...marksOf(host)];
  return signs[0] !== 'at-risk' && isAtRisk(host, status) ? [...signs, 'at-risk'] : signs;
}

export function signLabel(sign: FleetSign): string {
  return sign === 'at-risk' ? 'at risk' : sign === 'down' ? sign : signText(sign);
}

/** Returns whether a host counts as down only until it has completed its soak period. */
export function isStarting({ problems }: HostStatus): boolean {
  return firstOf(problems, 'starting') !== undefined;
}

/** Returns the update that a host is testing in its canary period. */
export function canaryUpdateOf({ canaryPeriod, slot }: HostStatus): string | undefined {
  return slot === undefined && canaryPeriod?.forMs ? canaryPeriod.version : undefined;
}

const rebooting: ReadonlySet<HostSign> = new Set(['granted', 'draining', 'rebooting', 'verifying']);

/**
 * Describes a group's slot usage. Hosts that are down count as using slots, so `taken` can exceed
 * the limit.
 */
function slotsText({ taken, slots }: GroupStatus, hosts: readonly HostStatus[]): string {
  const others = hosts.filter(({ state }) => !rebooting.has(state));
  const granted = hosts.length - others.length;
  const shown = Math.max(granted, Math.min(taken, slots));
  const parts = [`${countText(shown)} of ${countOf(slots, 'slot')} in use`];
  if (granted > slots) parts.push('over the limit');
  if (taken > granted) {
    const absent = others.filter(({ isAlive }) => !isAlive).length;
    const starting = others.filter(isStarting).length;
    const down = taken - granted - absent - starting;
    if (absent > 0) parts.push(`${countOf(absent, 'host')} not connected`);
    if (down > 0) parts.push(`${countOf(down, 'host')} down`);
    if (starting > 0) parts.push(`${countOf(starting, 'host')} starting`);
  }
  // Explain why hosts are waiting although slots are free.
  const [wider] = hosts.flatMap(({ whyNot: [reason] = [] }) =>
    (reason?.kind === 'fleet_full' || reason?.kind === 'zone_full') && !reason.isLasting
      ? reason
      : [],
  );
  return parts.join(', ') + (wider === undefined ? '' : `; waiting because ${wider.message}`);
}

/**
 * Says how long a host has been in its state: an age such as "28 s ago" after an event, or a
 * duration such as "for 28 s" while something continues.
 */
export function stateTimeText(state: FleetSign, ms: number): string {
  const time = secondsText(ms / 1000);
  return state === 'done' || state === 'failed' || state === 'granted'
    ? `${time} ago`
    : `for ${time}`;
}

/** Completes "waiting for". A reason without a name is routine, or has a badge of its own. */
const waitNames: Readonly<Record<WaitKind, string | undefined>> = {
  full: 'the group limit',
  zone_full: 'the zone limit',
  fleet_full: 'the fleet limit',
  canary: 'the canary',
  paused: 'a pause to end',
  halted: 'the halt to end',
  window_closed: 'a maintenance window',
  version_blocked: 'a paused or blocked version',
  gap: 'the gap between reboots',
  backend: 'another server in its backend',
  members: 'the cluster',
  condition: 'a condition',
  quarantined: 'its quarantine to be lifted',
  undeclared_group: 'its group to be declared',
  no_coordinator: 'a coordinator',
  unreadable: 'a record to be repaired',
  clock: 'a clock to be corrected',
  absent: undefined,
  unhealthy: undefined,
  later: undefined,
  behind: undefined,
  next: undefined,
};

/** Names the first thing that a host is waiting for. */
export function awaitedBy({ whyNot: [reason] = [] }: HostStatus): string | undefined {
  return reason && waitNames[reason.kind];
}

/** Sorts `web-2` before `web-10`. */
export function byName(hosts: readonly HostStatus[]): readonly HostStatus[] {
  return hosts
    .map((host) => ({ host, order: sortKeyOf(hostName(host)) }))
    .sort((a, b) =>
      a.order < b.order ? -1 : a.order > b.order ? 1 : a.host.id < b.host.id ? -1 : 1,
    )
    .map(({ host }) => host);
}

/** Pads numbers to the same width, so that they sort by value. */
function sortKeyOf(name: string): string {
  return name.replace(/\d+/g, (digits) => digits.padStart(12, '0'));
}
