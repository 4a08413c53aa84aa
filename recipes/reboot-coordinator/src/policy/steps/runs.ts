/**
 * The steps of `lockstep reboot run`. A run goes through the same phases as a reboot, except that a
 * local command takes the place of `rebooting`. A failed host runs it in the slot that it holds.
 */

import { blame, type EventContext } from '../blocks/blame.ts';
import { withClockResumed } from '../canary/healthy-time.ts';
import {
  holdsSlot,
  isRun,
  type RegisteredHost,
  type Request,
  requestOf,
  slotOf,
} from '../records/host-phases.ts';
import { policyDefaults } from '../records/policy-settings.ts';
import type { BackendReport, LastRun, RunRequest } from '../records/record-types.ts';
import { encodeRequest, runReasonPrefix, withoutRun } from '../records/stored-host.ts';
import { reportToStore } from './reboot-requests.ts';
import { nextPhase, requireApproval, requireSlot } from './slot-transitions.ts';
import type { Step } from './step.ts';

/** How far apart the runs of one deploy may arrive on their hosts. */
export const deploySpreadMs = 60_000;

/** Matches no agent's session, so the coordinator doesn't grant a slot for such a request. */
export const unconfirmedSession = '0';

export interface RunIdentity {
  readonly id: string;
  /** The program and who started it, for display only. */
  readonly label: string;
}

export interface SubmittedRun extends RunIdentity {
  /** When the run started waiting. */
  readonly since: number;
}

interface WantedRun extends SubmittedRun, Pick<RunRequest, 'hotfix' | 'session'> {
  readonly backends: BackendReport | undefined;
}

/**
 * Requests a slot for a run, setting aside any reboot request. Returns undefined if nothing
 * changes.
 */
export function requestRun(host: RegisteredHost, wanted: WantedRun): Step | undefined {
  if (holdsSlot(host.phase)) return undefined;
  const { id, label, hotfix, since, session } = wanted;
  const was = requestOf(host.phase)?.run?.id === id ? requestOf(host.phase) : undefined;
  const backends = reportToStore(was?.backends, wanted.backends);
  if (was?.run?.session === session && was.run.hotfix === hotfix && was.backends === backends)
    return undefined;
  const before = withoutRun(host.phase);
  const run: RunRequest = {
    id,
    session,
    hotfix,
    ...(before.kind === 'waiting' && {
      deferred: encodeRequest(before.request),
      waitingSince: before.since,
    }),
    ...(before.kind === 'failed' && { failure: before.failure }),
  };
  const reason = runReasonPrefix + label;
  const request: Request = {
    ...was,
    at: since,
    reason,
    origin: 'run',
    isAsking: true,
    backends,
    run,
  };
  return { host: { ...host, phase: { kind: 'waiting', since, request } } };
}

/**
 * Gives back a reboot's slot and queues a run in the same write, so that the reboot can't be
 * granted again first. This is not a failed attempt. The request has no session until the run is
 * admitted.
 */
export function yieldToRun(
  host: RegisteredHost,
  slotId: string,
  run: SubmittedRun,
  at: number,
): Step {
  const { slot, request } = requireSlot(host, slotId);
  const waiting = { ...host, phase: { kind: 'waiting', since: at, request } } as const;
  const queued = requestRun(waiting, { ...run, session: unconfirmedSession, backends: undefined });
  const reason = `${run.label} runs first`;
  return { host: waiting, ...queued, kind: 'given back', reason, releases: slot };
}

/** Withdraws a run that has not started to drain. */
export function withdrawRun(host: RegisteredHost): Step {
  const releases = slotOf(host.phase);
  const kind = releases && 'given back';
  const next = { ...host, phase: withoutRun(host.phase) };
  return { host: next, kind, reason: 'the run was canceled', releases };
}

/** Returns whether the host has failed in its slot, and has no reboot or installation ahead. */
export function canRunInOwnSlot({ phase }: RegisteredHost): boolean {
  return phase.kind === 'broken' || (phase.kind === 'overdue' && phase.step === 'verifying');
}

/** Clears a run to start its command. Must be written before the command starts. */
export function markRunning(
  host: RegisteredHost,
  slotId: string,
  { id, label, since }: SubmittedRun,
  at: number,
): Step {
  const was = canRunInOwnSlot(host)
    ? requireSlot(host, slotId)
    : nextPhase(requireApproval(host, slotId, at), { kind: 'draining', wait: undefined }, at);
  const phase = { ...was, slot: { ...was.slot, isRunning: true } };
  const lastRun = { id, slotId, ...earlierFailureOf(host, since) };
  return { host: { ...host, phase, lastRun }, kind: 'running', reason: runReasonPrefix + label };
}

/**
 * Keeps the host's last failure on record for its next run. If that run is the fix, runs that
 * arrived long before it belong to the failed deploy.
 */
function earlierFailureOf(
  host: RegisteredHost,
  since: number,
): Pick<LastRun, 'failedAt' | 'rejectsBefore'> {
  const { failedAt, rejectsBefore } = host.lastRun ?? {};
  if (failedAt === undefined || rejectsBefore === undefined || !hasFailedRun(host))
    return { failedAt, rejectsBefore };
  const fixBeganAt = Math.min(failedAt, since - deploySpreadMs);
  return { failedAt, rejectsBefore: Math.max(rejectsBefore, fixBeganAt) };
}

export function markExited(
  host: RegisteredHost,
  slotId: string,
  { error, exitedAt }: Pick<LastRun, 'error' | 'exitedAt'>,
  at: number,
): Step {
  const running = requireSlot(host, slotId);
  const was = { ...running, slot: { ...running.slot, isRunning: undefined } };
  const phase = canRunInOwnSlot(host) ? was : nextPhase(was, { kind: 'verifying' }, at);
  const exited = withRunResult(host, { exitedAt });
  const next = error === undefined ? exited : withRunFailure(exited, { error }, at);
  return { host: { ...next, phase }, kind: 'verifying', reason: error };
}

/**
 * Ends a run that was withdrawn or rejected after {@link markRunning}. The host is verified as
 * usual, and the run doesn't count as failed, but its history must not look like a deploy.
 */
export function markNotRun(host: RegisteredHost, slotId: string, at: number): Step {
  const reason = 'the command was not run';
  const was = requireSlot(host, slotId);
  // A failed host keeps the request for which it got its slot.
  const request = canRunInOwnSlot(host)
    ? was.request
    : { ...was.request, reason: `${was.request.reason}; ${reason}` };
  return {
    ...markExited({ ...host, phase: { ...was, request } }, slotId, { exitedAt: at }, at),
    reason,
  };
}

/** Returns whether a command has run in the host's current slot, and has yet to be verified. */
export function hasUnverifiedRun({ phase, lastRun }: RegisteredHost): boolean {
  return holdsSlot(phase) && lastRun?.slotId === phase.slot.id && lastRun.isHealthy === undefined;
}

export function hasFailedRun({ lastRun }: RegisteredHost): boolean {
  return lastRun?.error !== undefined || lastRun?.isHealthy === false;
}

function withRunFailure(
  host: RegisteredHost,
  result: Pick<LastRun, 'error' | 'isHealthy'>,
  at: number,
): RegisteredHost {
  return withRunResult(host, { ...result, failedAt: at, rejectsBefore: host.lastRun?.exitedAt });
}

export function withRunResult(
  host: RegisteredHost,
  result: Omit<LastRun, 'id' | 'slotId'>,
): RegisteredHost {
  const { lastRun } = host;
  return lastRun && hasUnverifiedRun(host) ? { ...host, lastRun: { ...lastRun, ...result } } : host;
}

/** The host keeps its slot. If it had already failed a reboot, that failure stays on record. */
export function markRunFailed(
  host: RegisteredHost,
  slotId: string,
  why: string,
  context: EventContext,
): Step {
  const { at } = context;
  const was = requireSlot(host, slotId);
  const reason = `it is unhealthy after a run: ${why}`;
  const phase = isRun(was) ? nextPhase(was, { kind: 'broken', failure: { at, reason } }, at) : was;
  const next = withRunFailure(host, { isHealthy: false }, at);
  const failure = blame(
    host,
    {
      kind: 'unhealthy',
      reason: `it failed during its canary period, and a run did not help: ${why}`,
    },
    context,
  );
  const canaryPeriod = failure === undefined ? host.canaryPeriod : undefined;
  return { host: { ...next, phase, canaryPeriod }, kind: 'failed', reason, failure };
}

/**
 * Ends a run whose checks were cut short by a newer one. Its caller and the rest of its deploy see a
 * failure, but the service may only be slow to start, so no update is blamed. Nobody is alerted
 * either, until one run after another has kept the host down for all of `verifyWithinMs`.
 */
export function markRunSuperseded(
  host: RegisteredHost,
  slotId: string,
  why: string,
  { at, verifyWithinMs }: { readonly at: number; readonly verifyWithinMs: number },
): Step {
  const reason = `a newer run took over before its checks passed: ${why}`;
  const next = withRunFailure(host, { isHealthy: false }, at);
  // A host that has failed a reboot keeps that failure on record.
  if (!isRun(host.phase)) return { host: next, kind: 'verifying', reason };
  const was = requireSlot(host, slotId);
  const hasFailed = was.kind === 'broken' && was.failure.isSuperseded !== true;
  const isSuperseded = (!hasFailed && at - was.since < verifyWithinMs) || undefined;
  // The phase keeps its start time, which is when the first of these runs exited.
  const phase = nextPhase(was, { kind: 'broken', failure: { at, reason, isSuperseded } });
  const kind = hasFailed || isSuperseded ? 'verifying' : 'failed';
  return { host: { ...next, phase }, kind, reason };
}

/** Opens the slot of a host that isn't back in service to the run that is waiting for it. */
export function markSuperseded(
  host: RegisteredHost,
  slotId: string,
  reason: string,
  at: number,
): Step {
  const failure = { at, reason, isSuperseded: true };
  const phase = nextPhase(requireSlot(host, slotId), { kind: 'broken', failure }, at);
  return { host: { ...host, phase }, kind: 'verifying', reason };
}

/**
 * Returns whether a host counts as failed only because a newer run has taken over, and that run has
 * no result yet.
 */
export function isBeingTakenOver(host: RegisteredHost, now: number): boolean {
  const { phase } = host;
  if (phase.kind !== 'broken' || phase.failure.isSuperseded !== true) return false;
  // The run may be canceled before it starts, or hang.
  const limitMs = hasUnverifiedRun(host) ? policyDefaults.overdueAfterMs : deploySpreadMs;
  return now < phase.failure.at + limitMs;
}

/** Releases the slot of a run whose host is back in service. */
export function markRunDone(host: RegisteredHost, slotId: string, at: number): Step {
  const was = requireSlot(host, slotId);
  const before = withoutRun(was);
  // After a reboot inside the command, the next poll finds out whether another one is needed.
  const isKept = before.kind !== 'idle' && host.bootId === was.slot.bootId;
  const phase = isKept ? before : ({ kind: 'done', since: at, lastFailure: undefined } as const);
  const error = host.lastRun?.slotId === slotId ? host.lastRun.error : undefined;
  const reason = error === undefined ? was.request.reason : `${was.request.reason}; ${error}`;
  // The failure also concerns the runs that have arrived since the command exited.
  const lastRun =
    error === undefined ? host.lastRun : host.lastRun && { ...host.lastRun, failedAt: at };
  return {
    host: { ...withClockResumed(host, at), phase, lastRun },
    kind: 'done',
    reason,
    releases: was.slot,
  };
}
