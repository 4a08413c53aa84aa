/** Explains how clients and agents reconnect to a store that has moved or been restored. */
import { existsSync } from 'node:fs';
import type { Client } from '@lockstep/client';
import type { Paths } from '../../host-files/paths.ts';
import { operatorOf } from '../with-operator.ts';

export function clientSteps({ ca }: Paths, endpoints: readonly string[]): string[] {
  return [
    'Clients keep their own users and passwords, and connect with:',
    `  LOCKSTEP_ENDPOINTS=${endpoints}`,
    `  LOCKSTEP_CACERT set to a copy of ${ca}`,
  ];
}

/** Without options, `join` keeps those that the agent already has. */
function rejoinCommand({ token }: Paths): string {
  return `ssh root@HOST lockstep reboot join - < ${token}   # for each host`;
}

/** Returns no steps if the store has no fleet. */
export async function agentSteps(
  client: Client,
  paths: Paths,
  { isRestored }: { readonly isRestored: boolean },
): Promise<string[]> {
  const groups = await (await operatorOf(client)).groups({ onUnreadable: () => {} });
  const [group] = groups.keys();
  if (group === undefined) return [];
  const options = existsSync(paths.token) ? '' : ` --new-token --group ${group}`;
  return [
    'If the address or the CA has changed, reconnect the reboot agents:',
    `  . ${paths.admin} && lockstep reboot init --no-notify${options} > /dev/null`,
    `  ${rejoinCommand(paths)}`,
    ...(isRestored
      ? [
          'A restore pauses reboots. Once you have checked the fleet, run:',
          '  lockstep reboot resume --all',
        ]
      : []),
  ];
}

/** For `reboot init`, which has already updated the join token. */
export function stepsAfterMove(paths: Paths, endpoints: readonly string[]): string[] {
  return [
    ...clientSteps(paths, endpoints),
    'Reconnect the reboot agents:',
    `  ${rejoinCommand(paths)}`,
  ];
}
