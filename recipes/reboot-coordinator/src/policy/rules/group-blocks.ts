/** The rules about a whole group or the fleet, except for limits. Each exported function is a row of the table in `rules.ts`. */

import { localTimeText, shownTimeZone } from '../calendar/shown-time.ts';
import { nameOf } from '../fleet-host.ts';
import type { FleetState } from '../fleet-state.ts';
import { stateOf } from '../records/phases.ts';
import type { PaceRecord, UnmetCondition } from '../records/records.ts';
import { policyDefaults } from '../records/settings.ts';
import { stopFor } from '../records/stops.ts';
import { groupCure, resumeGroupCure, stopReason } from '../stop-text.ts';
import { type Block, lasting, pausedBlock } from './block.ts';
import type { FleetCase, GroupCase } from './cases.ts';

export function unreadableRecords({ fleet }: FleetCase): Block[] {
  return [...fleet.unreadable].map(([key, why]) =>
    lasting('unreadable', `${key} cannot be read: ${why}; ${unreadableCure(fleet, key)}`),
  );
}

function unreadableCure({ keys }: FleetState, key: string): string {
  const what = keys.read(key);
  if (what?.kind === 'host') return `to remove it, run: lockstep reboot decommission ${what.host}`;
  if (what?.kind === 'group')
    return `to replace it, run: lockstep reboot groups set ${what.group} --limit 1`;
  return `fix it, or delete it with: lockstep del ${key}`;
}

export function undeclared({ group }: GroupCase): Block | undefined {
  if (group.policy !== undefined) return undefined;
  const cure = `lockstep reboot groups set ${group.name} --limit 1`;
  return lasting('undeclared_group', `${group.title} is not declared; to declare it, run: ${cure}`);
}

export function pausedFleet({ fleet: { paused: order, policy } }: FleetCase): Block | undefined {
  return order && pausedBlock('the fleet', order, '--all', shownTimeZone([policy]));
}

export function paused({ fleet, group }: GroupCase): Block | undefined {
  const { paused: order, policy, title, name } = group;
  if (order === undefined || policy === undefined) return undefined;
  return pausedBlock(title, order, `--group ${name}`, shownTimeZone([policy, fleet.policy]));
}

export function closedWindow({ fleet, group, now }: GroupCase): Block | undefined {
  if (group.policy === undefined) return undefined;
  const both = group.opening(fleet.schedule, now);
  if (both.isOpen) return undefined;
  const { opensAt } = both;
  const when =
    opensAt === undefined
      ? 'will not open in the next ten years; change its windows'
      : `opens at ${localTimeText(opensAt, shownTimeZone([group.policy, fleet.policy]))}`;
  const message = `${both.because === 'blackout' ? 'a blackout is in effect' : 'the maintenance window is closed'} (${both.text}); the group ${when}`;
  if (opensAt === undefined) return lasting('window_closed', message);
  return { kind: 'window_closed', message, until: opensAt };
}

export function wrongClock({ fleet, group, now, clockFault }: GroupCase): Block | undefined {
  if (clockFault === undefined || group.policy === undefined || group.isOpened(now))
    return undefined;
  const hasCalendar = [fleet.policy, group.policy].some(
    ({ windows = [], blackouts = [] }) => windows.length + blackouts.length > 0,
  );
  return hasCalendar
    ? lasting('clock', `its maintenance windows cannot be evaluated: ${clockFault}`)
    : undefined;
}

export function openBreaker({ fleet, group, now }: GroupCase): Block | undefined {
  if (group.policy === undefined || !group.isBreakerOpen) return undefined;
  const stop = group.breaker ?? stopFor(group.failures.values(), now);
  const cure = groupCure(fleet, group.name, stop);
  const message = `the rollout in ${group.title} is halted: ${stopReason(fleet, stop)}; ${cure}`;
  return { ...lasting('breaker_open', message), cure: resumeGroupCure(group.name) };
}

export function gap({ group, now }: GroupCase): Block | undefined {
  return paceBlock(group.title, group.pace, group.policy?.gapMs, now);
}

export function gapOfFleet({ fleet, now }: FleetCase): Block | undefined {
  return paceBlock('the fleet', fleet.pace, fleet.policy.gapMs, now);
}

function paceBlock(
  what: string,
  { grantedAt = 0, releasedAt = 0 }: PaceRecord,
  gapMs: number = policyDefaults.gapMs,
  now: number,
): Block | undefined {
  const until = Math.max(grantedAt, releasedAt) + gapMs;
  if (gapMs === 0 || now >= until) return undefined;
  return {
    kind: 'gap',
    message: `${what} requires a gap of ${gapMs / 1000} s between hosts`,
    until,
  };
}

/**
 * Draining a host may break the group's conditions, so the next host waits for that drain to
 * finish.
 */
export function drainUnderWay({ group: { policy, holders } }: GroupCase): Block | undefined {
  if (policy?.conditions === undefined || policy.conditions.length === 0) return undefined;
  for (const host of holders.values()) {
    const state = stateOf(host.phase);
    if (state !== 'granted' && state !== 'draining') continue;
    const message = `the conditions will be rechecked once ${nameOf(host)} has drained`;
    return { kind: 'condition', message };
  }
  return undefined;
}

export function unmetCondition({ group, now }: GroupCase): Block | undefined {
  return conditionBlock(group.policy?.conditions, group.unmet, now);
}

export function unmetConditionOfFleet({ fleet, now }: FleetCase): Block | undefined {
  return conditionBlock(fleet.policy.conditions, fleet.unmet, now);
}

function conditionBlock(
  conditions: readonly string[] = [],
  unmet: UnmetCondition | undefined,
  now: number,
): Block | undefined {
  if (conditions.length === 0 || unmet === undefined) return undefined;
  if (now >= unmet.at + policyDefaults.conditionAgeMs) return undefined;
  const message = `a condition is not met: ${unmet.why}`;
  return { ...lasting('condition', message), until: unmet.at + policyDefaults.conditionRetryMs };
}
