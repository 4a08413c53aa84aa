import type { Fleet } from '../fleet/fleet.ts';
import type { FleetGroup } from '../fleet/fleet-group.ts';
import { availabilityOf, type FleetHost, ignoresWindows } from '../fleet/fleet-host.ts';
import { compareEntries, type QueueEntry } from '../fleet/host-queue.ts';
import type { IgnoredHosts } from '../fleet/slot-usage.ts';
import { isRun } from '../records/host-phases.ts';
import { policyDefaults } from '../records/policy-settings.ts';
import { grantSlot } from '../steps/slot-transitions.ts';
import { backendNamesOf } from './backends.ts';
import type { Circumstances } from './decision-inputs.ts';
import { budgetAtRisk, budgetsOf, ignoredBy, pendingRerunsText } from './limit-rules.ts';
import {
  fleetWaitReasons,
  groupWaitReasons,
  neighborWaitReasons,
  sharedWaitReasons,
  waitReasonsOf,
  zoneWaitReasons,
} from './rules.ts';
import { isWindowReason, noCoordinator, type WaitReason } from './wait-reason.ts';

export interface Granting {
  readonly host: FleetHost;
  readonly startBy: number;
  readonly rebootBy?: number | undefined;
}

export interface Decision {
  readonly grants: readonly Granting[];
  /**
   * When to decide again if no record changes; undefined if only a record can change the decision.
   */
  readonly wakeAt: number | undefined;
}

/** The maximum number of grants per decision, which limits the size of their transaction. */
export const grantsMax = 16;

/**
 * Counts only `busy` hosts against the limits. Used for wait reasons shared by all hosts, because
 * which down hosts count depends on the requesting host.
 */
const busyOnly: IgnoredHosts = { allDown: true };

/**
 * Returns the slots to grant now. Examines only the first hosts of each queue, so the cost depends
 * on the number of groups and zones, not on the number of waiting hosts.
 */
export function decide(fleet: Fleet, context: Circumstances): Decision {
  const grants: Granting[] = [];
  const undo: (() => void)[] = [];
  let wakeAt: number | undefined;
  const wake = (at: number | undefined): void => {
    if (at !== undefined) wakeAt = Math.min(wakeAt ?? at, at);
  };
  const queued = [...fleet.groups.values()].flatMap((group) => {
    wake(fleet.wake(group, context.now));
    return headOf(group) ?? [];
  });
  try {
    // Someone is waiting for each run, so runs go before reboots.
    for (const { group, host } of eligibleRuns(fleet, context, wake)) {
      grants.push({ host, ...slotDeadlines(fleet, { group, host }, context.now) });
      undo.push(simulateGrant(fleet, { group, host, now: context.now }));
      if (grants.length === grantsMax) break;
    }
    const reboots = eligibleReboots(fleet, queued, context, wake);
    while (grants.length < grantsMax && queued.length > 0) {
      const held = fleetWaitReasons({ ...context, fleet, ignored: busyOnly }).filter((reason) =>
        stillApplies(reason, context),
      );
      for (const { until } of held) wake(until);
      if (held.length > 0) break;
      const next = reboots.next().value;
      if (next === undefined) break;
      const { group, host, one } = next;
      grants.push({ host, ...slotDeadlines(fleet, { group, host }, context.now) });
      undo.push(simulateGrant(fleet, { group, host, one, now: context.now }));
    }
  } finally {
    for (const undoOne of undo.reverse()) undoOne();
  }
  return { grants, wakeAt };
}

type Wake = (at: number | undefined) => void;

/** A place in one of a group's queues. */
interface Queued {
  readonly group: FleetGroup;
  readonly one: QueueEntry;
}

interface GrantCandidate extends Queued {
  readonly host: FleetHost;
}

/**
 * Yields the runs that may get a slot, oldest first. Each is evaluated after the previous one's
 * grant.
 */
function* eligibleRuns(
  fleet: Fleet,
  context: Circumstances,
  wake: Wake,
): Generator<Omit<GrantCandidate, 'one'>> {
  const runs = [...fleet.groups.values()].flatMap((group) => [...group.runs.values()]);
  for (const host of runs.sort((a, b) => a.phase.since - b.phase.since)) {
    // A host that was asked to rerun its checks for an older run must not overtake that run.
    if (availabilityOf(host) === 'asked' || !hasFreeSlot(fleet, host)) continue;
    const group = fleet.group(host.record.group);
    const hostContext = {
      ...context,
      fleet,
      group,
      host,
      ignored: ignoredBy(host),
      canaryResults: new Map(),
    };
    const reasons = waitReasonsOf(hostContext, 'grant');
    for (const { until } of reasons) wake(until);
    if (reasons.length === 0) yield { group, host };
  }
}

/** Returns the first entry of a group's queues, unless its slots are all in use. */
function headOf(group: FleetGroup): Queued | undefined {
  if (group.usage.busy > 0 && group.usage.busy >= group.slots) return undefined;
  let one: QueueEntry | undefined;
  for (const { first } of group.queues.values())
    if (first !== undefined && (one === undefined || compareEntries(first, one) < 0)) one = first;
  return one && { group, one };
}

/**
 * Yields the hosts that may get a slot, in order. Each is evaluated after the previous one's grant.
 * Neither the rules nor a grant can move a group forward, so they are applied only to the group in
 * front.
 */
function* eligibleReboots(
  fleet: Fleet,
  queued: readonly Queued[],
  context: Circumstances,
  wake: Wake,
): Generator<GrantCandidate, undefined> {
  // In reverse, so that the next group is the last element.
  const stack = queued.toSorted((a, b) => compareQueued(b, a));
  for (let next = stack.pop(); next !== undefined; next = stack.pop()) {
    const { group } = next;
    const reasons = groupWaitReasons({ fleet, group, ignored: busyOnly, ...context }).filter(
      (reason) => stillApplies(reason, context),
    );
    for (const { until } of reasons) wake(until);
    const found = firstEligible(fleet, group, { groupReasons: reasons, wake, ...context });
    if (found === undefined) continue;
    const place = stack.findLastIndex((other) => compareQueued(other, found) >= 0) + 1;
    const isFirst = place === stack.length;
    stack.splice(place, 0, found);
    if (isFirst) yield found;
  }
}

/**
 * Returns the first host in a group's queues that passes all rules. The queues have already applied
 * the host-only rules.
 */
function firstEligible(
  fleet: Fleet,
  group: FleetGroup,
  context: Circumstances & { readonly wake: Wake; readonly groupReasons: readonly WaitReason[] },
): GrantCandidate | undefined {
  const canaryResults = new Map();
  const isClosed = context.groupReasons.length > 0;
  if (!context.groupReasons.every(isWindowReason)) return undefined;
  let best: GrantCandidate | undefined;
  for (const [zone, queue] of group.queues) {
    if (queue.length === 0) continue;
    const ofZone = zoneWaitReasons({
      ...context,
      fleet,
      zone: zone || undefined,
      ignored: busyOnly,
    });
    for (const { until } of ofZone) context.wake(until);
    if (ofZone.length > 0) continue;
    for (const one of queue) {
      // Only manual reboots can bypass a closed window, and they are all at the front of the queue.
      if (isClosed && !one.isManual) break;
      const host = group.hosts.get(one.host);
      if (host === undefined || (isClosed && !ignoresWindows(host, context.now))) continue;
      if (!hasFreeSlot(fleet, host)) {
        if (one.isManual) continue;
        // The remaining hosts are also up, so there is no free slot for them either.
        break;
      }
      // The host may be rerunning its checks for a run, which its reboot must not overtake.
      if (availabilityOf(host) === 'asked' && hasWaitingRun(fleet)) continue;
      const reasons = neighborWaitReasons({ ...context, fleet, group, host, canaryResults });
      for (const { until } of reasons) context.wake(until);
      if (reasons.length > 0) continue;
      const candidate = { group, host, one };
      if (best === undefined || compareEntries(one, best.one) < 0) best = candidate;
      break;
    }
  }
  return best;
}

/**
 * Returns whether each of the host's limits has a free slot, even if the hosts rerunning their
 * checks turn out to be down.
 */
function hasFreeSlot(fleet: Fleet, host: FleetHost): boolean {
  const budgets = budgetsOf(fleet, host.record);
  const ignored = ignoredBy(host);
  const isFull = budgets.some(({ usage, limit, writeOff }) =>
    usage.isFull(limit, writeOff, ignored),
  );
  return !isFull && budgetAtRisk(budgets, ignored) === undefined;
}

function hasWaitingRun({ groups }: Fleet): boolean {
  return [...groups.values()].some(({ runs }) => runs.size > 0);
}

function compareQueued(a: Queued, b: Queued): number {
  const of = ({ group }: Queued): number => group.policy?.priority ?? 0;
  if (a.one.isManual !== b.one.isManual) return a.one.isManual ? -1 : 1;
  return of(b) - of(a) || compareEntries(a.one, b.one);
}

/**
 * Returns false for an unmet condition that is due to be checked again, and true for any other wait
 * reason.
 */
function stillApplies({ kind, until = Infinity }: WaitReason, { now }: Circumstances): boolean {
  return kind !== 'condition' || now < until;
}

function slotDeadlines(
  fleet: Fleet,
  { group, host }: Pick<GrantCandidate, 'group' | 'host'>,
  now: number,
): Omit<Granting, 'host'> {
  const { startWithinMs = policyDefaults.startWithinMs } = group.policy ?? {};
  if (ignoresWindows(host, now) || isRun(host.phase)) return { startBy: now + startWithinMs };
  const window = group.opening(fleet.schedule, now);
  const rebootBy = window.isOpen ? window.until : now;
  const startBy = Math.min(now + startWithinMs, rebootBy ?? Number.POSITIVE_INFINITY);
  return { startBy, rebootBy };
}

/**
 * Updates the counts, queues and gaps as if the slot were granted.
 * @returns a function that reverts the changes.
 */
function simulateGrant(
  fleet: Fleet,
  {
    group,
    host,
    one,
    now,
  }: Omit<GrantCandidate, 'one'> & { readonly one?: QueueEntry; readonly now: number },
): () => void {
  const { zone } = host.record;
  const usages = [fleet.usage, group.usage, ...(zone === undefined ? [] : [fleet.zones.get(zone)])];
  const was = availabilityOf(host);
  const count = (from: typeof was, to: typeof was): void => {
    for (const usage of usages) {
      usage?.add(host.record, from, -1);
      usage?.add(host.record, to, 1);
    }
  };
  const paces = { fleet: fleet.pace, group: group.pace };
  const { record } = host;
  const id = String(fleet.guard.grants + 1);
  const slot = { id, at: now, startBy: now, backends: backendNamesOf(host) };
  const { host: decoded } = grantSlot(host.decoded, slot);
  const holding = { ...host, decoded, phase: decoded.phase };
  count(was, 'busy');
  if (one !== undefined) group.queue(zone ?? '').delete(one);
  fleet.pace = { ...fleet.pace, grantedAt: now };
  group.pace = { ...group.pace, grantedAt: now };
  group.hosts.set(record.id, holding);
  group.holders.set(record.id, holding);
  fleet.holding.set(record.id, holding);
  if (record.member !== undefined) fleet.members.set(record.id, holding);
  return () => {
    count('busy', was);
    if (one !== undefined) group.queue(zone ?? '').add(one);
    group.hosts.set(record.id, host);
    group.holders.delete(record.id);
    fleet.holding.delete(record.id);
    fleet.pace = paces.fleet;
    group.pace = paces.group;
    if (record.member !== undefined) fleet.members.set(record.id, host);
  };
}

export interface WaitExplainer {
  /** Returns all of a host's wait reasons, its own first; empty unless it is waiting. */
  whyNot(host: FleetHost): readonly WaitReason[];
  /**
   * Returns the position in the queue of the group, across all zones, starting at 1; undefined if
   * the host is not queued.
   */
  positionOf(host: FleetHost): number | undefined;
}

/**
 * Returns lookups for the wait reasons and queue positions of a group's hosts. The reasons that
 * they share are computed only once.
 */
export function explainWaits(
  fleet: Fleet,
  group: FleetGroup,
  context: Circumstances,
): WaitExplainer {
  const shared = sharedWaitReasons({ ...context, fleet, group });
  const queue = [...group.queues.values()].flatMap((one) => [...one]).sort(compareEntries);
  const positions = new Map(queue.map(({ host }, at) => [host, at + 1]));
  const canaryResults = new Map();
  return {
    positionOf: ({ record }) => positions.get(record.id),
    whyNot(host) {
      const { record } = host;
      if (host.phase.kind !== 'waiting') return [];
      const ignored = ignoredBy(host);
      // Recompute the shared reasons for an unhealthy host, because it doesn't count against its
      // own limits.
      const known = host.health.kind === 'unhealthy' ? undefined : shared;
      const reasons = waitReasonsOf(
        { ...context, fleet, group, host, ignored, canaryResults },
        'grant',
        known,
      );
      const before = (positions.get(record.id) ?? 1) - 1;
      if (before > 0) {
        const message = `${before} ${before === 1 ? 'host is' : 'hosts are'} ahead of it in the queue`;
        reasons.push({ kind: 'behind', message });
      }
      if (reasons.length > 0) return reasons;
      if (context.lacksCoordinator && record.via === 'agent')
        return [{ ...noCoordinator, isLasting: true }];
      const atRisk = budgetAtRisk(budgetsOf(fleet, record), ignored);
      const but = atRisk === undefined ? '' : `, but ${pendingRerunsText(atRisk, ignored)}`;
      return [{ kind: 'next', message: `it is next${but}` }];
    },
  };
}

/** Returns all of a host's wait reasons; empty unless it is waiting. */
export function whyNot(fleet: Fleet, id: string, context: Circumstances): readonly WaitReason[] {
  const host = fleet.hosts.get(id);
  if (host === undefined) return [];
  return explainWaits(fleet, fleet.group(host.record.group), context).whyNot(host);
}
