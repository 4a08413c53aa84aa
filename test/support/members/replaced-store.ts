import type { Client } from '@lockstep/client';
import { wireOf } from '../../../client/src/core/client-internals.ts';

/** Tells a client's listeners that its store was restored from a backup. */
export function reportReplacedStore(client: Client): void {
  for (const run of [...wireOf(client).whenReplaced]) run();
}
