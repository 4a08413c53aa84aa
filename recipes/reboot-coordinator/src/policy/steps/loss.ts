/** A host that is given up before it has shown that its update works blames that update. */
import { isHolding, type RegisteredHost } from '../records/phases.ts';
import { redCanaryFailure } from './canary-period.ts';
import { countedFailure } from './slots.ts';
import type { Step } from './step.ts';

interface Loss {
  readonly at: number;
  /** Whether the host's agent is connected. */
  readonly isAlive: boolean;
}

/** Returns the failure of a host whose slot ends by force after its reboot or installation. */
export function lostSlotFailure(host: RegisteredHost, { at, isAlive }: Loss): Step['failure'] {
  const { id, name = id, via, phase, health } = host;
  // A host with a failure has counted already.
  if (via !== 'agent' || !isHolding(phase) || 'failure' in phase) return undefined;
  const isRed = phase.kind === 'verifying' && health.kind === 'red' && health.cause === 'check';
  if (isAlive && !isRed) return undefined;
  const reason = `${name} was written off before it recovered`;
  const failure = countedFailure(host, phase, { at, reason, blames: 'update' });
  return failure?.version === undefined ? undefined : failure;
}

/** Returns the failure of a host that is removed from the fleet. Otherwise the next host would try the same update. */
export function removalFailure(host: RegisteredHost, loss: Loss): Step['failure'] {
  return lostSlotFailure(host, loss) ?? lostCanaryFailure(host, loss);
}

function lostCanaryFailure(host: RegisteredHost, { at, isAlive }: Loss): Step['failure'] {
  const { id, name = id, trying, stoppedAt } = host;
  const red = redCanaryFailure(
    host,
    `${name} left the fleet while unhealthy during its canary period`,
    at,
  );
  // An agent that has announced its stop was not killed by the update.
  const isSilent = !isAlive && stoppedAt === undefined;
  if (red !== undefined || trying === undefined || !isSilent) return red;
  const reason = `${name} stopped responding during its canary period and was removed`;
  return {
    id: `silent-${at}-${id}`,
    at,
    reason,
    version: trying.version,
    packages: trying.packages,
  };
}
