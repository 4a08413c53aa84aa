/**
 * A load balancer's host and the hosts behind it take turns. While its stats page is down, those
 * hosts can confirm neither a drain nor their return, so their reboots would be canceled.
 */
import { type FleetHost, nameOf } from '../fleet/fleet-host.ts';
import type { FleetState } from '../fleet/fleet-state.ts';
import { requestOf } from '../records/host-phases.ts';
import type { HostContext } from './rule-context.ts';
import type { WaitReason } from './wait-reason.ts';

/** Returns the name under which an agent reports that its host serves one of these stats pages. */
export function balancerSetName(pages: readonly string[]): string {
  const hosts = pages.filter((page) => URL.canParse(page)).map((page) => new URL(page).host);
  return `load balancers at ${hosts.sort().join(', ')}`;
}

export function balancerTurn({ fleet, host }: HostContext): WaitReason | undefined {
  if (pagesOf(fleet, host).length === 0 && requestOf(host.phase)?.backends === undefined)
    return undefined;
  for (const other of fleet.holders) {
    // A failed slot can last for days, and the limits already account for it.
    if ('failure' in other.phase) continue;
    if (balances(fleet, other, host))
      return { kind: 'backend', message: `its load balancer ${nameOf(other)} holds a slot` };
    if (balances(fleet, host, other))
      return {
        kind: 'backend',
        message: `it is a load balancer for ${nameOf(other)}, which holds a slot`,
      };
  }
  return undefined;
}

function pagesOf({ groups }: FleetState, { record }: FleetHost): readonly string[] {
  return groups.get(record.group)?.policy?.balancers ?? [];
}

function balances(fleet: FleetState, balancer: FleetHost, server: FleetHost): boolean {
  const pages = pagesOf(fleet, server);
  const { shared = [] } = requestOf(balancer.phase)?.backends ?? {};
  return shared.some(({ name, isOfBalancers }) => isOfBalancers && name === balancerSetName(pages));
}
