/**
 * A brief failure restarts a canary period without blaming the update, so a canary that keeps
 * crashing would hold up its rollout forever. The deadline turns that into an incident, whatever the
 * cause. The coordinator keeps it, because the cause may be that the agent keeps dying.
 */

import type { FleetHost } from '../fleet/fleet-host.ts';
import type { FleetState } from '../fleet/fleet-state.ts';
import { healthFailureOf, holdsSlot } from '../records/host-phases.ts';
import type { CanaryDeadline, HostRecord } from '../records/record-types.ts';
import { decodeUpdate, passedUpdate } from '../records/update.ts';
import type { Step } from '../steps/step.ts';
import { isClockPaused } from './healthy-time.ts';

type CanaryPeriod = NonNullable<HostRecord['canaryPeriod']>;

/** How many canary periods a host gets to complete one. */
const periodsMax = 3;

export function isCanaryStuck(
  { canaryPeriod }: Pick<HostRecord, 'canaryPeriod'>,
  now: number,
): boolean {
  const { at = Infinity, pausedAt = now } = canaryPeriod?.deadline ?? {};
  return pausedAt >= at;
}

/** Returns the step that brings a host's deadline up to date, if it isn't. */
export function trackDeadline(fleet: FleetState, host: FleetHost, now: number): Step | undefined {
  const { canaryPeriod } = host.record;
  if (canaryPeriod === undefined) return undefined;
  const deadline = nextDeadline(fleet, host, canaryPeriod, now);
  const isSame = (['at', 'pausedAt', 'lastFailure'] as const).every(
    (field) => deadline?.[field] === canaryPeriod.deadline?.[field],
  );
  return isSame
    ? undefined
    : { host: { ...host.decoded, canaryPeriod: { ...canaryPeriod, deadline } } };
}

function nextDeadline(
  fleet: FleetState,
  host: FleetHost,
  canaryPeriod: CanaryPeriod,
  now: number,
): CanaryDeadline | undefined {
  const { record, phase, health, alive } = host;
  // The period of a retest after a manual reboot has no length.
  if (canaryPeriod.forMs === 0 || hasPassed(fleet, record.group, canaryPeriod, now))
    return undefined;
  if (canaryPeriod.deadline === undefined && holdsSlot(phase)) return undefined;
  const { at, pausedAt, lastFailure } = canaryPeriod.deadline ?? {
    at: now + periodsMax * canaryPeriod.forMs,
  };
  const pause = host.paused ?? fleet.group(record.group).paused ?? fleet.paused;
  if (pause !== undefined || holdsSlot(phase) || isClockPaused(record))
    return { at, pausedAt: pausedAt ?? now, lastFailure };
  const failure =
    alive === undefined ? 'its agent stopped responding' : healthFailureOf(health)?.why;
  // A deadline that has expired stays where it is, because it identifies the alert.
  const pausedMs = pausedAt === undefined || pausedAt >= at ? 0 : now - pausedAt;
  return { at: at + pausedMs, lastFailure: failure ?? lastFailure };
}

/** Returns whether the update has passed in the group, so that the host is no longer its canary. */
function hasPassed(
  fleet: FleetState,
  group: string,
  canaryPeriod: CanaryPeriod,
  now: number,
): boolean {
  const { kind, name, packages = [] } = decodeUpdate(canaryPeriod);
  const passes = fleet
    .survey(now)
    .passesIn(fleet.group(group))
    .filter(({ healthyMs }) => healthyMs >= canaryPeriod.forMs);
  if (kind === 'unnamed') {
    const { requestedAt = Infinity } = canaryPeriod;
    return passes.some((one) => passedUpdate(one).kind === kind && one.updatedAt >= requestedAt);
  }
  const passed = new Set(passes.flatMap((one) => one.packages ?? one.version ?? []));
  return [...(kind === 'kernel' ? [name ?? ''] : []), ...packages].every((one) => passed.has(one));
}
