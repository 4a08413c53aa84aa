import { hasLeft } from '../fleet/departed-hosts.ts';
import type { Fleet } from '../fleet/fleet.ts';
import type { FleetGroup } from '../fleet/fleet-group.ts';
import { availabilityOf, type FleetHost, isUnproven } from '../fleet/fleet-host.ts';
import type { SlotUsage } from '../fleet/slot-usage.ts';
import { healthFailureOf } from '../records/host-phases.ts';
import type { WaitExplainer } from '../rules/decide-grants.ts';
import type { WaitReason } from '../rules/wait-reason.ts';
import { isBeingTakenOver } from '../steps/runs.ts';
import { routineUntilOf } from './host-view.ts';

/** A group has waiting hosts, and none of them can reboot until an operator intervenes. */
export interface Standstill {
  /** When the group last made progress, or when its first host started waiting. */
  readonly since: number;
  /** The host that has waited longest, and its wait reason. */
  readonly host: string;
  readonly name: string;
  readonly block: WaitReason;
}

/**
 * Returns a standstill for each kind of wait reason, oldest first, with the names of the hosts that
 * share the reason. Returns none if any host in the group can proceed automatically, or all waiting
 * hosts are paused.
 */
export function standstillsOf(
  group: FleetGroup,
  explain: () => WaitExplainer,
): (Standstill & { readonly names: readonly string[] })[] {
  if (group.usage.busy > 0) return [];
  const reasons = explain();
  const firsts = new Map<WaitReason['kind'], Standstill>();
  const names = new Map<string, string[]>();
  for (const host of group.hosts.values()) {
    const { id, name = id } = host.record;
    if (host.phase.kind !== 'waiting' || hasLeft(host)) continue;
    const { since, request } = host.phase;
    const waitReasons = reasons.whyNot(host);
    if (waitReasons.some(({ kind }) => kind === 'paused')) continue;
    const reason = waitReasons.find(({ isLasting }) => isLasting);
    if (reason === undefined) {
      // A host that must reboot last is no sign of progress while it is waiting for the other
      // hosts.
      if (request.isLast && waitReasons.some(({ kind }) => kind === 'behind')) continue;
      return [];
    }
    const others = names.get(reason.message) ?? [];
    others.push(name);
    names.set(reason.message, others);
    if (since < (firsts.get(reason.kind)?.since ?? Number.POSITIVE_INFINITY))
      firsts.set(reason.kind, { since, host: id, name, block: reason });
  }
  const { grantedAt = 0, releasedAt = 0 } = group.pace;
  return [...firsts.values()]
    .sort((a, b) => a.since - b.since)
    .map((first) => ({
      ...first,
      since: Math.max(first.since, grantedAt, releasedAt),
      names: names.get(first.block.message) ?? [],
    }));
}

/** The cause of a lasting wait, and whether it is expected to clear on its own. */
export interface StallCause {
  readonly needsPerson: boolean;
  /** The ID of the host whose outage causes the wait. */
  readonly blockedBy?: string | undefined;
  /** Set while routine work, such as a deploy, explains the wait. */
  readonly isRoutine?: true | undefined;
}

/**
 * Finds the host behind a lasting wait reason, and whether the wait needs an operator.
 * @param waiter the waiting host; undefined for a fleet-wide wait reason.
 */
export function stallCauseOf(
  fleet: Fleet,
  reason: WaitReason,
  waiter: FleetHost | undefined,
  now: number,
): StallCause {
  const down = hostsCausing(fleet, reason, waiter);
  if (down.length === 0) return { needsPerson: true };
  const isRoutine = (host: FleetHost): boolean =>
    host.alive !== undefined &&
    ('failure' in host.phase
      ? isBeingTakenOver(host.decoded, now)
      : now < (routineUntilOf(host, fleet.group(host.record.group).policy) ?? 0));
  const stuck = down.filter((host) => !isRoutine(host) && !isTransient(host));
  const [first] = [...stuck.filter(({ phase }) => 'failure' in phase), ...stuck];
  if (first !== undefined) return { needsPerson: true, blockedBy: first.record.id };
  return { needsPerson: false, ...(down.some(isRoutine) && { isRoutine: true }) };
}

/** Returns whether the host has just started, is returning to its load balancer, or has left. */
function isTransient(host: FleetHost): boolean {
  return isUnproven(host) || hasLeft(host) || healthFailureOf(host.health)?.cause === 'returning';
}

function hostsCausing(
  fleet: Fleet,
  reason: WaitReason,
  waiter: FleetHost | undefined,
): FleetHost[] {
  const { id = '', group = '', zone = '' } = waiter?.record ?? {};
  const hostsOf = (ids: readonly string[]): FleetHost[] =>
    ids.flatMap((one) => fleet.hosts.get(one) ?? []);
  const lostIn = (usage: SlotUsage | undefined): FleetHost[] =>
    hostsOf(usage?.entries('lost', { ids: [id] }).map(([one]) => one) ?? []);
  switch (reason.kind) {
    case 'full':
      return lostIn(fleet.groups.get(group)?.usage);
    case 'zone_full':
      return lostIn(fleet.zones.get(zone));
    case 'fleet_full':
      return lostIn(fleet.usage);
    case 'members':
      return [...fleet.members.values()].filter(
        (host) => host.record.id !== id && availabilityOf(host) === 'lost',
      );
    case 'absent':
    case 'red':
      return hostsOf([id]);
    default:
      return hostsOf(reason.canary === undefined ? [] : [reason.canary]);
  }
}
