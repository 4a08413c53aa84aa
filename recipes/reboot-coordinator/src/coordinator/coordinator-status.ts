import type { CallOptions, Client } from '@lockstep/client';
import type { FleetStatus } from '../policy/diagnosis/status.ts';
import { FleetKeys } from '../policy/records/keys.ts';
import { noCoordinator } from '../policy/rules/wait-reason.ts';
import { FleetClock } from '../store/fleet-clock.ts';
import { readCoordination } from './coordinator-state.ts';

/**
 * Adds a wait reason to the status if hosts are waiting and no process is running
 * {@link coordinate}.
 * @param fleet the fleet's name.
 */
export async function withCoordinator(
  client: Client,
  status: FleetStatus,
  fleet = 'reboot',
  call: CallOptions = {},
): Promise<FleetStatus> {
  const isWaiting = status.hosts.some(({ state, via }) => state === 'waiting' && via === 'agent');
  if (!isWaiting || (await isCoordinated(client, fleet, call))) return status;
  return {
    ...status,
    waitReasons: [...status.waitReasons, noCoordinator],
    hosts: status.hosts.map((host) => {
      const others = host.whyNot?.filter(({ kind }) => kind !== 'next');
      return others === undefined ? host : { ...host, whyNot: [noCoordinator, ...others] };
    }),
  };
}

async function isCoordinated(client: Client, fleet: string, call: CallOptions): Promise<boolean> {
  const [keys, clock] = [new FleetKeys(fleet), new FleetClock(client)];
  return (await readCoordination({ client, keys, clock }, call)).isRunning;
}
