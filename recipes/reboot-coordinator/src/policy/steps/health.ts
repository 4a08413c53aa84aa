/** Records what the checks of a host have shown, and whether it is still drained. */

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
  /** Whether the agent has found the checks green until shortly before this session. The green time then goes on. */
  readonly wasGreen?: boolean | undefined;
}

/**
 * Records the result of the checks of a host without a slot. This answers a question of the coordinator.
 * @param found is undefined if they have been green for the soak time.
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

/** Shows why a host with a slot does not serve; undefined if it does. */
export function checked(host: RegisteredHost, found: Red | undefined): Step {
  const proof = proofOf(host.health);
  return { host: { ...host, health: found === undefined ? proof : red(found, undefined, proof) } };
}

/** Like {@link checked}, for checks whose failure blames the update. */
export function checkedAfterUpdate(host: RegisteredHost, found: Red | undefined, at: number): Step {
  const redSince = found?.cause === 'check' ? (host.trying?.redSince ?? at) : undefined;
  return checked(withRedSince(host, redSince), found);
}

function red({ cause, why }: Red, since: number | undefined, proof: Proof): Health {
  return { kind: 'red', cause, why: why.slice(0, 500) || 'red', since, proof };
}

/** Returns the proof of a host, without an open question. */
export function unasked(health: Health): Proof {
  const proof = proofOf(health);
  return proof.kind === 'asked' ? { kind: 'unproven' } : proof;
}

/** Replaces the proof of a host. A red host stays red. */
export function withProof(host: RegisteredHost, proof: Proof): RegisteredHost {
  return { ...host, health: host.health.kind === 'red' ? { ...host.health, proof } : proof };
}

/** Asks the agent to run the checks once more. Until it has answered, no decision counts on the host. */
export function asked(host: RegisteredHost, session: string): Step {
  return { host: withProof(host, { kind: 'asked', session }) };
}

/** Notes a drain of which the record knows nothing, for example because the host was decommissioned meanwhile. */
export function leftDrained(host: RegisteredHost): Step | undefined {
  return isHolding(host.phase) ? undefined : { host: { ...host, isDrained: true } };
}

export function undrained({ isDrained: _, ...host }: RegisteredHost): Step {
  return { host };
}
