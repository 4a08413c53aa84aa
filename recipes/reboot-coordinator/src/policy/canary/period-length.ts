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
/** What a one-hour window leaves of a default period. */
const shortestTestMs = 15 * 60_000;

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

/** Returns when the last part of the current window or opening begins; infinity if it has no end. */
export function closingTimeOf(group: FleetGroup, fleet: Schedule, now: number): number {
  const opening = group.opening(fleet, now);
  return ((opening.isOpen ? opening.until : undefined) ?? Infinity) - rolloutMs;
}

/** @param requestedAt when the waiting host's request last gained an update. */
export function periodLengthOf(
  group: FleetGroup,
  fleet: Schedule,
  now: number,
  requestedAt = -Infinity,
): PeriodLength {
  const { name, policy } = group;
  const closingAt = hasDefaultPeriod(name, policy) ? closingTimeOf(group, fleet, now) : Infinity;
  // An update that arrives late, or in a very short window, is still tested.
  const startedAt =
    now < closingAt ? -Infinity : Math.max(requestedAt, openSince(group, fleet, now));
  const endsAt = Math.max(closingAt, startedAt + shortestTestMs);
  const forMs = now < endsAt ? shortenedByOpening(group, fullPeriodOf(policy), now) : 0;
  return { forMs, endsAt };
}

/** Returns when an open group opened, or negative infinity if that is too long ago to matter. */
function openSince(group: FleetGroup, fleet: Schedule, now: number): number {
  const earlier = group.plannedOpening(fleet, now - shortestTestMs);
  if (earlier.isOpen) return -Infinity;
  const openedAt = group.isOpened(now) ? group.policy?.opened?.at : undefined;
  return Math.min(earlier.opensAt ?? Infinity, openedAt ?? Infinity);
}

/** Returns the least time for which a group's hosts wait for their canary. */
export function shortestPeriodOf(group: string, policy: GroupPolicy): number {
  return hasDefaultPeriod(group, policy) ? shortestTestMs : fullPeriodOf(policy);
}
