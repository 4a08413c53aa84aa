import { type CallOptions, compare } from '@lockstep/client';
import { requestOf } from '../policy/records/host-phases.ts';
import { withdrawRequest } from '../policy/steps/reboot-requests.ts';
import type { FleetStore } from '../store/fleet-store.ts';

/**
 * Takes a host out of the queue if it was only waiting for an operator's request that is now gone.
 * Its agent would do the same, but it may be disconnected.
 */
export async function withdrawManualRequest(
  store: FleetStore,
  id: string,
  options: CallOptions & { readonly by: string },
): Promise<void> {
  await store.change(
    id,
    ({ host }) =>
      host?.via === 'agent' && requestOf(host.phase)?.origin === 'operator'
        ? withdrawRequest(host, store.clock.now())
        : undefined,
    { ...options, if: [compare.missing(store.keys.now(id))] },
  );
}
