/**
 * A canary host's canary period lasts from an update until the host has been healthy for
 * `canaryForMs`. During that time, a persistently failing check is blamed on the update.
 */

import { blame, recentUpdate } from '../blocks/blame.ts';
import type { RegisteredHost, Slot, SlotPhase } from '../records/host-phases.ts';
import { packagesMax } from '../records/package-lists.ts';
import {
  decodeUpdate,
  encodeUpdate,
  kernelUpdate,
  packageUpdate,
  type Update,
  unnamedUpdate,
} from '../records/update.ts';
import type { Step } from '../steps/step.ts';
import { isOlder, withHealthyTimeReset } from './healthy-time.ts';

export interface NewBoot {
  readonly slotId: string;
  readonly at: number;
  readonly bootId: string;
  readonly version: string;
  /** Set if the host's group is a canary. */
  readonly canaryForMs?: number | undefined;
}

/**
 * Starts the canary period of a host that has just rebooted or installed updates under this slot.
 */
export function withCanaryPeriod(
  host: RegisteredHost,
  { slot, request }: SlotPhase,
  boot: NewBoot,
): RegisteredHost {
  const { version, canaryForMs } = boot;
  const isUpdate =
    version === slot.version ? request.origin === 'source' : !isOlder(host, version, slot.version);
  if (canaryForMs === undefined || !isUpdate || slot.wasUnhealthy === true) return host;
  const update = updateUnderTest(host.canaryPeriod && decodeUpdate(host.canaryPeriod), slot, boot);
  const { canaryPeriod } = withUpdateUnderTest(host, update, canaryForMs);
  return {
    ...host,
    canaryPeriod: canaryPeriod && { ...canaryPeriod, requestedAt: request.at },
    services: slot.services,
  };
}

/**
 * Returns the update that the new canary period tests. It is merged with any earlier update still
 * under test, because either could cause a failure.
 */
function updateUnderTest(earlier: Update | undefined, slot: Slot, boot: NewBoot): Update {
  const all = new Set([...(slot.installed ?? []), ...(earlier?.packages ?? [])]);
  const packages = all.size === 0 ? undefined : [...all].slice(0, packagesMax);
  if (boot.version !== slot.version) return kernelUpdate(boot.version, packages);
  // Keep testing the earlier kernel only if the host hasn't rebooted again. After another reboot,
  // an unnamed library update could be the cause of a failure.
  if (earlier?.kind === 'kernel' && boot.bootId === slot.bootId)
    return kernelUpdate(earlier.name, packages);
  const update = packages === undefined ? unnamedUpdate(boot.version) : packageUpdate(packages);
  return { ...update, name: earlier?.name ?? update.name };
}

function withUpdateUnderTest(
  host: RegisteredHost,
  update: Update | undefined,
  forMs: number,
): RegisteredHost {
  if (update?.name === undefined) return host;
  return { ...host, canaryPeriod: { ...encodeUpdate(update), version: update.name, forMs } };
}

/**
 * Adds the packages that the host was still testing to a new installation, so that it remains their
 * canary.
 */
export function withUntested(
  { installed, canaryPeriod }: RegisteredHost,
  packages: readonly string[],
): string[] {
  const nameOf = (one: string): string | undefined => one.split('=')[0];
  const replaced = new Set(packages.map(nameOf));
  const untested = (installed?.packages ?? []).filter(
    (one) => canaryPeriod?.packages?.includes(one) && !replaced.has(nameOf(one)),
  );
  return [...packages, ...untested].slice(0, packagesMax);
}

/**
 * Puts a recent update back under test after someone has rebooted the host by hand, so that it is
 * blamed only if the host doesn't come back healthy.
 */
export function withUpdateRetest(host: RegisteredHost, at: number): RegisteredHost {
  const { canaryPeriod } = host;
  if (canaryPeriod?.unhealthySince !== undefined)
    return {
      ...host,
      canaryPeriod: { ...canaryPeriod, unhealthySince: undefined, isSuspect: true },
    };
  return canaryPeriod === undefined ? withUpdateUnderTest(host, recentUpdate(host, at), 0) : host;
}

/**
 * Records when the checks started failing during the canary period; undefined if they pass or no
 * update is to blame.
 */
export function withFailingSince(
  host: RegisteredHost,
  unhealthySince: number | undefined,
): RegisteredHost {
  const { canaryPeriod } = host;
  return canaryPeriod === undefined
    ? host
    : { ...host, canaryPeriod: { ...canaryPeriod, unhealthySince } };
}

/** The result of the checks of a host without a slot. */
export interface CanaryCheck {
  readonly at: number;
  /** The session of the agent. */
  readonly session: string;
  /**
   * Why the checks are failing. Undefined if they pass or an operator has taken the host out of
   * service.
   */
  readonly fault: string | undefined;
  /** How long the checks may fail. */
  readonly verifyWithinMs: number;
}

/**
 * Returns the step to write if a canary has passed or failed its period, or its checks have started
 * or stopped failing.
 */
export function applyCanaryCheck(host: RegisteredHost, check: CanaryCheck): Step | undefined {
  const { at, session, fault, verifyWithinMs } = check;
  const { canaryPeriod, services, health } = host;
  const unhealthySince = canaryPeriod?.unhealthySince;
  if (fault === undefined) {
    if (unhealthySince !== undefined) return { host: withFailingSince(host, undefined) };
    const isHealthy = health.kind === 'healthy' && health.session === session;
    const isOver = canaryPeriod
      ? at >= healthySinceUpdate(host) + canaryPeriod.forMs
      : services !== undefined;
    if (!isHealthy || !isOver) return undefined;
    return { host: { ...host, canaryPeriod: undefined, services: undefined } };
  }
  // A single failed check doesn't make the host unhealthy.
  if (health.kind !== 'unhealthy' || canaryPeriod === undefined) return undefined;
  if (unhealthySince === undefined) return { host: withFailingSince(host, at) };
  if (at < unhealthySince + verifyWithinMs) return undefined;
  const reason = `its checks kept failing during its canary period: ${fault}`;
  const failure = blame(host, { kind: 'unhealthy', reason }, { at });
  return {
    host: { ...withHealthyTimeReset(host, at), canaryPeriod: undefined },
    kind: 'failed',
    reason,
    failure,
  };
}

/** Returns when the host's healthy time on its latest update began. */
function healthySinceUpdate({ running, updatedAt, installed }: RegisteredHost): number {
  return Math.max(running?.since ?? 0, updatedAt ?? 0, installed?.at ?? 0);
}
