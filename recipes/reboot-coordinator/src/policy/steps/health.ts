/** Records a host's health check results, and whether it is still drained. */

import { withFailingSince } from '../canary/canary-period.ts';
import {
  isClockPaused,
  withClockPaused,
  withClockRestarted,
  withClockResumed,
  withHealthyTimeReset,
} from '../canary/healthy-time.ts';
import {
  type Health,
  type HealthFailure,
  holdsSlot,
  isRun,
  type RegisteredHost,
  type SoakState,
  soakStateOf,
} from '../records/host-phases.ts';
import type { Step } from './step.ts';

export interface CheckRun {
  /** The session of the agent. */
  readonly session: string;
  readonly at: number;
  /**
   * Whether the checks were passing until shortly before this session, in which case the healthy
   * time keeps accumulating.
   */
  readonly wasHealthy?: boolean | undefined;
}

/**
 * Records the check result of a host without a slot, which also answers a rerun request from the
 * coordinator.
 * @param found undefined if the checks have passed for the soak period.
 */
export function recordHealth(
  host: RegisteredHost,
  found: HealthFailure | undefined,
  { session, at, wasHealthy = false }: CheckRun,
): Step {
  const { health } = host;
  if (found === undefined) {
    const isUnbroken = 'session' in health && (health.session === session || wasHealthy);
    const next =
      isUnbroken || isClockPaused(host) ? withClockResumed(host, at) : withClockRestarted(host, at);
    return { host: { ...next, health: { kind: 'healthy', session } } };
  }
  const since = (health.kind === 'unhealthy' ? health.since : undefined) ?? at;
  // An outage that starts at the load balancer is routine work, even if the service restarts during
  // it.
  const isRoutine = isClockPaused(host) || (found.cause !== 'check' && 'session' in health);
  const next = isRoutine ? withClockPaused(host, at) : withHealthyTimeReset(host, at);
  return { host: { ...next, health: unhealthy(found, since, withoutRerunRequest(health)) } };
}

/** Records why a host with a slot isn't serving. Pass undefined if it is. */
export function recordCheck(host: RegisteredHost, found: HealthFailure | undefined): Step {
  const soak = soakStateOf(host.health);
  return {
    host: { ...host, health: found === undefined ? soak : unhealthy(found, undefined, soak) },
  };
}

/**
 * Like {@link recordCheck}, but a failing check also counts against the update that the host is
 * testing.
 */
export function recordUpdateCheck(
  host: RegisteredHost,
  found: HealthFailure | undefined,
  at: number,
): Step {
  if (isRun(host.phase)) return recordCheck(host, found);
  const failingSince =
    found?.cause === 'check' ? (host.canaryPeriod?.unhealthySince ?? at) : undefined;
  return recordCheck(withFailingSince(host, failingSince), found);
}

function unhealthy(
  { cause, why }: HealthFailure,
  since: number | undefined,
  soak: SoakState,
): Health {
  return { kind: 'unhealthy', cause, why: why.slice(0, 500) || 'red', since, soak };
}

/** Returns the host's soak state, dropping any pending rerun request. */
export function withoutRerunRequest(health: Health): SoakState {
  const soak = soakStateOf(health);
  return soak.kind === 'asked' ? { kind: 'unproven' } : soak;
}

/** Replaces the host's soak state. An unhealthy host stays unhealthy. */
export function withSoakState(host: RegisteredHost, soak: SoakState): RegisteredHost {
  return { ...host, health: host.health.kind === 'unhealthy' ? { ...host.health, soak } : soak };
}

/**
 * Asks the agent to rerun its checks. Until it responds, no decision relies on the host being up.
 */
export function requestRerun(host: RegisteredHost, session: string): Step {
  return { host: withSoakState(host, { kind: 'asked', session }) };
}

/**
 * Records a drain that is missing from the record, for example because the host was decommissioned
 * in the meantime.
 */
export function markStillDrained(host: RegisteredHost): Step | undefined {
  return holdsSlot(host.phase) ? undefined : { host: { ...host, isDrained: true } };
}

export function markUndrained({ isDrained: _, ...host }: RegisteredHost): Step {
  return { host };
}
