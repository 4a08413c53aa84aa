import {
  firstOf,
  type HostProblem,
  hostProblems,
  problemText,
} from '../policy/diagnosis/host-problems.ts';
import { decodeView } from '../policy/diagnosis/host-view.ts';
import { doubtKinds } from '../policy/diagnosis/problem-kinds.ts';
import type { FleetStatus, HostStatus } from '../policy/diagnosis/status.ts';
import { holdsSlot, isRun, requestOf } from '../policy/records/host-phases.ts';
import { runReasonPrefix } from '../policy/records/stored-host.ts';
import { type WaitReason, waitSentence } from '../policy/rules/wait-reason.ts';
import { obstacleOf } from '../policy/steps/patch-issues.ts';
import { roundedDuration } from './format-time.ts';

/** Returns the first problem of these kinds. Its wording doesn't depend on the current time. */
function problemOf(
  host: HostStatus,
  ...kinds: readonly HostProblem['kind'][]
): HostProblem | undefined {
  return firstOf(hostProblems(decodeView(host), host.since), ...kinds);
}

export function hostName({ name, id }: Pick<HostStatus, 'name' | 'id'>): string {
  return name ?? id;
}

/** Formats a host's state, such as `rebooting` or `overdue (rebooting)`. */
export function stateText({ state, overdueIn, slot }: HostStatus): string {
  if (slot?.isRunning === true) return `${state} (running a command)`;
  if (slot?.isInstalling === true) return `${state} (installing)`;
  if (slot?.isFallingBack === true) return `${state} (falling back)`;
  return overdueIn === undefined ? state : `${state} (${overdueIn})`;
}

/**
 * Formats a host's version as `6.1.0-17 -> 6.1.0-18`, or only the running one if no other is
 * pending.
 */
export function versionText({ version, request }: HostStatus): string {
  const target = request?.target;
  if (target === undefined || target === version) return version ?? '';
  return `${version ?? '?'} -> ${target}`;
}

/** Returns true if a host runs a version that was blocked because hosts failed on it. */
export function runsBlockedVersion(
  host: HostStatus,
  { blockedVersions = [] }: FleetStatus,
): boolean {
  return blockedVersions.some(({ version }) => version === host.version);
}

/** Returns the blocked version that keeps a waiting host from getting a slot, if any. */
export function awaitedBlockedVersion({ whyNot }: HostStatus): string | undefined {
  return whyNot?.find(({ version }) => version !== undefined)?.version;
}

/** Returns what a waiting host still waits for; empty if it is next. */
export function remainingWaits({ whyNot = [] }: HostStatus): WaitReason[] {
  return whyNot.filter(({ kind }) => kind !== 'next');
}

export function causeText(host: HostStatus): string {
  const { phase, refusedAt } = decodeView(host);
  const { failure, request: stored } = host;
  const request = requestOf(phase) ?? stored;
  const refusal =
    refusedAt === undefined ? undefined : 'another agent with the same ID was rejected';
  const troubles = [refusal, failure?.reason].filter((text) => text !== undefined);
  if (request === undefined) return troubles.join('; ');
  return troubles.length === 0
    ? request.reason
    : `${troubles.join('; ')}; ${isRun(phase) ? '' : 'reboot reason: '}${request.reason}`;
}

/**
 * Returns what is holding up a host with a slot, if anything.
 * @param now if given, the text includes the maximum remaining wait.
 */
export function delayText(host: HostStatus, now?: number): string | undefined {
  const { phase } = decodeView(host);
  if (!holdsSlot(phase) || phase.kind === 'rebooting') return undefined;
  const unhealthy = problemOf(host, 'unhealthy')?.why;
  // Omit a failing check that only repeats the recorded failure, which is shown separately.
  if ('failure' in phase) return phase.failure.reason === host.whyUnhealthy ? undefined : unhealthy;
  const absence = problemOf(host, 'absent');
  if (absence !== undefined) return `${absence.why}; start the agent`;
  if (phase.kind === 'drained')
    return "it is drained and waiting for the coordinator's final approval";
  if (phase.kind === 'canceled') return `its reboot was canceled: ${phase.recheck.whyNot}`;
  if (phase.kind === 'granted') return obstacleOf(host)?.why ?? unhealthy;
  if (!('wait' in phase) || phase.wait === undefined) return unhealthy;
  const { what, until } = phase.wait;
  const left =
    now === undefined ? '' : ` (up to ${roundedDuration(Math.max(0, until - now))} more)`;
  return `it is waiting for ${what}${left}`;
}

/** Returns why the host may be unpatched, apart from a pending reboot request. */
export function patchIssueText(host: HostStatus): string | undefined {
  const { kind, why } = problemOf(host, ...doubtKinds) ?? {};
  if (kind === undefined) return undefined;
  if (kind === 'no-balancer') return `cannot be drained: ${why}`;
  return kind === 'outdated'
    ? `not patched: ${why}`
    : `cannot tell whether it needs a reboot: ${why}`;
}

/**
 * Returns why the host's checks are failing. A manual reboot of such a host proceeds even while
 * others are down.
 */
export function failingCheckOf({ whyUnhealthy, unhealthyCause }: HostStatus): string | undefined {
  return unhealthyCause === undefined ? whyUnhealthy : undefined;
}

export function noChecksText(host: HostStatus): string | undefined {
  const problem = problemOf(host, 'no-checks');
  return problem && `no checks: ${problemText(problem)}`;
}

/**
 * Describes each machine that was rejected for using this host's ID, with the commands that resolve
 * the conflict.
 */
export function refusalTexts(host: HostStatus, now: number): string[] {
  return hostProblems(decodeView(host), now)
    .filter(({ kind }) => kind === 'refused' || kind === 'clone')
    .map((problem) => {
      const { kind, since = now, why } = problem;
      const age = kind === 'clone' ? '' : ` (first seen ${roundedDuration(now - since)} ago)`;
      return problemText({ ...problem, why: why + age });
    });
}

/** Returns the problem that makes a host count as down. */
export function downProblemOf(host: HostStatus): HostProblem | undefined {
  return host.slot === undefined
    ? problemOf(host, 'left', 'absent', 'unhealthy', 'starting')
    : problemOf(host, 'failed', 'overdue');
}

/** Returns the remedy for a host that is down and doesn't recover automatically. */
export function remedyText(host: HostStatus): string {
  return downProblemOf(host)?.remedy ?? '';
}

export function downText(host: HostStatus, now: number): string {
  const why = downProblemOf(host)?.why;
  if (host.slot === undefined) return why ?? '';
  const state = `${stateText(host)} for ${roundedDuration(now - host.since)}`;
  return why === undefined ? state : `${state}: ${why}`;
}

/** Appends the remaining time if the wait reason expires automatically. */
export function reasonText({ kind, message, until }: WaitReason, now: number): string {
  if (until === undefined || until <= now) return message;
  const time = roundedDuration(until - now);
  switch (kind) {
    case 'condition':
      return `${message}; rechecking in ${time}`;
    case 'later':
      return `${message}; retrying in ${time}`;
    // The message ends with the time at which the window opens.
    case 'window_closed':
      return `${message}, in ${time}`;
    // The message ends with the command that skips the delay after a limit increase.
    case 'full':
      return `${message}, or wait ${time}`;
    default:
      return `${message}; ${time} remaining`;
  }
}

/**
 * Returns when a wait ends, as words to follow its message; undefined if that is unknown, or if the
 * message already says it.
 */
export function waitEndText(
  { kind, until }: WaitReason,
  formatTime: (at: number) => string,
): string | undefined {
  if (until === undefined || kind === 'window_closed') return undefined;
  if (kind === 'later') return `retrying at ${formatTime(until)}`;
  return `${kind === 'condition' ? 'rechecking at' : 'until'} ${formatTime(until)}`;
}

/** Returns the wait of a host that will retry after a failed attempt, unless another comes first. */
export function retryWaitOf({ whyNot: [first] = [] }: HostStatus): WaitReason | undefined {
  return first?.kind === 'later' && first.until !== undefined ? first : undefined;
}

/** Describes which of these hosts are waiting for a group-wide or fleet-wide reason. */
export function blockText(reason: WaitReason, hosts: readonly HostStatus[], now: number): string {
  const names = hosts
    .filter(({ whyNot }) => whyNot?.some(({ kind }) => kind === reason.kind))
    .map(hostName);
  return waitSentence(names, { ...reason, message: reasonText(reason, now) });
}

/** Returns the wait reasons specific to this host, as opposed to its whole group or fleet. */
export function ownReasons(status: FleetStatus, host: HostStatus): readonly WaitReason[] {
  const group = status.groups.find(({ name }) => name === host.group);
  const shared = new Set(
    [...status.waitReasons, ...(group?.waitReasons ?? [])].map(({ message }) => message),
  );
  return (host.whyNot ?? []).filter(({ message }) => !shared.has(message));
}

/** Returns the program and user of the run for which the host is waiting or holds its slot. */
export function runText(host: HostStatus): string | undefined {
  const request = host.request?.run && requestOf(decodeView(host).phase);
  return request?.origin === 'run' ? request.reason.slice(runReasonPrefix.length) : undefined;
}
