/**
 * How long a group's hosts wait for a canary. An opening can shorten the period, and a default one
 * ends early enough to leave the end of a window to the rollout. Agents still watch their hosts for
 * the full period, so a later failure is blamed on the update either way.
 */

import type { Schedule } from '../calendar/schedule.ts';
import type { FleetGroup } from '../fleet/fleet-group.ts';
import { type GroupPolicy, policyDefaults } from '../records/policy-settings.ts';

/** The end of a window or opening that a default period leaves to the rollout. */
const rolloutMs = 45 * 60_000;

export interface PeriodLength {
  readonly forMs: number;
  /** When `forMs` drops to 0, because the window is about to close. */
  readonly endsAt: number;
}

export function fullPeriodOf(policy: GroupPolicy | undefined): number {
  return policy?.canaryForMs ?? policyDefaults.canaryForMs;
}

/** Returns whether no operator chose the period. 1.8 keeps the flag when it changes the canary. */
export function hasDefaultPeriod(group: string, policy: GroupPolicy | undefined): boolean {
  return (
    policy?.isDefaultPeriod === true &&
    policy.canary === group &&
    policy.canaryForMs === policyDefaults.newCanaryForMs
  );
}

/** Limits a wait to the canary period that the group's current opening specifies, if any. */
export function shortenedByOpening(group: FleetGroup, waitMs: number, now: number): number {
  const openedMs = group.isOpened(now) ? group.policy?.opened?.canaryForMs : undefined;
  return Math.min(waitMs, openedMs ?? Infinity);
}

export function periodLengthOf(group: FleetGroup, fleet: Schedule, now: number): PeriodLength {
  const { name, policy } = group;
  const opening = hasDefaultPeriod(name, policy) ? group.opening(fleet, now) : undefined;
  const closesAt = opening?.isOpen ? opening.until : undefined;
  const endsAt = (closesAt ?? Infinity) - rolloutMs;
  const forMs = now < endsAt ? shortenedByOpening(group, fullPeriodOf(policy), now) : 0;
  return { forMs, endsAt };
}
