import type { LimitsResult } from '@lockstep/client/protocol';
import type { Client } from '../core/client.ts';
import { wireOf } from '../core/client-internals.ts';

/** Returns the connected member's limits. */
export function limitsOf(client: Client): Promise<LimitsResult> {
  return wireOf(client).requests.call('maintenance.limits', {});
}
