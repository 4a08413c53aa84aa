/** Decides once more about a host that holds a slot, between its grant and its reboot command. */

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
  /** Whether the time for the answers of the asked hosts is over. */
  readonly isLate: boolean;
}

/** Each of them is asked once more. */
const redMax = 100;
/** A fault that returns in a later attempt may be a nightly job. */
const excuseMs = 3_600_000;

/**
 * Returns the verdict; undefined while it depends on hosts that have not answered.
 *
 * A check or a condition that looks at the whole cluster fails as soon as the drain stops a service, and nothing tells
 * this from a new fault. So the first verdict is no. If the same groups or conditions pass again after the undrain, and
 * fail again during a drain that follows at once, the drain is their cause, and they do not count. A condition must fail in
 * the very same way, because one that looks at all alerts may now fail for another alert, too.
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
  // A machine may have died after it turned red.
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
  // Also a no waits for the answers, to know all suspects.
  const isAwaited = red.some(owesAnswer) || budgets.some(({ usage }) => usage.count('asked') > 0);
  if (isAwaited && !isLate) return undefined;
  if (reasons.length === 0 && doubt !== undefined) reasons.push(doubtText(doubt, ignored));
  return { at: what.now, whyNot: joined(reasons), suspects };
}

/**
 * Returns the verdict that ends the wait of a drain at once; undefined unless a rule forbids the
 * reboot by now. The hosts that are down do not count against a host whose own checks fail. That
 * host could not serve in their place, and only {@link verdictOn} finds out whether its drain is
 * the cause.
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
  // The agent asks the members of the store themselves.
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

/** Returns the hosts that have turned red since the grant, if the drained host is red, too. */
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

/** A check of the whole cluster fails on all hosts of a group. A single host rather fails under the load that it has got. */
function isAllDown(fleet: Fleet, { record }: FleetHost): boolean {
  const { usage } = fleet.group(record.group);
  return usage.count('up') + usage.count('asked') === 0;
}

function groupText({ record }: FleetHost): string {
  return `group ${record.group}`;
}

/** Agents before 1.1 do not answer while they are red, and do not say since when they are. */
function owesAnswer({ health, alive }: FleetHost): boolean {
  return health.kind === 'red' && health.since !== undefined && isAsked(health, alive?.session);
}
