import type { LimitsResult } from '@lockstep/client/protocol';
import type { Client } from '../core/client.ts';
import { wireOf } from '../core/client-internals.ts';
import { LockstepError } from '../errors/errors.ts';

/** Returns the connected member's limits, or undefined if it is too old to report them. */
export async function limitsOf(client: Client): Promise<LimitsResult | undefined> {
  try {
    return await wireOf(client).requests.call('maintenance.limits', {});
  } catch (error) {
    if (error instanceof LockstepError && error.code === 'unknown_method') return undefined;
    throw error;
  }
}
