/** Records a host's health check results, and whether it is still drained. */

import {
  type Health,
  isHolding,
  type Proof,
  proofOf,
  type Red,
  type RegisteredHost,
} from '../records/phases.ts';
import { withRedSince } from './canary-period.ts';
import {
  isClockPaused,
  withClockPaused,
  withClockRestarted,
  withClockResumed,
  withTimeLost,
} from './healthy-time.ts';
import type { Step } from './step.ts';

export interface CheckRun {
  /** The session of the agent. */
  readonly session: string;
  readonly at: number;
  /**
   * Whether the checks were passing until shortly before this session, in which case the healthy
   * time keeps accumulating.
   */
  readonly wasGreen?: boolean | undefined;
}

/**
 * Records the check result of a host without a slot, which also answers a rerun request from the
 * coordinator.
 * @param found undefined if the checks have passed for the soak period.
 */
export function fit(
  host: RegisteredHost,
  found: Red | undefined,
  { session, at, wasGreen = false }: CheckRun,
): Step {
  const { health } = host;
  if (found === undefined) {
    const isUnbroken = 'session' in health && (health.session === session || wasGreen);
    const next =
      isUnbroken || isClockPaused(host) ? withClockResumed(host, at) : withClockRestarted(host, at);
    return { host: { ...next, health: { kind: 'green', session } } };
  }
  const since = (health.kind === 'red' ? health.since : undefined) ?? at;
  // An outage that starts at the load balancer is routine work, even if the service restarts during it.
  const isRoutine = isClockPaused(host) || (found.cause !== 'check' && 'session' in health);
  const next = isRoutine ? withClockPaused(host, at) : withTimeLost(host, at);
  return { host: { ...next, health: red(found, since, unasked(health)) } };
}

/** Records why a host with a slot isn't serving. Pass undefined if it is. */
export function checked(host: RegisteredHost, found: Red | undefined): Step {
  const proof = proofOf(host.health);
  return { host: { ...host, health: found === undefined ? proof : red(found, undefined, proof) } };
}

/** Like {@link recordCheck}, but a failure is blamed on the update. */
export function checkedAfterUpdate(host: RegisteredHost, found: Red | undefined, at: number): Step {
  const redSince = found?.cause === 'check' ? (host.trying?.redSince ?? at) : undefined;
  return checked(withRedSince(host, redSince), found);
}

function red({ cause, why }: Red, since: number | undefined, proof: Proof): Health {
  return { kind: 'red', cause, why: why.slice(0, 500) || 'red', since, proof };
}

/** Returns the host's soak state, dropping any pending rerun request. */
export function unasked(health: Health): Proof {
  const proof = proofOf(health);
  return proof.kind === 'asked' ? { kind: 'unproven' } : proof;
}

/** Replaces the host's soak state. An unhealthy host stays unhealthy. */
export function withProof(host: RegisteredHost, proof: Proof): RegisteredHost {
  return { ...host, health: host.health.kind === 'red' ? { ...host.health, proof } : proof };
}

/**
 * Asks the agent to rerun its checks. Until it responds, no decision relies on the host being up.
 */
export function asked(host: RegisteredHost, session: string): Step {
  return { host: withProof(host, { kind: 'asked', session }) };
}

/**
 * Records a drain that is missing from the record, for example because the host was decommissioned
 * in the meantime.
 */
export function leftDrained(host: RegisteredHost): Step | undefined {
  return isHolding(host.phase) ? undefined : { host: { ...host, isDrained: true } };
}

export function undrained({ isDrained: _, ...host }: RegisteredHost): Step {
  return { host };
}
