/** The rules that count unavailable hosts against the group, zone and fleet limits. */

import type { FleetGroup } from '../fleet/fleet-group.ts';
import { type FleetHost, nameOf } from '../fleet/fleet-host.ts';
import type { FleetState } from '../fleet/fleet-state.ts';
import { downSentence } from '../fleet/host-text.ts';
import type { IgnoredHosts, SlotUsage } from '../fleet/slot-usage.ts';
import { holdsSlot, requestOf, slotOf } from '../records/host-phases.ts';
import { showLimit } from '../records/limit.ts';
import { type Limit, type PastLimits, policyDefaults } from '../records/policy-settings.ts';
import type { HostRecord } from '../records/record-types.ts';
import type { FleetContext, GroupContext, ZoneContext } from './rule-context.ts';
import type { WaitReason } from './wait-reason.ts';

/** The limit of a group, a zone or the fleet, with the usage that counts against it. */
export interface SlotBudget {
  readonly kind: 'full' | 'zone_full' | 'fleet_full';
  /** The group, zone or fleet as it appears in messages, such as `group "db"`. */
  readonly what: string;
  readonly usage: SlotUsage;
  readonly limit: Limit;
  readonly writeOff: number;
}

function groupBudget({ title: what, usage, limit, policy }: FleetGroup): SlotBudget | undefined {
  const { writeOff = policyDefaults.writeOff } = policy ?? {};
  return limit && { kind: 'full', what, usage, limit, writeOff };
}

function zoneBudget(
  { zones, policy }: FleetState,
  zone: string | undefined,
): SlotBudget | undefined {
  const { zoneLimit: limit } = policy;
  const usage = zone === undefined ? undefined : zones.get(zone);
  const what = `zone ${JSON.stringify(zone)}`;
  return limit && usage && { kind: 'zone_full', what, usage, limit, writeOff: 0 };
}

function fleetBudget({ usage, policy }: FleetState): SlotBudget | undefined {
  const { limit, writeOff = policyDefaults.writeOff } = policy;
  return limit && { kind: 'fleet_full', what: 'the fleet', usage, limit, writeOff };
}

export function budgetsOf(fleet: FleetState, { group, zone }: HostRecord): SlotBudget[] {
  const all = [groupBudget(fleet.group(group)), zoneBudget(fleet, zone), fleetBudget(fleet)];
  return all.filter((budget) => budget !== undefined);
}

/**
 * Returns the hosts that don't count against this host's limits, normally just itself. An unhealthy
 * host may still be serving, because a check can depend on other hosts. It therefore ignores other
 * hosts that are down only for a hotfix, or if an operator requested its reboot while it was
 * unhealthy.
 */
export function ignoredBy({ record, phase, health, manualReboot }: FleetHost): IgnoredHosts {
  const run = requestOf(phase)?.run;
  if (run !== undefined)
    return {
      ids: [record.id],
      allDown: run.hotfix !== undefined,
      // Only hosts that are out of rotation can get a slot beyond the limit while a hotfix drains.
      all: run.hotfix === 'out-of-rotation' || (run.hotfix !== undefined && holdsSlot(phase)),
    };
  const isUnhealthy = holdsSlot(phase)
    ? phase.slot.wasUnhealthy === true
    : health.kind === 'unhealthy';
  return { ids: [record.id], allDown: isUnhealthy && manualReboot?.isForUnhealthyHost === true };
}

export function fullGroup({ fleet, group, ignored }: GroupContext): WaitReason | undefined {
  return limitWaitReason(fleet, groupBudget(group), ignored);
}

export function fullZone({ fleet, zone, ignored }: ZoneContext): WaitReason | undefined {
  return limitWaitReason(fleet, zoneBudget(fleet, zone), ignored);
}

export function fullFleet({ fleet, ignored }: FleetContext): WaitReason | undefined {
  return limitWaitReason(fleet, fleetBudget(fleet), ignored);
}

const namedMax = 3;

function limitWaitReason(
  fleet: FleetState,
  budget: SlotBudget | undefined,
  ignored?: IgnoredHosts,
): WaitReason | undefined {
  if (budget === undefined) return undefined;
  const { kind, what, usage, limit, writeOff } = budget;
  const taken = usage.taken(writeOff, ignored);
  const slots = usage.slots(limit);
  if (taken < slots) return undefined;
  const share = 'percent' in limit ? ` (${showLimit(limit)})` : '';
  const full =
    taken > slots
      ? `${what} has ${taken} slots in use, but its limit is ${slots}${share}`
      : `${what} has ${taken} of ${slots} slots${share} in use`;
  const down = taken - usage.count('busy', ignored);
  if (down === 0) return { kind, message: full };
  const isLasting = down - usage.leaving(ignored) >= slots;
  const who = downText(fleet, budget, ignored);
  // Omit the limit of the host's own group, which the reader already knows.
  const message = isLasting && kind === 'full' ? who : `${who}, and ${full}`;
  return { kind, message, ...(isLasting ? { isLasting } : {}) };
}

function downText({ hosts }: FleetState, { usage }: SlotBudget, ignored?: IgnoredHosts): string {
  const count = usage.count('lost', ignored);
  if (count > namedMax) return `${count} hosts are down`;
  const down = usage.entries('lost', ignored).flatMap(([id]) => hosts.get(id) ?? []);
  return downSentence(down);
}

/**
 * Returns the first budget that would be exhausted if the hosts rerunning their checks turned out
 * to be down.
 */
export function budgetAtRisk(
  budgets: readonly SlotBudget[],
  ignored: IgnoredHosts,
): SlotBudget | undefined {
  return budgets.find(({ usage, limit, writeOff }) => {
    const asked = usage.count('asked', ignored);
    return asked > 0 && usage.isFull(limit, writeOff - asked, ignored);
  });
}

/** Names the hosts that a decision is waiting for, as in `web-2 has not yet rerun its checks`. */
export function pendingRerunsText({ usage }: SlotBudget, ignored: IgnoredHosts): string {
  const asked = usage.entries('asked', ignored);
  const who = asked.length > namedMax ? `${asked.length} hosts` : namesText(asked);
  return `${who} ${asked.length === 1 ? 'has not yet rerun its' : 'have not yet rerun their'} checks`;
}

function namesText(hosts: readonly (readonly [id: string, name: string])[]): string {
  return hosts
    .map(([, name]) => name)
    .sort()
    .join(', ');
}

export function raisedGroupLimit({ group, now }: GroupContext): WaitReason | undefined {
  const { title, policy, name, holders, usage } = group;
  return raisedLimitReason(title, policy?.past, {
    now,
    remedy: `lockstep reboot groups set ${name} --yes`,
    holders: () => holders.values(),
    // A group without a previous limit was undeclared, so it had no slots.
    wasFull: (past) => past.limit === undefined || usage.isFull(past.limit, past.writeOff ?? 0),
  });
}

export function raisedZoneLimit(context: ZoneContext): WaitReason | undefined {
  const { fleet, zone, now } = context;
  const usage = zone === undefined ? undefined : fleet.zones.get(zone);
  if (usage === undefined || fullZone(context) !== undefined) return undefined;
  return raisedLimitReason(`zone ${JSON.stringify(zone)}`, fleet.policy.past, {
    now,
    remedy: raisedFleetRemedy,
    holders: () => fleet.holders.filter(({ record }) => record.zone === zone),
    wasFull: ({ zoneLimit }) => usage.isFull(zoneLimit, 0),
  });
}

export function raisedFleetLimit({ fleet, now }: FleetContext): WaitReason | undefined {
  return raisedLimitReason('the fleet', fleet.policy.past, {
    now,
    remedy: raisedFleetRemedy,
    holders: () => fleet.holders,
    wasFull: (past) => fleet.usage.isFull(past.limit, past.writeOff ?? 0),
  });
}

const raisedFleetRemedy = 'lockstep reboot fleet set --yes';

interface RaisedScope {
  readonly now: number;
  /** The command that ends the wait. */
  readonly remedy: string;
  readonly holders: () => Iterable<FleetHost>;
  /** Returns whether the previous limits would leave no slot free. */
  readonly wasFull: (past: PastLimits) => boolean;
}

/**
 * After a limit increase, lets one extra host proceed and holds back the rest for a few minutes.
 */
function raisedLimitReason(
  what: string,
  past: PastLimits | undefined,
  { now, remedy, holders, wasFull }: RaisedScope,
): WaitReason | undefined {
  if (past === undefined || now >= past.until || !wasFull(past)) return undefined;
  for (const host of holders()) {
    if (Number(slotOf(host.phase)?.id) <= past.grants) continue;
    const message = `${past.by} just raised the limit for ${what}, and ${nameOf(host)} went first; to let the others start immediately, run: ${remedy}`;
    return { kind: 'full', message, until: past.until };
  }
  return undefined;
}
