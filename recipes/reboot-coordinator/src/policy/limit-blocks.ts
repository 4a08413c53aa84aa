/** Holds the hosts that are not up against the limits of a group, a zone and the fleet. */
import type { Block } from './block.ts';
import type { Fleet } from './fleet.ts';
import type { FleetGroup } from './fleet-group.ts';
import type { FleetHost } from './fleet-host.ts';
import { showLimit } from './limit.ts';
import type { HostRecord } from './records.ts';
import { type Limit, policyDefaults } from './settings.ts';
import type { Ignored, Usage } from './usage.ts';

/** Hosts that share a limit. */
export interface Budget {
  readonly kind: 'full' | 'zone_full' | 'fleet_full';
  /** `the group "db"` */
  readonly what: string;
  readonly usage: Usage;
  readonly limit: Limit;
  readonly writeOff: number;
}

export function groupBudget({ name, usage, limit, policy }: FleetGroup): Budget | undefined {
  const { writeOff = policyDefaults.writeOff } = policy ?? {};
  const what = `the group ${JSON.stringify(name)}`;
  return limit && { kind: 'full', what, usage, limit, writeOff };
}

export function zoneBudget({ zones, policy }: Fleet, zone: string | undefined): Budget | undefined {
  const { zoneLimit: limit } = policy;
  const usage = zone === undefined ? undefined : zones.get(zone);
  const what = `the zone ${JSON.stringify(zone)}`;
  return limit && usage && { kind: 'zone_full', what, usage, limit, writeOff: 0 };
}

export function fleetBudget({ usage, policy }: Fleet): Budget | undefined {
  const { limit, writeOff = policyDefaults.writeOff } = policy;
  return limit && { kind: 'fleet_full', what: 'the fleet', usage, limit, writeOff };
}

export function budgetsOf(fleet: Fleet, { group, zone }: HostRecord): Budget[] {
  const all = [groupBudget(fleet.group(group)), zoneBudget(fleet, zone), fleetBudget(fleet)];
  return all.filter((budget) => budget !== undefined);
}

/**
 * Returns the hosts that do not count against a host: the host itself. A red host may still serve, because a check can
 * look at other hosts. So it passes the hosts that are down only on the order of a person who knew that it was red.
 */
export function ignoredBy({ record, ordered }: FleetHost): Ignored {
  // The grant removes `unfit`.
  const isRed = record.unfit !== undefined || record.grant !== undefined;
  return { ids: [record.id], allDown: isRed && ordered?.isForRedHost === true };
}

const namedMax = 3;

export function fullBlock(budget: Budget | undefined, ignored?: Ignored): Block | undefined {
  if (budget === undefined) return undefined;
  const { kind, what, usage, limit, writeOff } = budget;
  const taken = usage.taken(writeOff, ignored);
  const slots = usage.slots(limit);
  if (taken < slots) return undefined;
  const share = 'percent' in limit ? ` (${showLimit(limit)})` : '';
  const full = `${what} has ${taken} of ${slots} slots${share} taken${taken > slots ? ', over its limit' : ''}`;
  const down = taken - usage.count('busy', ignored);
  if (down === 0) return { kind, message: full };
  const which =
    usage.count('lost', ignored) > namedMax
      ? ', which "lockstep reboot status" lists'
      : `: ${namesText(usage.entries('lost', ignored))}`;
  const message = `${full}, ${down} of them by hosts that are down${which}`;
  return { kind, message, ...(down >= slots ? { isLasting: true } : {}) };
}

/** Returns the first budget that would be used up if its asked hosts were down. */
export function budgetInDoubt(budgets: readonly Budget[], ignored: Ignored): Budget | undefined {
  return budgets.find(({ usage, limit, writeOff }) => {
    const asked = usage.count('asked', ignored);
    return asked > 0 && usage.isFull(limit, writeOff - asked, ignored);
  });
}

/** `web-2 has not run its checks once more` */
export function doubtText({ usage }: Budget, ignored: Ignored): string {
  const asked = usage.entries('asked', ignored);
  const who = asked.length > namedMax ? `${asked.length} hosts` : namesText(asked);
  return `${who} ${asked.length === 1 ? 'has not yet run its' : 'have not yet run their'} checks once more`;
}

function namesText(hosts: readonly (readonly [id: string, name: string])[]): string {
  return hosts
    .map(([, name]) => name)
    .sort()
    .join(', ');
}
