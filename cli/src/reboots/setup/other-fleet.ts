/** Keeps `init` and `join` from silently taking a host out of the fleet that it belongs to. */

import type { Operator } from '@lockstep/reboot-coordinator';
import { StateDirectory } from '@lockstep/reboot-coordinator/internal/node';
import { variablesIn } from '../../host-files/env-file.ts';
import type { Paths } from '../../host-files/paths.ts';
import { readIfAny } from '../../setup/host-changes.ts';
import type { StoreAccess } from '../../setup/store-access.ts';
import { isSameStore } from './join-token.ts';

/**
 * @param operator reads the store's fleet; omitted if the store doesn't exist yet.
 * @throws Error if this host's agent uses a store other than this one.
 */
export async function refuseOtherFleet(
  paths: Paths,
  store: StoreAccess,
  operator?: Operator,
): Promise<void> {
  const { LOCKSTEP_ENDPOINTS: endpoints, LOCKSTEP_CACERT: caFile } = variablesIn(
    (await readIfAny(paths.agent)) ?? '',
  );
  if (endpoints === undefined) return;
  const ca = caFile === undefined ? undefined : await readIfAny(caFile);
  if (isSameStore({ endpoints: endpoints.split(','), ca }, store)) return;
  // A restored store may have a new address and a new CA, but it still knows its hosts.
  if (operator !== undefined && (await isRegistered(paths, operator))) return;
  throw new Error(
    [
      `this host belongs to the fleet at ${endpoints}, so nothing was changed`,
      "to print that fleet's token, rerun init on the host where it first ran",
      `to leave that fleet, stop the agent, decommission this host if the fleet still exists, and move ${paths.agent} aside`,
    ].join('\n  '),
  );
}

async function isRegistered({ agentState }: Paths, operator: Operator): Promise<boolean> {
  const { credential } = await StateDirectory.inspect(agentState);
  if (credential === undefined) return false;
  return (await operator.reader.status()).hosts.some((host) => host.credential === credential);
}
