/** Reevaluates the rules for a host that holds a slot, between the grant and the reboot command. */

import type { Fleet } from '../fleet/fleet.ts';
import { type FleetHost, isRerunRequested } from '../fleet/fleet-host.ts';
import type { IgnoredHosts } from '../fleet/slot-usage.ts';
import { holdsSlot } from '../records/host-phases.ts';
import type { Recheck } from '../records/record-types.ts';
import type { Circumstances } from './decision-inputs.ts';
import { budgetAtRisk, budgetsOf, ignoredBy, pendingRerunsText } from './limit-rules.ts';
import { waitReasonsOf } from './rules.ts';

export interface RecheckInput {
  /** Why conditions are not met after the drain. */
  readonly unmet: readonly string[];
  /** Whether the deadline for other hosts to rerun their checks has passed. */
  readonly isLate: boolean;
}

/**
 * The maximum number of newly unhealthy hosts to consider, because each is asked to rerun its
 * checks.
 */
const unhealthyMax = 100;
/**
 * How long the suspects from a rejected attempt stay valid. A failure that recurs later may come
 * from a nightly job rather than the drain.
 */
const suspectsValidMs = 3_600_000;

/**
 * Returns the recheck result, or undefined while it depends on hosts that haven't responded.
 *
 * A cluster-wide check or condition fails as soon as the drain stops a service, which is
 * indistinguishable from a new failure, so the first attempt is rejected. If the same groups or
 * conditions recover after the undrain and fail again during an immediate retry, the drain is the
 * cause and they are ignored. A condition must fail in exactly the same way, because one that
 * covers all alerts may now be failing for another alert too.
 */
export function recheckAfterDrain(
  fleet: Fleet,
  host: FleetHost,
  context: Circumstances,
  { unmet, isLate }: RecheckInput,
): Recheck | undefined {
  const { record } = host;
  const unhealthy = newlyUnhealthy(fleet, host);
  const amongDown = unhealthy.filter((one) => isGroupDown(fleet, one));
  const suspects = [...new Set([...amongDown.map(groupText), ...unmet])];
  const isExcused = (suspect: string): boolean => previousSuspects(host).includes(suspect);
  // Excuse a host only once it has rerun its checks, because it may have died since it became
  // unhealthy.
  const excused = amongDown.filter((one) => isExcused(groupText(one)) && !isRerunPending(one));
  const ignored = { ...ignoredBy(host), ids: [host, ...excused].map((one) => one.record.id) };
  const budgets = budgetsOf(fleet, record);
  const reasons = [
    ...reasonsAgainst(fleet, host, context, ignored),
    ...unmet.filter((why) => !isExcused(why)).map((why) => `a condition is not met: ${why}`),
  ];
  const atRisk = budgetAtRisk(budgets, ignored);
  if (reasons.length === 0 && atRisk === undefined)
    return suspects.length === 0 ? { at: context.now } : { at: context.now, suspects };
  // Even a rejection waits for the responses, so that it lists all suspects.
  const isAwaited =
    unhealthy.some(isRerunPending) || budgets.some(({ usage }) => usage.count('asked') > 0);
  if (isAwaited && !isLate) return undefined;
  if (reasons.length === 0 && atRisk !== undefined)
    reasons.push(pendingRerunsText(atRisk, ignored));
  return { at: context.now, whyNot: joinReasons(reasons), suspects };
}

/**
 * Returns a result that cancels a waiting drain immediately if a rule now forbids the reboot. Hosts
 * that are down don't count against a host whose own checks are failing: it couldn't serve in their
 * place, and only {@link recheckAfterDrain} can tell whether its drain is the cause.
 */
export function recheckDuringDrain(
  fleet: Fleet,
  host: FleetHost,
  context: Circumstances,
): Recheck | undefined {
  const { phase } = host;
  if (!('wait' in phase) || phase.wait === undefined) return undefined;
  const own = ignoredBy(host);
  const ignored = phase.wait.isUnhealthy === true ? { ...own, allDown: true } : own;
  const reasons = reasonsAgainst(fleet, host, context, ignored);
  return reasons.length === 0 ? undefined : { at: context.now, whyNot: joinReasons(reasons) };
}

function reasonsAgainst(
  fleet: Fleet,
  host: FleetHost,
  context: Circumstances,
  ignored: IgnoredHosts,
): string[] {
  const group = fleet.group(host.record.group);
  // Leave out member health, which the agent checks itself after the drain.
  const known = { ...context, memberFault: undefined };
  const waitReasons = waitReasonsOf(
    { ...known, fleet, group, host, ignored, canaryResults: new Map() },
    'recheck',
  );
  return waitReasons.map(({ message }) => message);
}

function joinReasons(reasons: readonly string[]): string {
  return reasons.join('; ').slice(0, 1_000);
}

function previousSuspects({ phase }: FleetHost): readonly string[] {
  if (!holdsSlot(phase)) return [];
  const { notBefore = 0, suspects = [] } = phase.request;
  return phase.slot.at < notBefore + suspectsValidMs ? suspects : [];
}

/**
 * Returns the hosts that have become unhealthy since the grant, if the drained host is unhealthy
 * too.
 */
export function newlyUnhealthy(fleet: Fleet, { phase }: FleetHost): FleetHost[] {
  if (phase.kind !== 'drained' || !phase.drain.isUnhealthy) return [];
  const grantedAt = phase.slot.at;
  return fleet.usage
    .entries('lost')
    .flatMap(([id]) => fleet.hosts.get(id) ?? [])
    .filter((other) => other.alive !== undefined && !holdsSlot(other.phase))
    .filter(({ health }) => health.kind === 'unhealthy' && (health.since ?? grantedAt) >= grantedAt)
    .slice(0, unhealthyMax);
}

/**
 * Returns whether no host in this host's group is up, as happens when a cluster-wide check fails. A
 * lone failure is more likely due to the extra load.
 */
function isGroupDown(fleet: Fleet, { record }: FleetHost): boolean {
  const { usage } = fleet.group(record.group);
  return usage.count('up') + usage.count('asked') === 0;
}

function groupText({ record }: FleetHost): string {
  return `group ${record.group}`;
}

/** Returns whether an unhealthy host has yet to rerun its checks. */
function isRerunPending({ health, alive }: FleetHost): boolean {
  return health.kind === 'unhealthy' && isRerunRequested(health, alive?.session);
}
