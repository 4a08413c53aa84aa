/** The rules about a single host. Each function is a row of the table in `rules.ts`. */

import { failuresText, newerVersionHint, retryRemedy } from '../blocks/failure-text.ts';
import { displayTimeZone, localTimeText } from '../calendar/format-time.ts';
import { removalTimeOf } from '../fleet/departed-hosts.ts';
import {
  availabilityOf,
  type FleetHost,
  isConnected,
  isQuarantined,
  isUnproven,
  nameOf,
  notBeforeOf,
} from '../fleet/fleet-host.ts';
import type { FleetState } from '../fleet/fleet-state.ts';
import { hostWord, quarantineTexts } from '../fleet/host-text.ts';
import { blockedPackagesOf, isOnlyForNewKernel } from '../records/blocks-and-halts.ts';
import { requestOf } from '../records/host-phases.ts';
import { packagesText } from '../records/package-lists.ts';
import { type GroupPolicy, policyDefaults } from '../records/policy-settings.ts';
import { quoteVersion } from '../records/record-types.ts';
import { obstacleOf } from '../steps/patch-issues.ts';
import type { HostContext, HostOnlyContext } from './rule-context.ts';
import { lastingReason, pausedReason, type WaitReason, withRemedy } from './wait-reason.ts';

function timeZoneOf({ fleet, group }: HostOnlyContext): string {
  return displayTimeZone([group.policy ?? {}, fleet.policy]);
}

export function paused(context: HostOnlyContext): WaitReason | undefined {
  const { paused: pause, record } = context.host;
  return (
    pause && pausedReason('the host', pause, `--host ${hostWord(record)}`, timeZoneOf(context))
  );
}

export function quarantined({ host: { record }, group }: HostOnlyContext): WaitReason | undefined {
  if (!isQuarantined(record, group.policy?.bootsMax)) return undefined;
  const { why, remedy } = quarantineTexts(record);
  return withRemedy(lastingReason('quarantined', `it is quarantined: ${why}`), remedy);
}

export function blockedTarget(context: HostOnlyContext): WaitReason[] | undefined {
  const { fleet, host } = context;
  const target = requestOf(host.phase)?.target;
  if (target === undefined) return undefined;
  const isExempt =
    target === host.record.version &&
    !fleet.pausedVersions.has(target) &&
    isOnlyForNewKernel(fleet.versions.blockOf(target, 0));
  return isExempt ? undefined : versionWaitReasons(fleet, target, timeZoneOf(context));
}

/** Holds back a host that would install a blocked package. */
export function blockedPackages({ fleet, host }: HostOnlyContext): WaitReason | undefined {
  const { packages } = requestOf(host.phase) ?? {};
  if (packages === undefined) return undefined;
  for (const version of fleet.blockedVersions) {
    const block = fleet.versions.blockOf(version, 0);
    const blockedSet = new Set(blockedPackagesOf(block));
    const held = packages.filter((one) => blockedSet.has(one));
    if (held.length === 0) continue;
    return blockedReason(fleet, version, `the update to ${packagesText(held)}`);
  }
  return undefined;
}

/** Returns why no host may reboot into a version. */
export function versionWaitReasons(
  fleet: FleetState,
  version: string,
  timeZone: string,
): WaitReason[] {
  const reasons: WaitReason[] = [];
  const scope = `--os-version ${quoteVersion(version)}`;
  const paused = fleet.pausedVersions.get(version);
  if (paused !== undefined) {
    const { message } = pausedReason(`version ${version}`, paused, scope, timeZone);
    reasons.push({ kind: 'version_blocked', message });
  }
  if (fleet.blockedVersions.has(version))
    reasons.push(blockedReason(fleet, version, `version ${version}`));
  return reasons;
}

function blockedReason(fleet: FleetState, version: string, what: string): WaitReason {
  const block = fleet.versions.blockOf(version, 0);
  const reason = failuresText(fleet, block, version);
  const waitReason = lastingReason(
    'version_blocked',
    `${what} is blocked: ${reason}; ${newerVersionHint}`,
  );
  return withRemedy({ ...waitReason, version }, retryRemedy(fleet, block, version));
}

/** Holds back a host that might reboot into a paused or blocked version. */
export function unknownTarget({ fleet, host }: HostOnlyContext): WaitReason | undefined {
  const fault = requestOf(host.phase)?.targetFault;
  if (fault === undefined) return undefined;
  const [version] = [...fleet.pausedVersions.keys(), ...fleet.blockedVersions];
  if (version === undefined) return undefined;
  const message = `its next version could be ${version}, which is paused or blocked, and it cannot determine that version: ${fault}`;
  // Avoid the kind `version_blocked`, which wouldn't raise an alert of its own.
  return lastingReason('condition', message);
}

export function disconnected({ host, group }: HostOnlyContext): WaitReason | undefined {
  const { via } = host.record;
  if (isConnected(host)) return undefined;
  if (via !== 'agent')
    return { kind: 'absent', message: 'its FleetLock client is not currently requesting a slot' };
  const removalAt = removalTimeOf(host, group.policy);
  if (removalAt !== undefined) {
    // Put the removal time only in the message. With `until` set, the host would be queued at that
    // time.
    const time = localTimeText(removalAt, 'UTC');
    return {
      kind: 'absent',
      message: `its agent has stopped; the host will be removed at ${time}`,
    };
  }
  const remedy = `start the agent, or if the host is gone, run: lockstep reboot decommission ${hostWord(host.record)}`;
  return withRemedy(lastingReason('absent', 'its agent is not connected'), remedy);
}

export function soaking({ host, group }: HostOnlyContext): WaitReason | undefined {
  return isUnproven(host) ? { kind: 'later', message: soakingText(group.policy) } : undefined;
}

export function soakingText(policy: GroupPolicy | undefined): string {
  const seconds = (policy?.soakMs ?? policyDefaults.soakMs) / 1000;
  return `its agent has just started, and its checks must first pass for ${seconds} s`;
}

/**
 * Holds back an unhealthy host unless an operator has requested its reboot, because someone may be
 * working on it.
 */
export function unhealthy({
  host: { health, manualReboot, record },
}: HostOnlyContext): WaitReason | undefined {
  if (health.kind !== 'unhealthy' || manualReboot !== undefined) return undefined;
  if (health.cause === 'returning') return { kind: 'later', message: health.why };
  if (health.cause === 'balancer') return lastingReason('unhealthy', health.why);
  const remedy = `fix the host, or if a reboot would fix it, run: lockstep reboot now ${hostWord(record)}`;
  return withRemedy(lastingReason('unhealthy', `a check is failing (${health.why})`), remedy);
}

/**
 * Ignores the detail after the colon, since two attempts to read a stats page may fail differently.
 */
function repeatsHealth(text: string, context: HostOnlyContext): boolean {
  const subject = unhealthy(context)?.message.split(': ')[0];
  return subject !== undefined && text.split(': ').includes(subject);
}

export function obstacle(context: HostOnlyContext): WaitReason | undefined {
  const { why } = obstacleOf(context.host.record) ?? {};
  // An unreachable stats page also makes the host count as down.
  if (why === undefined || repeatsHealth(why, context)) return undefined;
  return { kind: 'later', message: why };
}

export function retryPause(context: HostOnlyContext): WaitReason | undefined {
  const { host, now } = context;
  const until = notBeforeOf(host);
  if (until === undefined || until <= now) return undefined;
  const { gaveBack } = requestOf(host.phase) ?? {};
  const why = gaveBack && !repeatsHealth(gaveBack, context) ? gaveBack : 'it returned its slot';
  return { kind: 'later', message: `on the last attempt, ${why}`, until };
}

/**
 * Holds back a host that runs a store member unless all members are healthy and no other such host
 * is down, because a three-member cluster loses quorum without two of them.
 */
export function storeMember({
  fleet,
  host,
  memberFault,
  ignored,
}: HostContext): WaitReason | undefined {
  const { id, member } = host.record;
  if (member === undefined) return undefined;
  const others = [...fleet.members.values()].filter(
    ({ record }) => record.id !== id && ignored?.ids?.includes(record.id) !== true,
  );
  const isRebooting = others.some((other) => availabilityOf(other) === 'busy');
  const waitReason = (why: string): WaitReason => {
    const message = `it runs cluster member ${member}, and ${why}`;
    return isRebooting ? { kind: 'members', message } : lastingReason('members', message);
  };
  if (memberFault !== undefined) return waitReason(memberFault);
  // The members are healthy, and the application may be down on all of their hosts.
  const isHotfix = requestOf(host.phase)?.run?.hotfix !== undefined;
  const down = others.find(
    (other) => availabilityOf(other) === 'busy' || (availabilityOf(other) === 'lost' && !isHotfix),
  );
  return (
    down &&
    waitReason(
      `${nameOf(down)}, which runs member ${down.record.member}, is down or about to reboot`,
    )
  );
}

/**
 * Returns why no voter may go down if the cluster has only one or two, because it would lose
 * quorum.
 */
export function voterFault(voters: number): string | undefined {
  if (voters >= 3) return undefined;
  return `the cluster has only ${voters} ${voters === 1 ? 'voter' : 'voters'}, so it would lose quorum without this one`;
}

/**
 * Holds back a host that must reboot last while another host in its group holds or is waiting for a
 * slot.
 */
export function lastOfGroup({ group, host, now }: HostContext): WaitReason | undefined {
  const request = requestOf(host.phase);
  if (request?.isLast !== true || host.manualReboot !== undefined) return undefined;
  const behind = (other: FleetHost, does: string): WaitReason => ({
    kind: 'behind',
    message: `it must reboot last, and ${nameOf(other)} ${does}`,
  });
  // The holders include the hosts that `decide` has just chosen.
  for (const other of group.holders.values()) {
    if (other.record.id !== host.record.id) return behind(other, 'holds a slot');
  }
  for (const other of group.hosts.values()) {
    const { phase } = other;
    if (phase.kind !== 'waiting' || phase.request.isLast === true || !isConnected(other)) continue;
    const needsOperator = other.paused !== undefined || other.health.kind === 'unhealthy';
    if (needsOperator || isQuarantined(other.record, group.policy?.bootsMax)) continue;
    return behind(other, 'is still waiting');
  }
  // An update often reaches all hosts at the same time, but each agent looks for it only once a
  // minute.
  const until = request.at + policyDefaults.lastAfterMs;
  if (now >= until || group.hosts.size === 1) return undefined;
  return {
    kind: 'behind',
    message: 'it must reboot last, and other hosts may still request a reboot',
    until,
  };
}
