/**
 * The rules that only concern `lockstep reboot run`. They stop a bad deploy at its first host, and
 * let one more deploy to all hosts fix it:
 *
 * 1. A failed run rejects the runs that were already waiting when its command exited.
 * 2. A later run may be the fix. It starts on the failed host, and the healthy hosts wait for the
 *    result. If no run arrives on the failed host, theirs are rejected.
 */
import { nameOf } from '../fleet/fleet-host.ts';
import { isRun, type RegisteredHost, requestOf, slotOf } from '../records/host-phases.ts';
import { deploySpreadMs, hasFailedRun, hasUnverifiedRun } from '../steps/runs.ts';
import { pausedFleet } from './group-rules.ts';
import type { FleetContext, HostContext } from './rule-context.ts';
import type { WaitReason } from './wait-reason.ts';

export interface WaitingRun {
  /** The ID of its host. */
  readonly host: string;
  readonly since: number;
  readonly isHotfix: boolean;
}

export interface RunObjection {
  /** After `rejected`, the run exits without starting its command. */
  readonly kind: 'waiting' | 'rejected';
  readonly why: string;
}

/**
 * Returns why a run must not start because of the other runs in its group. Agents also apply this
 * rule themselves.
 * @param hosts all hosts in the run's group.
 */
export function runObjection(
  { host: own, since, isHotfix }: WaitingRun,
  hosts: readonly RegisteredHost[],
  now: number,
): RunObjection | undefined {
  const awaited = hosts.find(
    ({ lastRun }) => since < (lastRun?.rejectsBefore ?? lastRun?.failedAt ?? -Infinity),
  );
  if (awaited !== undefined)
    return rejected(`a run failed on ${nameIn(awaited)} while this one was waiting`);
  const failed = hosts.filter((host) => needsFix(host, since));
  if (isHotfix || failed.some(({ id }) => id === own)) return undefined;
  const unfixed = failed.find((host) => !hasRun(host));
  if (unfixed === undefined) {
    const first = failed[0] ?? hosts.find((host) => host.id !== own && hasExited(host, since));
    return first && { kind: 'waiting', why: `the run on ${nameIn(first)} has to succeed first` };
  }
  const { error, failedAt = since } = unfixed.lastRun ?? {};
  const name = nameIn(unfixed);
  if (now < Math.max(since, failedAt) + deploySpreadMs)
    return { kind: 'waiting', why: `a run has failed on ${name}, which must get the fix first` };
  return rejected(
    unfixed.phase.kind === 'broken'
      ? `${name} is unhealthy after a run; include that host in the deploy, or fix it first`
      : `a run has just failed on ${name}: ${error ?? 'its checks were failing'}`,
  );
}

/** Returns whether the host was in a failed run's slot at any time after `since`. */
function needsFix(host: RegisteredHost, since: number): boolean {
  const { phase, lastRun } = host;
  if (lastRun?.failedAt === undefined) return false;
  const holdsSlot = isRun(phase) && slotOf(phase)?.id === lastRun.slotId;
  if (holdsSlot && phase.kind === 'broken') return true;
  return hasFailedRun(host) && (holdsSlot || since <= lastRun.failedAt);
}

function hasRun(host: RegisteredHost): boolean {
  const { phase, lastRun } = host;
  return hasUnverifiedRun(host) || (isRun(phase) && slotOf(phase)?.id !== lastRun?.slotId);
}

/**
 * Returns whether a command had exited by `since`, but may still turn out to have broken its host.
 */
function hasExited(host: RegisteredHost, since: number): boolean {
  return hasUnverifiedRun(host) && (host.lastRun?.exitedAt ?? Infinity) <= since;
}

function rejected(why: string): RunObjection {
  return { kind: 'rejected', why };
}

function nameIn({ id, name = id }: RegisteredHost): string {
  return name;
}

/** Shows the part of {@link runObjection} that depends only on slots as a wait reason. */
export function earlierRun({ group, host, now }: HostContext): WaitReason | undefined {
  const request = requestOf(host.phase);
  const run = { host: host.record.id, since: request?.at ?? now, isHotfix: !!request?.run?.hotfix };
  const hosts = [host, ...group.holders.values()].map(({ decoded }) => decoded);
  const objection = runObjection(run, hosts, now);
  return objection?.kind === 'waiting' ? { kind: 'behind', message: objection.why } : undefined;
}

export function unconfirmed({ host: { phase, alive } }: HostContext): WaitReason | undefined {
  if (alive === undefined || requestOf(phase)?.run?.session === alive.session) return undefined;
  return { kind: 'later', message: 'its agent has yet to confirm the run' };
}

/** After a restore, the records may lack the slot of a host that is down. */
export function pausedAfterRestore(context: FleetContext): WaitReason | undefined {
  return context.fleet.paused?.by === 'coordinator' ? pausedFleet(context) : undefined;
}

/** Hotfixes may exceed the limit, so hosts that may still be serving go one at a time. */
export function otherHotfix({ group, host }: HostContext): WaitReason | undefined {
  if (requestOf(host.phase)?.run?.hotfix === undefined) return undefined;
  for (const other of group.holders.values()) {
    if (requestOf(other.phase)?.run?.hotfix === undefined || 'failure' in other.phase) continue;
    return {
      kind: 'behind',
      message: `${nameOf(other)} is also down, and is running its command first`,
    };
  }
  return undefined;
}
