/** Finds the blocked versions that are holding a host back right now. */

import { hasLeft } from '../fleet/departed-hosts.ts';
import type { Fleet } from '../fleet/fleet.ts';
import type { FleetHost } from '../fleet/fleet-host.ts';
import { blockedPackagesOf } from '../records/blocks-and-halts.ts';
import { withoutRun } from '../records/stored-host.ts';
import { blockedPackages, blockedTarget } from '../rules/host-rules.ts';

export function blocksWaitedForBy(fleet: Fleet, host: FleetHost): string[] {
  const phase = withoutRun(host.phase);
  if (phase.kind !== 'waiting') return [];
  const context = {
    fleet,
    host: { ...host, phase },
    group: fleet.group(host.record.group),
    now: 0,
  };
  const reasons = [...(blockedTarget(context) ?? []), blockedPackages(context)];
  return reasons.flatMap((reason) => reason?.version ?? []);
}

export function blocksSkippedBy(fleet: Fleet, { record }: FleetHost): string[] {
  const skipped = record.patchIssue?.skipped;
  if (skipped === undefined) return [];
  return [...fleet.blockedVersions].filter((version) =>
    [version, ...blockedPackagesOf(fleet.versions.blockOf(version, 0))].some((one) =>
      skipped.includes(one),
    ),
  );
}

/** Returns the blocked versions that some host is waiting for or skipping. */
export function blocksInEffect(fleet: Fleet): Set<string> {
  const found = new Set<string>();
  for (const host of fleet.hosts.values()) {
    if (found.size === fleet.blockedVersions.size) break;
    if (hasLeft(host)) continue;
    for (const version of [...blocksWaitedForBy(fleet, host), ...blocksSkippedBy(fleet, host)])
      found.add(version);
  }
  return found;
}
