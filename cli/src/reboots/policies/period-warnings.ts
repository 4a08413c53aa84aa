/** Warnings about a canary period that leaves the other hosts no time to follow. */

import type { FleetPolicy, GroupPolicy } from '@lockstep/reboot-coordinator';
import { durationOption } from '@lockstep/reboot-coordinator/internal/description';
import { Schedule, shortestPeriodOf } from '@lockstep/reboot-coordinator/internal/policy';

/** A separate canary group is exempt, because it can test between this group's windows. */
export function shortWindowWarning(
  name: string,
  policy: GroupPolicy,
  fleet: FleetPolicy,
  now: number,
): string | undefined {
  if (policy.canary !== name) return undefined;
  const windowMs = Schedule.composed([Schedule.of(fleet), Schedule.of(policy)]).longestOpenMs(now);
  const periodMs = shortestPeriodOf(name, policy);
  if (windowMs === 0 || periodMs < windowMs) return undefined;
  return `the canary period of group ${name} (${durationOption(periodMs)}) outlasts its maintenance window (${durationOption(windowMs)}), so each new update reaches only one host in its first window; lengthen the window, or run: lockstep reboot groups set ${name} --canary-for DURATION`;
}

export function shortOpeningWarning(name: string, policy: GroupPolicy): string | undefined {
  const { canary, opened } = policy;
  if (canary === undefined || opened?.until === undefined) return undefined;
  const { at, until, canaryForMs = Infinity } = opened;
  const periodMs = Math.min(shortestPeriodOf(name, policy), canaryForMs);
  if (periodMs < until - at) return undefined;
  return `the canary period of group ${name} (${durationOption(periodMs)}) outlasts --for, so only the canary gets a new update in that time; open the group again with a longer --for or a shorter --canary-for`;
}
