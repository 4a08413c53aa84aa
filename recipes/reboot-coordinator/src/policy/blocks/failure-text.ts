/** Explains why a rollout is halted or a version is blocked, and what to do about it. */

import { nameOf } from '../fleet/fleet-host.ts';
import type { FleetState } from '../fleet/fleet-state.ts';
import { failedText, listText } from '../fleet/host-text.ts';
import { type BlockOrHalt, type FailureRecord, quoteVersion } from '../records/record-types.ts';
import { namesPackages } from '../records/update.ts';

/**
 * Describes the failures behind a blocked version or halted rollout, each with its host, version
 * and reason.
 * @param about a version to leave out because the surrounding message already names it.
 */
export function failuresText(
  fleet: FleetState,
  { reason, failures }: BlockOrHalt,
  about?: string,
): string {
  // Records from before 1.2 have only a reason.
  if (failures === undefined || failures.length === 0) return `hosts failed (${reason})`;
  const sentence = ({ host, version, reason: why }: FailureRecord): string =>
    `${hostName(fleet, host)} ${failedText(version === about ? undefined : version)} (${why})`;
  return listText(failures.map(sentence));
}

/**
 * Returns the remedy for a blocked version. It suggests waiting first, because `resume` lets hosts
 * boot the failed version. That command is still needed for a fixed libc, which doesn't change the
 * version.
 */
export function blockRemedy(fleet: FleetState, block: BlockOrHalt, version: string): string {
  const { failures = [] } = block;
  const broken = fleet.holders.filter(
    ({ record, phase }) =>
      phase.kind === 'broken' && failures.some(({ host }) => host === record.id),
  );
  const repair =
    broken.length === 0
      ? ''
      : `fix ${listText(broken.map(nameOf))} first, because a failed host keeps its slot; `;
  return `${repair}${newerVersionHint}; ${retryRemedy(fleet, block, version)}`;
}

export const newerVersionHint = 'a newer version will roll out automatically';

export function retryRemedy(
  fleet: FleetState,
  { failures = [] }: BlockOrHalt,
  version: string,
): string {
  const full = new Set(
    failures.flatMap(({ host, isLocal }) => (isLocal ? hostName(fleet, host) : [])),
  );
  const first = full.size === 0 ? '' : `free up space on ${listText([...full])}, then `;
  return `to retry this one, ${first}run: lockstep reboot resume --os-version ${quoteVersion(version)}`;
}

function hostName(fleet: FleetState, id: string): string {
  const host = fleet.hosts.get(id);
  return host === undefined ? id : nameOf(host);
}

export function resumeGroupRemedy(group: string): string {
  return `fix the hosts, then run: lockstep reboot resume --group ${group}`;
}

/** Returns the remedy for a halted rollout. */
export function groupRemedy(
  fleet: FleetState,
  group: string,
  { failures = [] }: BlockOrHalt,
): string {
  const [pause, resume] = [pauseRemedy(fleet, failures), resumeGroupRemedy(group)];
  return pause === undefined ? resume : `${pause}; ${resume}`;
}

/**
 * Suggests pausing the version that halted a rollout, unless that is already blocked or paused,
 * because a resumed group would boot it again.
 */
export function pauseRemedy(
  fleet: FleetState,
  failures: readonly FailureRecord[],
): string | undefined {
  const isAllowed = (version: string): boolean =>
    !namesPackages(version) &&
    !fleet.blockedVersions.has(version) &&
    !fleet.pausedVersions.has(version);
  const { version } =
    failures.find((one) => one.version !== undefined && isAllowed(one.version)) ?? {};
  if (version === undefined) return undefined;
  return `if the update is the cause, run: lockstep reboot pause --os-version ${quoteVersion(version)}`;
}
