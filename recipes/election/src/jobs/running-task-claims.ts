import type { CallOptions, Client } from '@lockstep/client';
import { recordsSuffix } from '@lockstep/locks/internal';

/**
 * Returns the key prefix for claims, which mark tasks that are still running after losing their
 * lease. No run starts while a claim exists. The prefix is under the candidate records, which
 * every job role can access.
 */
export function claimsPrefixOf(name: string): string {
  return `${name}${recordsSuffix}/claims/`;
}

/** Returns the name of a process that holds a claim on the job, if any. */
export async function claimHolderOf(
  client: Client,
  name: string,
  call: CallOptions,
): Promise<string | undefined> {
  const { kvs } = await client.range({ prefix: claimsPrefixOf(name) }, { ...call, limit: 1 });
  const host = kvs[0]?.wireValue;
  if (host === undefined) return undefined;
  return typeof host === 'string' && host !== '' ? host : 'a replica running Lockstep 1.3';
}
