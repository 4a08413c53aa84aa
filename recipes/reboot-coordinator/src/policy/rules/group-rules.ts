/**
 * The rules about a whole group or the fleet, except for limits. Each exported function is a row of
 * the table in `rules.ts`.
 */

import { failuresText, groupRemedy, resumeGroupRemedy } from '../blocks/failure-text.ts';
import { displayTimeZone, localTimeText } from '../calendar/format-time.ts';
import { nameOf } from '../fleet/fleet-host.ts';
import type { FleetState } from '../fleet/fleet-state.ts';
import { summarizeFailures } from '../records/blocks-and-halts.ts';
import { stateOf } from '../records/host-phases.ts';
import { policyDefaults } from '../records/policy-settings.ts';
import type { PaceRecord, UnmetCondition } from '../records/record-types.ts';
import type { FleetContext, GroupContext } from './rule-context.ts';
import { lastingReason, pausedReason, type WaitReason } from './wait-reason.ts';

export function unreadableRecords({ fleet }: FleetContext): WaitReason[] {
  return [...fleet.unreadable].map(([key, why]) =>
    lastingReason('unreadable', `${key} cannot be read: ${why}; ${unreadableRemedy(fleet, key)}`),
  );
}

function unreadableRemedy({ keys }: FleetState, key: string): string {
  const what = keys.read(key);
  if (what?.kind === 'host') return `to remove it, run: lockstep reboot decommission ${what.host}`;
  if (what?.kind === 'group')
    return `to replace it, run: lockstep reboot groups set ${what.group} --limit 1`;
  return `fix it, or delete it with: lockstep del ${key}`;
}

export function undeclared({ group }: GroupContext): WaitReason | undefined {
  if (group.policy !== undefined) return undefined;
  const remedy = `lockstep reboot groups set ${group.name} --limit 1`;
  return lastingReason(
    'undeclared_group',
    `${group.title} is not declared; to declare it, run: ${remedy}`,
  );
}

export function pausedFleet({
  fleet: { paused: pause, policy },
}: FleetContext): WaitReason | undefined {
  return pause && pausedReason('the fleet', pause, '--all', displayTimeZone([policy]));
}

export function paused({ fleet, group }: GroupContext): WaitReason | undefined {
  const { paused: pause, policy, title, name } = group;
  if (pause === undefined || policy === undefined) return undefined;
  return pausedReason(title, pause, `--group ${name}`, displayTimeZone([policy, fleet.policy]));
}

export function closedWindow({ fleet, group, now }: GroupContext): WaitReason | undefined {
  if (group.policy === undefined) return undefined;
  const both = group.opening(fleet.schedule, now);
  if (both.isOpen) return undefined;
  const { opensAt } = both;
  const when =
    opensAt === undefined
      ? 'will not open in the next ten years; change its windows'
      : `opens at ${localTimeText(opensAt, displayTimeZone([group.policy, fleet.policy]))}`;
  const message = `${both.because === 'blackout' ? 'a blackout is in effect' : 'the maintenance window is closed'} (${both.text}); the group ${when}`;
  if (opensAt === undefined) return lastingReason('window_closed', message);
  return { kind: 'window_closed', message, until: opensAt };
}

export function wrongClock({
  fleet,
  group,
  now,
  clockFault,
}: GroupContext): WaitReason | undefined {
  if (clockFault === undefined || group.policy === undefined || group.isOpened(now))
    return undefined;
  const hasCalendar = [fleet.policy, group.policy].some(
    ({ windows = [], blackouts = [] }) => windows.length + blackouts.length > 0,
  );
  return hasCalendar
    ? lastingReason('clock', `its maintenance windows cannot be evaluated: ${clockFault}`)
    : undefined;
}

export function haltedRollout({ fleet, group, now }: GroupContext): WaitReason | undefined {
  if (group.policy === undefined || !group.isHalted) return undefined;
  const failures = group.haltFailures;
  const halt = group.halt ? { ...group.halt, failures } : summarizeFailures(failures, now);
  const remedy = groupRemedy(fleet, group.name, halt);
  const message = `the rollout in ${group.title} is halted: ${failuresText(fleet, halt)}; ${remedy}`;
  return { ...lastingReason('halted', message), remedy: resumeGroupRemedy(group.name) };
}

export function gap({ group, now }: GroupContext): WaitReason | undefined {
  return gapWaitReason(group.title, group.pace, group.policy?.gapMs, now);
}

export function gapOfFleet({ fleet, now }: FleetContext): WaitReason | undefined {
  return gapWaitReason('the fleet', fleet.pace, fleet.policy.gapMs, now);
}

function gapWaitReason(
  what: string,
  { grantedAt = 0, releasedAt = 0 }: PaceRecord,
  gapMs: number = policyDefaults.gapMs,
  now: number,
): WaitReason | undefined {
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
export function drainInProgress({
  group: { policy, holders },
}: GroupContext): WaitReason | undefined {
  if (policy?.conditions === undefined || policy.conditions.length === 0) return undefined;
  for (const host of holders.values()) {
    const state = stateOf(host.phase);
    if (state !== 'granted' && state !== 'draining') continue;
    const message = `the conditions will be rechecked once ${nameOf(host)} has drained`;
    return { kind: 'condition', message };
  }
  return undefined;
}

export function unmetCondition({ group, now }: GroupContext): WaitReason | undefined {
  return conditionWaitReason(group.policy?.conditions, group.unmet, now);
}

export function unmetConditionOfFleet({ fleet, now }: FleetContext): WaitReason | undefined {
  return conditionWaitReason(fleet.policy.conditions, fleet.unmet, now);
}

function conditionWaitReason(
  conditions: readonly string[] = [],
  unmet: UnmetCondition | undefined,
  now: number,
): WaitReason | undefined {
  if (conditions.length === 0 || unmet === undefined) return undefined;
  if (now >= unmet.at + policyDefaults.conditionAgeMs) return undefined;
  const message = `a condition is not met: ${unmet.why}`;
  return {
    ...lastingReason('condition', message),
    until: unmet.at + policyDefaults.conditionRetryMs,
  };
}
