import type { Client } from '../core/client.ts';
import { wireOf } from '../core/client-internals.ts';

/** No healthy store takes this long to answer any of a client's calls. */
const stalledMsMax = 2_000;

/**
 * Returns why the store isn't serving this client, or undefined if it seems to be.
 * @param waitedMs how long the caller has waited. Calls that were stalled for half of it count.
 */
export function outageOf(client: Client, waitedMs: number): string | undefined {
  const { state, reason } = client.connection;
  if (state !== 'connected') return `no member is responding${reason ? ` (${reason})` : ''}`;
  const { memberProblem, requests } = wireOf(client);
  const isStalled = requests.stalledMs > Math.min(waitedMs / 2, stalledMsMax);
  return memberProblem ?? (isStalled ? 'the cluster did not respond in time' : undefined);
}
