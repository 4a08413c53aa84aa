/**
 * Decides whether something that happened to a host is evidence against an update, and against
 * which one.
 */

import { isOlder } from '../canary/healthy-time.ts';
import {
  holdsSlot,
  isPastReboot,
  isRun,
  type RegisteredHost,
  type SlotPhase,
  slotOf,
} from '../records/host-phases.ts';
import { kernelsAmong, packagesText } from '../records/package-lists.ts';
import { policyDefaults } from '../records/policy-settings.ts';
import {
  decodeUpdate,
  encodeUpdate,
  kernelUpdate,
  packageUpdate,
  type Update,
  unnamedUpdate,
} from '../records/update.ts';
import type { Step } from '../steps/step.ts';

/** The host's agent has registered, possibly after a reboot. */
export interface StartEvent {
  readonly kind: 'started';
  readonly booted: string | undefined;
  /**
   * Whether and why the host has rebooted. `manual` means that it was shut down gracefully, or that
   * an operator requested its reboot.
   */
  readonly reboot: 'none' | 'planned' | 'manual' | 'unexplained';
  /** Set if the host uses trial boots. */
  readonly trialBoot?: { readonly failedKernel: string | undefined } | undefined;
}

export type HostEvent =
  | StartEvent
  /** The host failed while holding its slot. `trial-failed`: a new kernel failed its trial boot. */
  | { readonly kind: 'slot-failed' | 'trial-failed'; readonly reason: string }
  /** The checks of a host without a slot have failed for too long. */
  | { readonly kind: 'unhealthy'; readonly reason: string }
  /** The host's slot was released by force, or the host was removed from the fleet. */
  | { readonly kind: 'released' | 'removed'; readonly isAlive: boolean }
  | { readonly kind: 'downgraded'; readonly packages: readonly string[] };

export interface EventContext {
  readonly at: number;
  /** Whether an operator has paused the host, presumably to work on it. */
  readonly isPaused?: boolean | undefined;
}

type Blame = Step['failure'];

/** Returns the failure to record for an event, if any. */
export function blame(
  host: RegisteredHost,
  event: HostEvent,
  { at, isPaused = false }: EventContext,
): Blame {
  const failure = failureFor(host, event, at);
  // A run doesn't excuse the update if the canary was already failing before it.
  const isExcusedByRun =
    holdsSlot(host.phase) && isRun(host.phase) && host.canaryPeriod?.unhealthySince === undefined;
  // While an operator is working on the host, only a rollback or fallback counts against an update.
  const isWorkedOn = isPaused || isExcusedByRun;
  return isWorkedOn && failure?.isFallback !== true ? undefined : failure;
}

function failureFor(host: RegisteredHost, event: HostEvent, at: number): Blame {
  switch (event.kind) {
    case 'started':
      return blameOnAgentStart(host, event, at);
    case 'slot-failed':
      return blameSlot(host, event.reason, at);
    case 'trial-failed': {
      const failure = blameSlot(host, event.reason, at, 'kernel');
      return failure && { ...failure, isFallback: true };
    }
    case 'unhealthy':
      return blameUnhealthy(host, event.reason, at);
    case 'released':
      return blameRelease(host, event.isAlive, at);
    case 'removed':
      return blameRelease(host, event.isAlive, at) ?? blameRemoval(host, event.isAlive, at);
    case 'downgraded':
      return blameDowngrade(host, event.packages, at);
  }
}

/** Blames what the slot changed: a new kernel if one was booted, and the installed packages. */
function blameSlot(host: RegisteredHost, reason: string, at: number, only?: 'kernel'): Blame {
  const { phase } = host;
  if (!holdsSlot(phase) || phase.slot.wasUnhealthy === true) return undefined;
  const update = slotUpdate(host, phase, only);
  return { id: phase.slot.id, at, reason, ...encodeUpdate(update) };
}

function slotUpdate(host: RegisteredHost, { slot, request }: SlotPhase, only?: 'kernel'): Update {
  const booted = bootedVersion(host);
  const isNewKernel = booted !== undefined && booted !== slot.version;
  // The kernel may have been installed under an earlier slot.
  const installed = slot.installed ?? (isNewKernel ? host.newKernels : undefined);
  const packages = only === 'kernel' || !installed?.length ? kernelsAmong(installed) : installed;
  if (isNewKernel) return kernelUpdate(booted, packages);
  // A manual reboot into the same version brings no update that could be at fault.
  const name = request.origin === 'source' ? booted : undefined;
  if (packages === undefined) return unnamedUpdate(name);
  return only === 'kernel' ? { kind: 'packages', name, packages } : packageUpdate(packages);
}

/** Returns the version that the host has booted or tried to boot with its slot, if known. */
function bootedVersion({ phase, version }: RegisteredHost): string | undefined {
  // Failing on the previous kernel as well says nothing more about the new one.
  if (!holdsSlot(phase) || phase.kind === 'fallingBack') return undefined;
  if (isPastReboot(phase)) return phase.request.target ?? version;
  return phase.kind === 'rebooting' ? phase.request.target : undefined;
}

function blameUnhealthy({ id, canaryPeriod }: RegisteredHost, reason: string, at: number): Blame {
  if (canaryPeriod?.unhealthySince === undefined) return undefined;
  return {
    id: `red-${canaryPeriod.unhealthySince}-${id}`,
    at,
    reason,
    ...encodeUpdate(decodeUpdate(canaryPeriod)),
  };
}

function blameRelease(host: RegisteredHost, isAlive: boolean, at: number): Blame {
  const { id, name = id, via, phase, health } = host;
  // A host with a failure has already been counted.
  if (via !== 'agent' || 'failure' in phase) return undefined;
  const isFailing =
    phase.kind === 'verifying' && health.kind === 'unhealthy' && health.cause === 'check';
  if (isAlive && !isFailing) return undefined;
  const failure = blameSlot(host, `${name} was written off before it recovered`, at);
  return failure?.version === undefined ? undefined : failure;
}

/**
 * Blames the update if its canary is removed while unhealthy, unresponsive or suspect. Otherwise
 * the next host would become the canary for the same update.
 */
function blameRemoval(host: RegisteredHost, isAlive: boolean, at: number): Blame {
  const { id, name = id, canaryPeriod, stoppedAt } = host;
  if (canaryPeriod === undefined || isSlotBlamed(host)) return undefined;
  const unhealthy = `${name} left the fleet while unhealthy during its canary period`;
  if (canaryPeriod.unhealthySince !== undefined) return blameUnhealthy(host, unhealthy, at);
  // An agent that shut down gracefully was not killed by the update.
  const isSilent = !isAlive && stoppedAt === undefined;
  if (!isSilent && canaryPeriod.isSuspect !== true) return undefined;
  const what = isSilent ? 'stopped responding' : 'needed a reboot to recover';
  const reason = `${name} ${what} during its canary period and was removed`;
  return { id: `silent-${at}-${id}`, at, reason, ...encodeUpdate(decodeUpdate(canaryPeriod)) };
}

/** Returns whether the failure of the host's current slot has already been blamed on an update. */
export function isSlotBlamed({ phase }: RegisteredHost): boolean {
  return holdsSlot(phase) && 'failure' in phase && phase.failure.version !== undefined;
}

function blameDowngrade({ id }: RegisteredHost, packages: readonly string[], at: number): Blame {
  if (packages.length === 0) return undefined;
  const reason = `it was rolled back from ${packagesText(packages)}`;
  return { id: `rollback-${at}-${id}`, at, reason, ...fallbackFrom(packageUpdate(packages)) };
}

function blameOnAgentStart(host: RegisteredHost, event: StartEvent, at: number): Blame {
  const { id, version, phase, earlier = [] } = host;
  const { booted, reboot, trialBoot } = event;
  const slot = slotOf(phase);
  const failedKernel = trialBoot?.failedKernel;
  // Record a failed trial boot here if an operator has released the slot, because no verification
  // will report it.
  if (failedKernel && slot === undefined && reboot !== 'none') {
    const reason = `it failed to boot ${failedKernel}`;
    return { id: `trial-${at}-${id}`, at, reason, ...fallbackFrom(kernelUpdate(failedKernel)) };
  }
  // Leave a crash during a trial boot to the verification, which will find the host on the previous
  // kernel.
  if (trialBoot !== undefined && slot !== undefined && slot.version !== version) return undefined;
  const update = recentUpdate(host, at);
  if (update === undefined) return undefined;
  // Booting an older version counts as a rollback, unless the host was meant to boot a third one.
  // Verification then fails and blames that version instead.
  const target = phase.kind === 'rebooting' ? phase.request.target : undefined;
  if (isOlder(host, booted, version) && [undefined, booted, version].includes(target)) {
    const reason = `it was rolled back to ${booted}`;
    const kernel = kernelUpdate(version, kernelsAmong(update.packages));
    return { id: `rollback-${at}-${id}`, at, reason, ...fallbackFrom(kernel) };
  }
  // Booting a version that the host has never run is deliberate, not a crash.
  const isNew = booted !== version && !earlier.some((one) => one.version === booted);
  if (reboot !== 'unexplained' || isNew) return undefined;
  const reason = 'it rebooted without a slot after an update';
  return { id: `crash-${at}-${id}`, at, reason, ...encodeUpdate(update), isCrash: true };
}

function fallbackFrom(update: Update): Partial<Blame> {
  return { ...encodeUpdate(update), isFallback: true };
}

/** Returns the update that the host is testing, or for which it has rebooted in the past week. */
export function recentUpdate(host: RegisteredHost, at: number): Update | undefined {
  const { version, phase, canaryPeriod, updatedAt, installed } = host;
  if (canaryPeriod !== undefined) return decodeUpdate(canaryPeriod);
  const slot = slotOf(phase);
  if (isPastReboot(phase)) {
    const isNewKernel = version !== slot?.version;
    return isRecent(phase.since, at)
      ? decodeUpdate({ version, packages: slot?.installed, isNewKernel })
      : undefined;
  }
  if (updatedAt === undefined || !isRecent(updatedAt, at)) return undefined;
  const packages = installed?.at === updatedAt ? installed.packages : undefined;
  return decodeUpdate({ version, packages, isNewKernel: host.kernelChangedAt === updatedAt });
}

/** Returns the packages of the host's last installation, if that was in the past week. */
export function recentPackages(host: RegisteredHost | undefined, at: number): readonly string[] {
  const { installed } = host ?? {};
  return installed !== undefined && isRecent(installed.at, at) ? installed.packages : [];
}

function isRecent(since: number, at: number): boolean {
  return at <= since + policyDefaults.failureAgeMs;
}
