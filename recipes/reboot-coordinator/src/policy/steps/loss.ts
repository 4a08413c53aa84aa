/** A host that is given up before it has shown that its update works blames that update. */
import { isHolding, type RegisteredHost } from '../records/phases.ts';
import type { HostRecord } from '../records/records.ts';
import { redCanaryFailure } from './canary-time.ts';
import { countedFailure } from './slots.ts';
import type { Step } from './step.ts';

interface Loss {
  readonly at: number;
  /** Whether the host's agent is connected. */
  readonly isAlive: boolean;
}

interface Removal extends Loss {
  /** Whether no other host has its update. The silence of a later host is more likely a scale-in. */
  readonly isFirst: boolean;
}

/** Returns the failure of a host whose slot ends by force after its reboot or installation. */
export function lostSlotFailure(host: RegisteredHost, { at, isAlive }: Loss): Step['failure'] {
  const { id, name = id, via, phase, health } = host;
  // A host with a failure has counted already.
  if (via !== 'agent' || !isHolding(phase) || 'failure' in phase) return undefined;
  const isRed = phase.kind === 'verifying' && health.kind === 'red' && health.cause === 'check';
  if (isAlive && !isRed) return undefined;
  const reason = `${name} was given up before it had come back`;
  const failure = countedFailure(host, phase, { at, reason, blames: 'update' });
  return failure?.version === undefined ? undefined : failure;
}

/** Returns the failure of a host that is removed from the fleet. Otherwise the next host would try the same update. */
export function removalFailure(host: RegisteredHost, removal: Removal): Step['failure'] {
  return lostSlotFailure(host, removal) ?? lostCanaryFailure(host, removal);
}

/** Returns whether another host has what this host tries, and is past its checks. */
export function sharesUpdate(host: HostRecord, other: HostRecord): boolean {
  const has = (one: string): boolean => other.installed?.packages.includes(one) === true;
  const isSame = other.version === host.version && (host.trying?.packages ?? []).every(has);
  return isSame && other.id !== host.id && (other.grant ?? other.unfit) === undefined;
}

function lostCanaryFailure(host: RegisteredHost, removal: Removal): Step['failure'] {
  const { at, isAlive, isFirst } = removal;
  const { id, name = id, trying, leftAt } = host;
  const red = redCanaryFailure(host, `${name} has left the fleet while red in its canary time`, at);
  // An agent that has announced its stop was not killed by the update.
  const isSilent = !isAlive && leftAt === undefined;
  if (red !== undefined || trying === undefined || !isSilent || !isFirst) return red;
  const reason = `${name} fell silent in its canary time, and was removed`;
  return {
    id: `silent-${at}-${id}`,
    at,
    reason,
    version: trying.version,
    packages: trying.packages,
  };
}
