import { hasLeft } from '../fleet/departed-hosts.ts';
import type { Fleet } from '../fleet/fleet.ts';
import { availabilityOf, type FleetHost, isUnproven } from '../fleet/fleet-host.ts';
import type { SlotUsage } from '../fleet/slot-usage.ts';
import { healthFailureOf } from '../records/host-phases.ts';
import type { WaitReason } from '../rules/wait-reason.ts';
import { isBeingTakenOver } from '../steps/runs.ts';
import { routineUntilOf } from './host-view.ts';

/** The cause of a lasting wait, and whether it is expected to clear on its own. */
export interface WaitCause {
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
export function waitCauseOf(
  fleet: Fleet,
  reason: WaitReason,
  waiter: FleetHost | undefined,
  now: number,
): WaitCause {
  const down = downHostsBehind(fleet, reason, waiter);
  if (down.length === 0) return { needsPerson: true };
  const isRoutine = (host: FleetHost): boolean =>
    host.alive !== undefined &&
    ('failure' in host.phase
      ? isBeingTakenOver(host.decoded, now)
      : now < (routineUntilOf(host, fleet.group(host.record.group).policy) ?? 0));
  const needingOperator = down.filter((host) => !isRoutine(host) && !isTransient(host));
  // A failed reboot explains more than any other outage, so it comes first.
  const [first] = [
    ...needingOperator.filter(({ phase }) => 'failure' in phase),
    ...needingOperator,
  ];
  if (first !== undefined) return { needsPerson: true, blockedBy: first.record.id };
  return { needsPerson: false, ...(down.some(isRoutine) && { isRoutine: true }) };
}

/** Returns whether the host has just started, is returning to its load balancer, or has left. */
function isTransient(host: FleetHost): boolean {
  return isUnproven(host) || hasLeft(host) || healthFailureOf(host.health)?.cause === 'returning';
}

/** Returns the hosts whose outage causes the wait. Most kinds of wait have none. */
function downHostsBehind(
  fleet: Fleet,
  reason: WaitReason,
  waiter: FleetHost | undefined,
): FleetHost[] {
  const { id = '', group = '', zone = '' } = waiter?.record ?? {};
  const hostsOf = (ids: readonly string[]): FleetHost[] =>
    ids.flatMap((one) => fleet.hosts.get(one) ?? []);
  const downIn = (usage: SlotUsage | undefined): FleetHost[] =>
    hostsOf(usage?.entries('lost', { ids: [id] }).map(([one]) => one) ?? []);
  switch (reason.kind) {
    case 'full':
      return downIn(fleet.groups.get(group)?.usage);
    case 'zone_full':
      return downIn(fleet.zones.get(zone));
    case 'fleet_full':
      return downIn(fleet.usage);
    case 'members':
      return [...fleet.members.values()].filter(
        (host) => host.record.id !== id && availabilityOf(host) === 'lost',
      );
    case 'absent':
    case 'unhealthy':
      return hostsOf([id]);
    default:
      return hostsOf(reason.canary === undefined ? [] : [reason.canary]);
  }
}
