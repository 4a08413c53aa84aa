import { isHolding } from '../policy/records/phases.ts';
import { decodePhase } from '../policy/records/stored-host.ts';
import type { Block } from '../policy/rules/block.ts';
import type { FleetStatus, HostStatus } from '../policy/status.ts';
import { refusedMachines, replacementHint } from '../policy/steps/refusals.ts';
import { cloneAdvice, isLivingClone } from '../policy/steps/registration.ts';
import { obstacleOf } from '../policy/steps/unknown-need.ts';
import { roundedDuration } from './time.ts';

export function hostName({ name, id }: Pick<HostStatus, 'name' | 'id'>): string {
  return name ?? id;
}

/** `rebooting`, or `overdue (rebooting)` for an overdue host. */
export function stateText({ state, overdueIn, grant }: HostStatus): string {
  if (grant?.isInstalling === true) return `${state} (installing)`;
  if (grant?.isFallingBack === true) return `${state} (falling back)`;
  return overdueIn === undefined ? state : `${state} (${overdueIn})`;
}

/** `6.1.0-17 -> 6.1.0-18`, or only the running version if no other is pending. */
export function versionText({ version, request }: HostStatus): string {
  const target = request?.target;
  if (target === undefined || target === version) return version ?? '';
  return `${version ?? '?'} -> ${target}`;
}

export function causeText({ request, failure, refusedAt }: HostStatus): string {
  const refusal = refusedAt === undefined ? undefined : 'another agent with its id was refused';
  return [refusal, failure?.reason, request?.reason]
    .filter((text) => text !== undefined)
    .join('; for ');
}

/**
 * Returns why a host with a slot may not go on by itself; undefined if it does.
 * @param now lets the text say how long a wait lasts at most.
 */
export function delayText(host: HostStatus, now?: number): string | undefined {
  const { via, isAlive, unfit } = host;
  const phase = decodePhase(host);
  if (!isHolding(phase) || phase.kind === 'rebooting') return undefined;
  const red = unfit === undefined ? undefined : `a check is red: ${unfit}`;
  // The failure is shown already.
  if ('failure' in phase) return phase.failure.reason === unfit ? undefined : red;
  if (via === 'agent' && !isAlive) return 'its agent gives no sign of life: start it';
  if (phase.kind === 'drained') return 'it has drained, and waits for the second decision';
  if (phase.kind === 'granted') return obstacleOf(host)?.why ?? red;
  if (phase.kind !== 'draining' || phase.wait === undefined) return red;
  const { what, until } = phase.wait;
  const left =
    now === undefined ? '' : `, for at most ${roundedDuration(Math.max(0, until - now))} more`;
  return `it waits for ${what}${left}`;
}

/** Returns why the host is not known to be patched, besides a request for a reboot. */
export function unknownNeedText({ unknownNeed }: HostStatus): string | undefined {
  if (unknownNeed === undefined) return undefined;
  const { cause, why } = unknownNeed;
  if (cause === 'no-balancer') return `cannot be drained: ${why}`;
  return cause === 'outdated'
    ? `not patched: ${why}`
    : `cannot tell whether it needs a reboot: ${why}`;
}

export function noChecksText({ hasNoChecks }: HostStatus): string | undefined {
  return hasNoChecks && 'no checks: it counts as up while its agent runs';
}

/** Describes each machine that runs beside this host with the same id. */
export function cloneTexts(host: HostStatus, now: number): string[] {
  return refusedMachines(host)
    .filter((machine) => isLivingClone(machine, now))
    .map(({ clone, bootId }) => {
      const fact = `the machine ${clone?.name} (boot ${bootId}) has the same id, so nothing reboots or counts it`;
      return `${fact}; on that machine, ${cloneAdvice}`;
    });
}

/** Describes each machine that was refused for this host, and names the commands that end this. */
export function refusalTexts(host: HostStatus, now: number): string[] {
  const { id, refusedAt } = host;
  if (refusedAt === undefined) return [];
  const machines = refusedMachines(host);
  if (machines.length === 0) {
    const ago = roundedDuration(now - refusedAt);
    return [`another machine was refused ${ago} ago: ${replacementHint(id)}`];
  }
  // When the host is gone, its clone may be the replacement.
  const others = machines.filter(({ clone }) => clone === undefined || !host.isAlive);
  const texts = others.map(({ at, why, bootId }) => {
    const option = machines.length === 1 ? '' : ` --boot-id ${bootId}`;
    const who = `another machine (boot ${bootId}) asks to be this host for ${roundedDuration(now - at)}`;
    return `${who}: ${why}; ${replacementHint(id, option)}`;
  });
  return host.isAlive ? [...cloneTexts(host, now), ...texts] : texts;
}

/** Returns the command that helps a host that is down, if it does not come back by itself. */
export function cureText(host: HostStatus): string {
  const { grant, id, via, isAlive, isUnproven, overdueIn, unfit } = host;
  if (isUnproven === true) return 'it counts as up when its checks have stayed green';
  if (via === 'agent' && isAlive) {
    const isBack = overdueIn === 'verifying' && unfit === undefined;
    return isBack ? 'it is back, and its checks must stay green' : 'correct the host or the check';
  }
  if (grant === undefined) return `if it is gone: lockstep reboot decommission ${id}`;
  return via === 'agent'
    ? // A released slot would be used up by the same host again, as long as it is down.
      `if it cannot come back: lockstep reboot decommission ${id}`
    : `if it cannot come back: lockstep reboot release ${id} --reason WHY`;
}

/** Returns whether the host is failed, overdue, or has no slot and is disconnected or has red checks. */
export function isDown({ isAlive, state, grant, unfit, isUnproven }: HostStatus): boolean {
  if (grant !== undefined) return state === 'overdue' || state === 'failed';
  return !isAlive || unfit !== undefined || isUnproven === true;
}

export function downText(host: HostStatus, now: number): string {
  if (host.grant === undefined) {
    const { isAlive, unfit } = host;
    if (!isAlive) return 'its agent gives no sign of life';
    return unfit === undefined ? 'its agent has just connected' : `a check is red: ${unfit}`;
  }
  const why = host.failure === undefined ? '' : `: ${host.failure.reason}`;
  return `${stateText(host)} for ${roundedDuration(now - host.since)}${why}`;
}

/** Appends the remaining time of a reason that expires by itself. */
export function reasonText({ kind, message, until }: Block, now: number): string {
  if (until === undefined || until <= now) return message;
  const time = roundedDuration(until - now);
  switch (kind) {
    case 'condition':
      return `${message}; checked again in ${time}`;
    case 'later':
      return `${message}; next try in ${time}`;
    // The message ends with the time at which the window opens.
    case 'window_closed':
      return `${message}, in ${time}`;
    // The message ends with the command that lets the others go after an order that raised a limit.
    case 'full':
      return `${message}, otherwise they may go in ${time}`;
    default:
      return `${message}; this ends in ${time}`;
  }
}

/** Returns the blocks that apply only to this host, not to its whole group or fleet. */
export function ownReasons(status: FleetStatus, host: HostStatus): readonly Block[] {
  const group = status.groups.find(({ name }) => name === host.group);
  const shared = new Set(
    [...status.blocks, ...(group?.blocks ?? [])].map(({ message }) => message),
  );
  return (host.whyNot ?? []).filter(({ message }) => !shared.has(message));
}
