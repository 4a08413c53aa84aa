/** Reevaluates the rules for a host that holds a slot, between the grant and the reboot command. */

import type { Fleet } from '../fleet.ts';
import { type FleetHost, isAsked } from '../fleet-host.ts';
import { isHolding } from '../records/phases.ts';
import type { Verdict } from '../records/records.ts';
import type { Ignored } from '../usage.ts';
import type { Circumstances } from './circumstances.ts';
import { budgetInDoubt, budgetsOf, doubtText, ignoredBy } from './limit-blocks.ts';
import { blocksOf } from './rules.ts';

export interface Evidence {
  /** Why conditions are not met after the drain. */
  readonly unmet: readonly string[];
  /** Whether the deadline for other hosts to rerun their checks has passed. */
  readonly isLate: boolean;
}

/** Bounded because each of these hosts is asked to rerun its checks. */
const redMax = 100;
/** A failure that recurs later than this may come from a nightly job rather than the drain. */
const excuseMs = 3_600_000;

/**
 * Returns the recheck result, or undefined while it depends on hosts that haven't responded.
 *
 * A cluster-wide check or condition fails as soon as the drain stops a service, which is
 * indistinguishable from a new failure, so the first attempt is rejected. If the same groups or
 * conditions recover after the undrain and fail again during an immediate retry, the drain is the
 * cause and they are ignored. A condition must fail in exactly the same way, because one that
 * covers all alerts may now be failing for another alert too.
 */
export function verdictOn(
  fleet: Fleet,
  host: FleetHost,
  what: Circumstances,
  { unmet, isLate }: Evidence,
): Verdict | undefined {
  const { record } = host;
  const red = turnedRed(fleet, host);
  const amongDown = red.filter((one) => isAllDown(fleet, one));
  const suspects = [...new Set([...amongDown.map(groupText), ...unmet])];
  const isExcused = (suspect: string): boolean => excusesOf(host).includes(suspect);
  // A machine may have died since it became unhealthy.
  const excused = amongDown.filter((one) => isExcused(groupText(one)) && !owesAnswer(one));
  const ignored = { ...ignoredBy(host), ids: [host, ...excused].map((one) => one.record.id) };
  const budgets = budgetsOf(fleet, record);
  const reasons = [
    ...reasonsAgainst(fleet, host, what, ignored),
    ...unmet.filter((why) => !isExcused(why)).map((why) => `a condition is not met: ${why}`),
  ];
  const doubt = budgetInDoubt(budgets, ignored);
  if (reasons.length === 0 && doubt === undefined)
    return suspects.length === 0 ? { at: what.now } : { at: what.now, suspects };
  // Even a rejection waits for the responses, so that it lists all suspects.
  const isAwaited = red.some(owesAnswer) || budgets.some(({ usage }) => usage.count('asked') > 0);
  if (isAwaited && !isLate) return undefined;
  if (reasons.length === 0 && doubt !== undefined) reasons.push(doubtText(doubt, ignored));
  return { at: what.now, whyNot: joined(reasons), suspects };
}

/**
 * Returns a result that cancels a waiting drain immediately if a rule now forbids the reboot. Hosts
 * that are down don't count against a host whose own checks are failing: it couldn't serve in their
 * place, and only {@link recheckAfterDrain} can tell whether its drain is the cause.
 */
export function callOffOf(fleet: Fleet, host: FleetHost, what: Circumstances): Verdict | undefined {
  const { phase } = host;
  if (!('wait' in phase) || phase.wait === undefined) return undefined;
  const own = ignoredBy(host);
  const ignored = phase.wait.isRed === true ? { ...own, allDown: true } : own;
  const reasons = reasonsAgainst(fleet, host, what, ignored);
  return reasons.length === 0 ? undefined : { at: what.now, whyNot: joined(reasons) };
}

function reasonsAgainst(
  fleet: Fleet,
  host: FleetHost,
  what: Circumstances,
  ignored: Ignored,
): string[] {
  const group = fleet.group(host.record.group);
  // The agent checks the store's members directly.
  const known = { ...what, memberFault: undefined };
  const blocks = blocksOf(
    { ...known, fleet, group, host, ignored, canaryResults: new Map() },
    'verdict',
  );
  return blocks.map(({ message }) => message);
}

function joined(reasons: readonly string[]): string {
  return reasons.join('; ').slice(0, 1_000);
}

function excusesOf({ phase }: FleetHost): readonly string[] {
  if (!isHolding(phase)) return [];
  const { notBefore = 0, suspects = [] } = phase.request;
  return phase.slot.at < notBefore + excuseMs ? suspects : [];
}

/**
 * Returns the hosts that have become unhealthy since the grant, if the drained host is unhealthy
 * too.
 */
export function turnedRed(fleet: Fleet, { phase }: FleetHost): FleetHost[] {
  if (phase.kind !== 'drained' || !phase.drain.isRed) return [];
  const grantedAt = phase.slot.at;
  return fleet.usage
    .entries('lost')
    .flatMap(([id]) => fleet.hosts.get(id) ?? [])
    .filter((other) => other.alive !== undefined && !isHolding(other.phase))
    .filter(({ health }) => health.kind === 'red' && (health.since ?? grantedAt) >= grantedAt)
    .slice(0, redMax);
}

/**
 * A cluster-wide check fails on every host in a group. A lone failure is more likely due to the
 * extra load.
 */
function isAllDown(fleet: Fleet, { record }: FleetHost): boolean {
  const { usage } = fleet.group(record.group);
  return usage.count('up') + usage.count('asked') === 0;
}

function groupText({ record }: FleetHost): string {
  return `group ${record.group}`;
}

/** Agents before 1.1 don't respond while unhealthy, and don't record `since` either. */
function owesAnswer({ health, alive }: FleetHost): boolean {
  return health.kind === 'red' && health.since !== undefined && isAsked(health, alive?.session);
}
