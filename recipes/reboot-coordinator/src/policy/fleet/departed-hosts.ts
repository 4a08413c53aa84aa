import { holdsSlot } from '../records/host-phases.ts';
import { type GroupPolicy, policyDefaults } from '../records/policy-settings.ts';
import type { FleetHost } from './fleet-host.ts';

/**
 * Returns whether the host's agent was stopped with `--decommission-on-stop` and hasn't returned.
 */
export function hasLeft({ record, phase, alive }: FleetHost): boolean {
  return record.leftAt !== undefined && alive === undefined && !holdsSlot(phase);
}

/** Returns when the coordinator removes a host that has left; undefined for other hosts. */
export function removalTimeOf(
  host: FleetHost,
  policy: GroupPolicy | undefined,
): number | undefined {
  if (!hasLeft(host)) return undefined;
  return (host.record.leftAt ?? 0) + (policy?.overdueAfterMs ?? policyDefaults.overdueAfterMs);
}
