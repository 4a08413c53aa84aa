import type { CallOptions, Client } from '@lockstep/client';
import { recordsSuffix } from '@lockstep/locks/internal';

/**
 * Returns the prefix of the claims of tasks that have lost their lease and still work. No leader
 * starts a run beside a claim; leaders before version 1.3 ignore it. The prefix lies below the
 * records of the candidates, which every role for a job permits.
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
