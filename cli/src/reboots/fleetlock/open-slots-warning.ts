import { type Client, LockstepError, pause } from '@lockstep/client';
import { Operator } from '@lockstep/reboot-coordinator';
import { isUnanswered } from '../../framework/index.ts';

const retryMs = 2_000;
const groupsShown = 5;

/**
 * Returns a warning about the groups without a token, for a port that anyone can reach. If the server
 * logs in to the store, their hosts get no slots; otherwise anyone can take them. Retries until the
 * store answers or the signal aborts. Never rejects.
 */
export async function openSlotsWarning(
  client: Client,
  { address, logsIn }: { readonly address: string; readonly logsIn: boolean },
  signal: AbortSignal,
): Promise<string | undefined> {
  const open = await groupsWithoutToken(client, signal);
  if (open.length === 0) return undefined;
  const more = open.length > groupsShown ? ` and ${open.length - groupsShown} more` : '';
  const problem = logsIn
    ? 'FleetLock grants no slots in these groups, because they have no token'
    : `anyone who can reach ${address} can take the slots of these groups through FleetLock`;
  return (
    `${problem}: ${open.slice(0, groupsShown).join(', ')}${more}. If you don't use FleetLock, add ` +
    '--no-fleetlock. Otherwise, use --client-ca or --allow-anonymous, or give the hosts a token and ' +
    'then run "lockstep reboot groups set GROUP --token-file FILE"'
  );
}

async function groupsWithoutToken(client: Client, signal: AbortSignal): Promise<string[]> {
  const operator = new Operator(client, { by: 'serve' });
  while (!signal.aborted) {
    try {
      const groups = await operator.groups({ signal, onUnreadable: () => {} });
      return [...groups].filter(([, one]) => one.tokenSha256 === undefined).map(([name]) => name);
    } catch (error) {
      // The server reports other errors itself.
      if (!(error instanceof LockstepError) || !isUnanswered(error)) break;
      await pause(client.clock, retryMs, signal);
    }
  }
  return [];
}
