/** What the rules read. */

import type { FleetGroup } from '../fleet-group.ts';
import type { FleetHost } from '../fleet-host.ts';
import type { FleetState } from '../fleet-state.ts';
import type { Ignored } from '../usage.ts';
import type { Block } from './block.ts';
import type { Circumstances } from './circumstances.ts';

export interface FleetCase extends Circumstances {
  readonly fleet: FleetState;
  /** The hosts that do not count against the limits. */
  readonly ignored?: Ignored | undefined;
}

export interface GroupCase extends FleetCase {
  readonly group: FleetGroup;
}

export interface ZoneCase extends FleetCase {
  readonly zone: string | undefined;
}

/**
 * For rules that read only a host, its group's policy and the stops of versions. The queues apply them whenever one of these
 * changes, so that a decision need not look at each host.
 */
export interface OwnCase extends Pick<GroupCase, 'fleet' | 'group' | 'now'> {
  readonly host: FleetHost;
}

/** What the canary says about an update. */
export interface Trial {
  /** For an update without a name: hosts that have asked until this time may go. */
  readonly coversUntil?: number | undefined;
  /** The packages that hosts may install. */
  readonly packages?: ReadonlySet<string> | undefined;
  /** Why other hosts wait. Undefined if the next of them may begin a trial. */
  readonly block?: Block | undefined;
}

export interface HostCase extends GroupCase, OwnCase {
  /** By version; undefined stands for updates without a new version. Hosts of a group share them while no record changes. */
  readonly trials: Map<string | undefined, Trial>;
}
