/**
 * A host's state transitions from the grant of a slot to its release. A step takes the slot ID, and
 * throws a PolicyError if the host holds a different slot or is in the wrong phase.
 */

import { blame, type EventContext, isSlotBlamed } from '../blocks/blame.ts';
import { localTimeText } from '../calendar/format-time.ts';
import { type NewBoot, withCanaryPeriod, withUntested } from '../canary/canary-period.ts';
import {
  isClockPaused,
  withClockPaused,
  withClockRestarted,
  withClockResumed,
  withHealthyTimeReset,
  withVersion,
} from '../canary/healthy-time.ts';
import { PolicyError } from '../policy-error.ts';
import {
  type Drain,
  drainPhaseOf,
  failureOf,
  holdsSlot,
  isRun,
  type OverdueStep,
  type Phase,
  type RegisteredHost,
  type Request,
  type Slot,
  type SlotPhase,
  type SlotStep,
  stateOf,
} from '../records/host-phases.ts';
import { kernelsAmong, packagesText } from '../records/package-lists.ts';
import { policyDefaults } from '../records/policy-settings.ts';
import type { BackendReport, Recheck, SlotRecord } from '../records/record-types.ts';
import { withoutRerunRequest, withSoakState } from './health.ts';
import { hasNewPackages, repeatsAfter } from './reboot-requests.ts';
import type { Step } from './step.ts';

type Kind = Phase['kind'];

/** The phases in which a drain runs. An agent that was restarted repeats the drain. */
const drainPhases: readonly Kind[] = ['draining', 'installed', 'canceled', 'drained', 'rechecked'];

export function grantSlot(host: RegisteredHost, given: Slot): Step {
  const { phase, bootId, version } = host;
  if (phase.kind !== 'waiting') throw wrongPhase(host, ['waiting']);
  const slot = {
    ...given,
    bootId,
    version,
    wasUnhealthy: host.health.kind === 'unhealthy' || undefined,
  };
  const next = {
    kind: 'granted',
    since: given.at,
    request: phase.request,
    slot: isRun(phase) ? asRunSlot(slot) : slot,
  } as const;
  return {
    host: { ...host, phase: next, health: withoutRerunRequest(host.health) },
    kind: 'granted',
  };
}

/**
 * `wasUnhealthy` keeps a failure in this slot from counting against an update. The expired
 * `rebootBy` makes an agent that doesn't know runs return the slot instead of rebooting.
 */
function asRunSlot(slot: Slot): Slot {
  return { ...slot, rebootBy: 0, wasUnhealthy: true };
}

export interface ReturnedSlot {
  readonly slotId: string;
  readonly at: number;
  readonly reason: string;
  /** The host gets no slot before this time, so that other hosts go first. */
  readonly notBefore: number;
  readonly isAsking: boolean;
  readonly suspects?: Recheck['suspects'];
}

/**
 * Gives back the slot of a host that has not gone down, and moves the host to the end of the queue.
 */
export function returnSlot(host: RegisteredHost, back: ReturnedSlot): Step {
  const { slot, request: was } = requireSlot(host, back.slotId, [
    'granted',
    ...drainPhases,
    'rebooting',
    'broken',
  ]);
  const { at, reason, notBefore, isAsking, suspects } = back;
  const request = { ...was, place: undefined, isAsking, notBefore, gaveBack: reason, suspects };
  const phase = { kind: 'waiting', since: at, request } as const;
  const resumed = isRun(phase) ? withClockResumed(host, at) : host;
  return { host: { ...resumed, phase }, kind: 'given back', reason, releases: slot };
}

/** Gives back an unused slot because a backend needs the host. This is not a failed attempt. */
export function returnUnusedSlot(
  host: RegisteredHost,
  { slotId, at, reason }: Pick<ReturnedSlot, 'slotId' | 'at' | 'reason'>,
  backends: BackendReport | undefined,
): Step {
  const { slot, request } = requireSlot(host, slotId, ['granted']);
  const phase = { kind: 'waiting', since: at, request: { ...request, backends } } as const;
  return { host: { ...host, phase }, kind: 'given back', reason, releases: slot };
}

/** Starts the drain, and records the host's services and backends in its slot. */
export function markDraining(
  host: RegisteredHost,
  slotId: string,
  at: number,
  services: readonly string[] = [],
  backends?: BackendReport,
): Step {
  const phase = requireSlot(host, slotId, ['granted']);
  if (at > phase.slot.startBy) throw new PolicyError('the deadline to start draining has passed');
  const used = backends?.shared.flatMap(({ name, isUsed }) => (isUsed ? name : [])) ?? [];
  const slot = {
    // Mark the slot again, so that the run doesn't depend on who granted it.
    ...(isRun(phase) ? asRunSlot(phase.slot) : phase.slot),
    ...(services.length > 0 && { services }),
    backends: used.length > 0 ? used : undefined,
  };
  const request = { ...phase.request, backends };
  const next = nextPhase({ ...phase, slot, request }, { kind: 'draining', wait: undefined }, at);
  if (request.run === undefined) return { host: { ...host, phase: next }, kind: 'draining' };
  // A run pauses the canary period, but the time in which the host was failing must not count.
  const wasFailing = request.run.hotfix !== undefined && !isClockPaused(host);
  const paused = withClockPaused(wasFailing ? withClockRestarted(host, at) : host, at);
  return { host: { ...paused, phase: next }, kind: 'draining' };
}

/** Records what the drain is waiting for. */
export function withWait(host: RegisteredHost, slotId: string, wait: SlotRecord['wait']): Step {
  const phase = requireSlot(host, slotId, drainPhases);
  return { host: { ...host, phase: nextPhase(phase, drainPhaseOf(phase.slot, wait)) } };
}

/**
 * Marks the host as drained, which asks the coordinator for the recheck.
 * @param target the version that the host would boot now, which may have changed during the drain.
 */
export function markDrained(
  host: RegisteredHost,
  slotId: string,
  {
    target,
    targetFault,
    packages,
    ...drain
  }: Drain & Pick<Request, 'target' | 'targetFault' | 'packages'>,
): Step {
  const phase = requireSlot(host, slotId, drainPhases);
  const request = {
    ...phase.request,
    target: target ?? phase.request.target,
    targetFault,
    packages,
    ...(hasNewPackages(phase.request, packages) && { changedAt: drain.at }),
  };
  return { host: { ...host, phase: nextPhase({ ...phase, request }, { kind: 'drained', drain }) } };
}

export function markRechecked(host: RegisteredHost, recheck: Recheck): Step {
  const { phase } = host;
  if (phase.kind !== 'drained') throw new PolicyError(`${host.id} has not requested a verdict`);
  return { host: { ...host, phase: { ...phase, kind: 'rechecked', recheck } } };
}

export function markCanceled(host: RegisteredHost, recheck: Recheck): Step {
  const phase = requireSlot(host, requireAnySlot(host).slot.id, ['draining', 'installed']);
  return { host: { ...host, phase: nextPhase(phase, { kind: 'canceled', recheck }) } };
}

/**
 * @throws PolicyError if the host may no longer start an installation or a reboot, which can't be
 * undone.
 */
export function requireApproval(host: RegisteredHost, slotId: string, at: number): SlotPhase {
  const phase = requireSlot(host, slotId, ['granted', ...drainPhases]);
  if (phase.kind === 'canceled') throw new PolicyError('the reboot was canceled');
  const by = phase.kind === 'granted' ? phase.slot.startBy : phase.slot.rebootBy;
  if (by !== undefined && at > by && !isRun(phase))
    throw new PolicyError('the deadline to start the reboot has passed');
  if (phase.kind === 'rechecked' && at > phase.recheck.at + policyDefaults.decisionAgeMs) {
    throw new PolicyError('the reboot approval has expired');
  }
  return phase;
}

/**
 * Moves the packages from the request to the slot. Must be written before the installation begins.
 */
export function markInstalling(host: RegisteredHost, slotId: string, at: number): Step {
  const phase = requireApproval(host, slotId, at);
  const { packages, ...request } = phase.request;
  const next = nextPhase(
    { ...phase, request, slot: { ...phase.slot, installed: packages } },
    { kind: 'installing' },
    at,
  );
  const newKernels = kernelsAmong(packages);
  const kernel = newKernels && { newKernels, kernelInstalledAt: host.kernelInstalledAt ?? at };
  return { host: { ...withAttempt(host), ...kernel, phase: next }, kind: 'installing' };
}

/**
 * Removes packages that the host doesn't have from the slot's installed list, so that they don't
 * count as tested.
 */
export function withoutInstalled(
  host: RegisteredHost,
  packages: readonly string[],
): RegisteredHost {
  const phase = requireAnySlot(host);
  const installed = phase.slot.installed?.filter((one) => !packages.includes(one));
  return { ...host, phase: { ...phase, slot: { ...phase.slot, installed } } };
}

/**
 * Records that the host no longer has some of the packages that it installed.
 * @param gone all of those packages.
 * @param downgraded the ones to block.
 */
export function recordRollback(
  host: RegisteredHost,
  { gone, downgraded }: Record<'gone' | 'downgraded', readonly string[]>,
  at: number,
): Step {
  const { installed: was } = host;
  const installed = was && { ...was, packages: was.packages.filter((one) => !gone.includes(one)) };
  return {
    host: { ...(holdsSlot(host.phase) ? withoutInstalled(host, gone) : host), installed },
    failure: blame(host, { kind: 'downgraded', packages: downgraded }, { at }),
  };
}

/** Sends the host back to draining because its installation requires a reboot. */
export function markInstalled(host: RegisteredHost, slotId: string, at: number): Step {
  const phase = requireSlot(host, slotId, ['installing']);
  return { host: { ...host, phase: nextPhase(phase, drainPhaseOf(phase.slot), at) } };
}

function withAttempt(host: RegisteredHost): RegisteredHost {
  if (isRun(host.phase)) return host;
  return { ...host, loop: host.loop && { ...host.loop, boots: host.loop.boots + 1 } };
}

/** Marks the host as rebooting. Must be written before the host goes down. */
export function markRebooting(host: RegisteredHost, slotId: string, at: number): Step {
  const phase = requireApproval(host, slotId, at);
  const excused = phase.kind === 'rechecked' ? phase.recheck.suspects : undefined;
  const reason =
    excused && `ignored because it only failed while the host was drained: ${excused.join('; ')}`;
  const next = nextPhase(phase, { kind: 'rebooting' }, at);
  return { host: { ...host, phase: next }, kind: 'rebooting', reason };
}

/** Begins the checks after a reboot, or after an installation without one. */
export function markVerifying(host: RegisteredHost, boot: NewBoot): Step {
  const { slotId, at, bootId, version } = boot;
  const was = requireSlot(host, slotId, [
    'granted',
    ...drainPhases,
    'installing',
    'rebooting',
    'overdue',
  ]);
  const hasInstalled = was.slot.installed !== undefined;
  const isSameBoot = bootId === was.slot.bootId;
  if (isSameBoot && !hasInstalled)
    throw new PolicyError('the boot ID is unchanged: the host has not rebooted');
  // If the host only installed packages, drop the target version so that verification doesn't
  // expect it.
  const phase = isSameBoot ? { ...was, request: { ...was.request, target: undefined } } : was;
  const booted = withVersion({ ...(hasInstalled ? host : withAttempt(host)), bootId }, version, at);
  const back = withCanaryPeriod(booted, was, boot);
  if (phase.kind !== 'overdue') {
    return {
      host: { ...back, phase: nextPhase(phase, { kind: 'verifying' }, at) },
      kind: 'verifying',
    };
  }
  // An overdue host stays overdue until its checks pass.
  const late = { ...phase, step: 'verifying' } as const;
  return {
    host: { ...back, phase: late },
    kind: 'verifying',
    reason: 'came back after the deadline',
  };
}

/** Marks the host as back in service and releases its slot. */
export function markDone(host: RegisteredHost, slotId: string, at: number): Step {
  const was = requireSlot(host, slotId);
  const phase = { kind: 'done', since: at, lastFailure: failureOf(was) } as const;
  const { slot, request } = was;
  const isUpdated = request.origin === 'source' && was.kind !== 'fallingBack';
  const isInPlace = slot.installed !== undefined && host.bootId === slot.bootId;
  const updatedAt = isUpdated && !isInPlace ? at : host.updatedAt;
  // A host that was merely late, through no fault of the packages, remains their canary.
  const isExcused = was.kind === 'overdue' && was.failure.version === undefined;
  const packages = phase.lastFailure === undefined || isExcused ? slot.installed : undefined;
  const last =
    packages === undefined ? host.installed : { at, packages: withUntested(host, packages) };
  const kernel =
    host.version === slot.version ? {} : { kernelChangedAt: updatedAt, newKernels: undefined };
  const repeats = repeatsAfter(host, was, at);
  const next = { ...host, ...kernel, phase, updatedAt, installed: last, repeats };
  // An installation without a reboot keeps the running kernel's healthy time.
  const done = isInPlace ? withClockResumed(next, at) : withClockRestarted(next, at);
  const reason = packages?.length ? `installed ${packagesText(packages)}` : undefined;
  return {
    host: done,
    kind: 'done',
    reason,
    releases: was.slot,
    endsManualReboot: host.via !== 'agent',
  };
}

export interface SlotFailure extends EventContext {
  readonly slotId: string;
  readonly reason: string;
  /**
   * Whether the host is in service despite the failure, for example after a rollback. Otherwise it
   * keeps its slot.
   */
  readonly isInService: boolean;
  /**
   * `update`: the failure counts toward halting the group's rollout, and against the version or
   * packages. `kernel`: a kernel failed its trial boot, which blocks it. `nothing`: the update
   * wasn't involved.
   */
  readonly blames: 'update' | 'kernel' | 'nothing';
  /**
   * Set if an installation ran out of space, which counts against the update only if it also fails
   * on another host.
   */
  readonly isDiskFull?: boolean | undefined;
}

export function markFailed(host: RegisteredHost, what: SlotFailure): Step {
  const was = requireSlot(host, what.slotId);
  const { at, reason, isInService } = what;
  const counted = countedFailure(host, what);
  const isLocal = counted?.isLocal;
  // The update is excused only if it has begun to change the host, and the host stays healthy.
  const failure = isLocal
    ? { at, reason, isLocal: what.blames === 'update' || undefined }
    : { at, reason, version: counted?.version };
  // End the canary period once the update is blamed, so that it isn't blamed again after an
  // operator unblocks it.
  const canaryPeriod = counted === undefined || isLocal ? host.canaryPeriod : undefined;
  const phase: Phase = isInService
    ? { kind: 'failed', since: at, failure }
    : nextPhase(was, { kind: 'broken', failure }, at);
  return {
    host: {
      ...(isInService ? withClockRestarted(host, at) : withHealthyTimeReset(host, at)),
      phase,
      canaryPeriod,
    },
    kind: 'failed',
    reason,
    failure: counted,
    releases: isInService ? was.slot : undefined,
  };
}

/** Marks a host whose kernel has failed its trial. Must be written before the host goes down. */
export function markFallingBack(
  host: RegisteredHost,
  what: Omit<SlotFailure, 'isInService'>,
): Step {
  const step = markFailed(host, { ...what, isInService: false });
  const was = requireSlot(step.host, what.slotId);
  const failure = { at: what.at, reason: what.reason, version: step.failure?.version };
  const phase = nextPhase(was, { kind: 'fallingBack', failure });
  return { ...step, host: { ...step.host, phase } };
}

/** Marks the host as overdue. The host keeps its slot. */
export function markOverdue(
  host: RegisteredHost,
  step: OverdueStep,
  { at, ...cause }: Pick<SlotFailure, 'at' | 'blames' | 'isPaused'>,
): Step {
  const was = requireAnySlot(host);
  const reason = `timed out: ${was.slot.isRunning ? 'running a command' : step} since ${localTimeText(was.since, 'UTC')}`;
  const counted = countedFailure(host, { at, reason, ...cause });
  const failure = { at, reason, version: counted?.version };
  return {
    host: { ...host, phase: nextPhase(was, { kind: 'overdue', step, failure }, at) },
    kind: 'overdue',
    reason,
    failure: counted,
  };
}

function countedFailure(
  host: RegisteredHost,
  { reason, blames, isDiskFull, ...context }: Omit<SlotFailure, 'slotId' | 'isInService'>,
): Step['failure'] {
  if (blames === 'nothing' && isDiskFull !== true) return undefined;
  const kind = blames === 'kernel' ? 'trial-failed' : 'slot-failed';
  const failure = blame(host, { kind, reason }, context);
  if (failure === undefined || isDiskFull !== true) return failure;
  // Two full disks block a version, so name it only if it was involved.
  return { ...failure, isLocal: true, version: blames === 'nothing' ? undefined : failure.version };
}

interface ForcedRelease extends EventContext {
  readonly reason: string;
  /** Whether the host's agent is connected. */
  readonly isAlive: boolean;
}

/** Releases the slot at an operator's request. */
export function releaseSlot(host: RegisteredHost, release: ForcedRelease): Step {
  const { at, reason, isAlive } = release;
  const failure = blame(host, { kind: 'released', isAlive }, release);
  const was = requireAnySlot(host);
  const phase = { kind: 'idle', since: at, lastFailure: failureOf(was) } as const;
  // The host may still be drained, and its agent may be disconnected: let the agent undrain the
  // host later.
  const isDrained = host.via === 'agent' || undefined;
  // End the canary period if this slot's update has been blamed. Otherwise, removing the host would
  // also blame the update that it was testing before.
  const canaryPeriod = failure !== undefined || isSlotBlamed(host) ? undefined : host.canaryPeriod;
  // Date a continuing outage from the failure, so that the two remain one incident.
  const since = (failureOf(was) ?? failure)?.at;
  const health =
    host.health.kind === 'unhealthy' && since !== undefined
      ? { ...host.health, since }
      : host.health;
  const idle = withSoakState(
    { ...host, phase, health, isDrained, canaryPeriod },
    { kind: 'unproven' },
  );
  return {
    host: idle,
    kind: 'released',
    reason,
    failure,
    releases: was.slot,
    endsManualReboot: true,
  };
}

/** Returns the next phase with the same slot and request. */
export function nextPhase(
  { slot, request, since }: SlotPhase,
  step: SlotStep,
  at = since,
): SlotPhase {
  return { ...step, since: at, slot, request };
}

function requireAnySlot({ id, phase }: RegisteredHost): SlotPhase {
  if (holdsSlot(phase)) return phase;
  throw new PolicyError(`${id} does not hold a slot: it is ${stateOf(phase)}`);
}

/** @param kinds by default all phases with a slot. */
export function requireSlot(
  host: RegisteredHost,
  slotId: string,
  kinds?: readonly Kind[],
): SlotPhase {
  const phase = requireAnySlot(host);
  if (phase.slot.id !== slotId) {
    throw new PolicyError(`${host.id} holds slot ${phase.slot.id}, not ${slotId}`);
  }
  if (kinds?.includes(phase.kind) === false) throw wrongPhase(host, kinds);
  return phase;
}

function wrongPhase({ id, phase }: RegisteredHost, kinds: readonly Kind[]): PolicyError {
  const states = new Set(kinds.map((kind) => stateOf({ kind })));
  return new PolicyError(`${id} is ${phase.kind}, not ${[...states].join(' or ')}`);
}
