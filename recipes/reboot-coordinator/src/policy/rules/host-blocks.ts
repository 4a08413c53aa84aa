/** The rules about a single host. Each function is a row of the table in `rules.ts`. */

import { localTimeText, shownTimeZone } from '../calendar/shown-time.ts';
import { removalTimeOf } from '../departure.ts';
import {
  type FleetHost,
  isConnected,
  isQuarantined,
  isUnproven,
  nameOf,
  notBeforeOf,
  useOf,
} from '../fleet-host.ts';
import type { FleetState } from '../fleet-state.ts';
import { packagesText } from '../records/packages.ts';
import { requestOf } from '../records/phases.ts';
import { versionWord } from '../records/records.ts';
import { type GroupPolicy, policyDefaults } from '../records/settings.ts';
import { isOnlyForNewKernel, packagesOf } from '../records/stops.ts';
import { hostWord, loopTexts } from '../sentences.ts';
import { obstacleOf } from '../steps/unknown-need.ts';
import { newerVersionHint, retryCure, stopReason } from '../stop-text.ts';
import { type Block, lasting, pausedBlock, withCure } from './block.ts';
import type { HostCase, OwnCase } from './cases.ts';

function timeZoneOf({ fleet, group }: OwnCase): string {
  return shownTimeZone([group.policy ?? {}, fleet.policy]);
}

export function paused(what: OwnCase): Block | undefined {
  const { paused: order, record } = what.host;
  return order && pausedBlock('the host', order, `--host ${hostWord(record)}`, timeZoneOf(what));
}

export function quarantined({ host: { record }, group }: OwnCase): Block | undefined {
  if (!isQuarantined(record, group.policy?.bootsMax)) return undefined;
  const { why, cure } = loopTexts(record);
  return withCure(lasting('quarantined', `it is quarantined: ${why}`), cure);
}

export function stoppedTarget(what: OwnCase): Block[] | undefined {
  const { fleet, host } = what;
  const target = requestOf(host.phase)?.target;
  if (target === undefined) return undefined;
  const isSpared =
    target === host.record.version &&
    host.alive?.knowsNewKernel === true &&
    !fleet.pausedVersions.has(target) &&
    isOnlyForNewKernel(fleet.versions.stopOf(target, 0));
  return isSpared ? undefined : versionBlocks(fleet, target, timeZoneOf(what));
}

/** Holds back a host that would install a blocked package. */
export function stoppedPackages({ fleet, host }: OwnCase): Block | undefined {
  const { packages } = requestOf(host.phase) ?? {};
  if (packages === undefined) return undefined;
  for (const version of fleet.blockedVersions) {
    const stop = fleet.versions.stopOf(version, 0);
    const stopped = new Set(packagesOf(stop));
    const held = packages.filter((one) => stopped.has(one));
    if (held.length === 0) continue;
    return blocked(fleet, version, `the update to ${packagesText(held)}`);
  }
  return undefined;
}

/** Returns why no host may reboot into a version. */
export function versionBlocks(fleet: FleetState, version: string, timeZone: string): Block[] {
  const blocks: Block[] = [];
  const scope = `--os-version ${versionWord(version)}`;
  const paused = fleet.pausedVersions.get(version);
  if (paused !== undefined) {
    const { message } = pausedBlock(`version ${version}`, paused, scope, timeZone);
    blocks.push({ kind: 'version_blocked', message });
  }
  if (fleet.blockedVersions.has(version))
    blocks.push(blocked(fleet, version, `version ${version}`));
  return blocks;
}

function blocked(fleet: FleetState, version: string, what: string): Block {
  const reason = stopReason(fleet, fleet.versions.stopOf(version, 0), version);
  const block = lasting('version_blocked', `${what} is blocked: ${reason}; ${newerVersionHint}`);
  return withCure({ ...block, version }, retryCure(version));
}

/** Holds back a host that might reboot into a paused or blocked version. */
export function unknownTarget({ fleet, host }: OwnCase): Block | undefined {
  const fault = requestOf(host.phase)?.targetFault;
  if (fault === undefined) return undefined;
  const [version] = [...fleet.pausedVersions.keys(), ...fleet.blockedVersions];
  if (version === undefined) return undefined;
  const message = `its next version could be ${version}, which is paused or blocked, and its target command is failing: ${fault}`;
  // Avoid the kind `version_blocked`, which wouldn't raise an alert of its own.
  return lasting('condition', message);
}

export function disconnected({ host, group }: OwnCase): Block | undefined {
  const { via } = host.record;
  if (isConnected(host)) return undefined;
  if (via !== 'agent')
    return { kind: 'absent', message: 'its FleetLock client is not currently requesting a slot' };
  const removalAt = removalTimeOf(host, group.policy);
  if (removalAt !== undefined) {
    // Don't set `until`, or the host would be queued at that time.
    const time = localTimeText(removalAt, 'UTC');
    return {
      kind: 'absent',
      message: `its agent has stopped; the host will be removed at ${time}`,
    };
  }
  const cure = `start the agent, or if the host is gone, run: lockstep reboot decommission ${hostWord(host.record)}`;
  return withCure(lasting('absent', 'its agent is not connected'), cure);
}

export function unproven({ host, group }: OwnCase): Block | undefined {
  return isUnproven(host) ? { kind: 'later', message: unprovenText(group.policy) } : undefined;
}

export function unprovenText(policy: GroupPolicy | undefined): string {
  const seconds = (policy?.soakMs ?? policyDefaults.soakMs) / 1000;
  return `its agent has just started, and its checks must first pass for ${seconds} s`;
}

/** Someone may be working on an unhealthy host, so it reboots only at an operator's request. */
export function red({ host: { health, ordered, record } }: OwnCase): Block | undefined {
  if (health.kind !== 'red' || ordered !== undefined) return undefined;
  if (health.cause === 'returning') return { kind: 'later', message: health.why };
  if (health.cause === 'balancer') return lasting('red', health.why);
  const cure = `fix the host, or if a reboot would fix it, run: lockstep reboot now ${hostWord(record)}`;
  return withCure(lasting('red', `a check is failing (${health.why})`), cure);
}

export function obstacle(what: OwnCase): Block | undefined {
  const { why } = obstacleOf(what.host.record) ?? {};
  // An unreachable stats page also makes the host count as down.
  if (why === undefined || why === red(what)?.message) return undefined;
  return { kind: 'later', message: why };
}

export function retryPause({ host, now }: OwnCase): Block | undefined {
  const until = notBeforeOf(host);
  if (until === undefined || until <= now) return undefined;
  const { gaveBack = 'it returned its slot' } = requestOf(host.phase) ?? {};
  return { kind: 'later', message: `on the last attempt, ${gaveBack}`, until };
}

/**
 * Holds back a host that runs a store member unless all members are healthy and no other such host
 * is down, because a three-member cluster loses quorum without two of them.
 */
export function storeMember({ fleet, host, memberFault, ignored }: HostCase): Block | undefined {
  const { id, member } = host.record;
  if (member === undefined) return undefined;
  const others = [...fleet.members.values()].filter(
    ({ record }) => record.id !== id && ignored?.ids?.includes(record.id) !== true,
  );
  const isRebooting = others.some((other) => useOf(other) === 'busy');
  const block = (why: string): Block => {
    const message = `it runs cluster member ${member}, and ${why}`;
    return isRebooting ? { kind: 'members', message } : lasting('members', message);
  };
  if (memberFault !== undefined) return block(memberFault);
  const down = others.find((other) => useOf(other) === 'busy' || useOf(other) === 'lost');
  return (
    down &&
    block(`${nameOf(down)}, which runs member ${down.record.member}, is down or about to reboot`)
  );
}

/** A cluster with one or two voters loses quorum if any of them goes down. */
export function voterFault(voters: number): string | undefined {
  if (voters >= 3) return undefined;
  return `the cluster has only ${voters} ${voters === 1 ? 'voter' : 'voters'}, so it would lose quorum without this one`;
}

/**
 * Holds back a host that must reboot last while another host in its group holds or is waiting for a
 * slot.
 */
export function lastOfGroup({ group, host, now }: HostCase): Block | undefined {
  const request = requestOf(host.phase);
  if (request?.isLast !== true || host.ordered !== undefined) return undefined;
  const behind = (other: FleetHost, does: string): Block => ({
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
    const isSetAside = other.paused !== undefined || other.health.kind === 'red';
    if (isSetAside || isQuarantined(other.record, group.policy?.bootsMax)) continue;
    return behind(other, 'is still waiting');
  }
  // An update often reaches all hosts at the same time, but each agent looks for it only once a minute.
  const until = request.at + policyDefaults.lastAfterMs;
  if (now >= until || group.hosts.size === 1) return undefined;
  return {
    kind: 'behind',
    message: 'it must reboot last, and other hosts may still request a reboot',
    until,
  };
}
