import type { FleetStatus, GroupStatus, HostStatus } from '../diagnosis/status.ts';
import type * as documented from './status.ts';

export function documentedStatus(status: FleetStatus): documented.FleetStatus {
  return status;
}

export function documentedGroup(status: GroupStatus): documented.GroupStatus {
  return status;
}

export function documentedHost(status: HostStatus): documented.HostStatus {
  return status;
}
