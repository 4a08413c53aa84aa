/**
 * A package from a failed batch is unblocked once the failed host has passed a canary period with
 * it.
 */

import { healthyMsOf } from '../canary/canary-passes.ts';
import type { FleetState } from '../fleet/fleet-state.ts';
import { retestablePackages } from '../records/blocks-and-halts.ts';
import { policyDefaults } from '../records/policy-settings.ts';
import type { BlockOrHalt, FailureRecord } from '../records/record-types.ts';
import { namesPackages } from '../records/update.ts';

export interface Unblock {
  /** The name under which the packages are blocked. */
  readonly version: string;
  readonly packages: readonly string[];
  readonly host: string;
  /** What remains of the block; undefined if it no longer holds anything back. */
  readonly block: BlockOrHalt | undefined;
}

/** Returns the next set of packages to unblock, if any. */
export function nextUnblock(fleet: FleetState, now: number): Unblock | undefined {
  for (const [version, block] of fleet.versions.recorded) {
    for (const failure of block.failures ?? []) {
      const packages = retestedPackages(fleet, failure, now);
      if (packages.length === 0) continue;
      const rest = {
        ...failure,
        packages: failure.packages?.filter((one) => !packages.includes(one)),
      };
      const failures = block.failures?.map((one) => (one === failure ? rest : one));
      // A block that is named after a kernel still holds that kernel back.
      const isEmpty =
        namesPackages(version) && failures?.every((one) => one.packages?.length === 0);
      return {
        version,
        packages,
        host: failure.host,
        block: isEmpty ? undefined : { ...block, failures },
      };
    }
  }
  return undefined;
}

function retestedPackages(fleet: FleetState, failure: FailureRecord, now: number): string[] {
  const host = fleet.hosts.get(failure.host);
  const retesting = host?.record.retesting;
  if (host === undefined || retesting === undefined) return [];
  const forMs = fleet.survey(now).periodsOf(host.record.group).at(-1) ?? policyDefaults.canaryForMs;
  const healthyMs = healthyMsOf(host, Math.max(retesting.since, failure.at), now) ?? -1;
  if (healthyMs < forMs) return [];
  return retestablePackages(failure).filter((one) => retesting.packages.includes(one));
}
