/** The inputs to the rules. */

import type { FleetGroup } from '../fleet/fleet-group.ts';
import type { FleetHost } from '../fleet/fleet-host.ts';
import type { FleetState } from '../fleet/fleet-state.ts';
import type { IgnoredHosts } from '../fleet/slot-usage.ts';
import type { Circumstances } from './decision-inputs.ts';
import type { WaitReason } from './wait-reason.ts';

export interface FleetContext extends Circumstances {
  readonly fleet: FleetState;
  /** The hosts that do not count against the limits. */
  readonly ignored?: IgnoredHosts | undefined;
}

export interface GroupContext extends FleetContext {
  readonly group: FleetGroup;
}

export interface ZoneContext extends FleetContext {
  readonly zone: string | undefined;
}

/**
 * For rules that depend only on a host, its group's policy and the blocked versions. The queues
 * reapply them whenever one of these changes, so that a decision doesn't have to scan every host.
 */
export interface HostOnlyContext extends Pick<GroupContext, 'fleet' | 'group' | 'now'> {
  readonly host: FleetHost;
}

/** What the canaries have shown about one kind of update. */
export interface CanaryResult {
  /**
   * For unnamed updates: reboot requests made by this time count as having passed the canary
   * period.
   */
  readonly coversUntil?: number | undefined;
  /** The packages that have passed. */
  readonly packages?: ReadonlySet<string> | undefined;
  /** Why hosts with other updates wait. Undefined if the next of them may become the canary. */
  readonly reason?: WaitReason | undefined;
}

export interface HostContext extends GroupContext, HostOnlyContext {
  /** Cached canary results by update, which the hosts of a group share while no record changes. */
  readonly canaryResults: Map<string, CanaryResult>;
}
