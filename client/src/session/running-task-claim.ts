/**
 * A *claim* is a key that says a job's task is still running although its lease expired in an
 * outage. It keeps other runs from overlapping with that task.
 */
import type { LeaseId } from '@lockstep/client/protocol';
import { pause } from '../base/clock.ts';
import { LinkedController } from '../base/linked-controller.ts';
import type { Client } from '../core/client.ts';
import { wireOf } from '../core/client-internals.ts';
import { KeepAliveLoop } from './keep-alive.ts';
import { Lifetime, timestampOf } from './lease-lifetime.ts';

const retryMs = 500;

export interface Claim {
  /** The claim's key is this prefix followed by its lease id. */
  readonly prefix: string;
  /** The value of the claim, which names its holder. Version 1.3 leaves it empty. */
  readonly host: string;
  readonly ttlMs: number;
  /** Withdraws the claim. */
  readonly signal: AbortSignal;
  written(leaseId: LeaseId): void;
}

/** Keeps a claim in the store until it is withdrawn. Never rejects. */
export async function keepClaim(client: Client, claim: Claim): Promise<void> {
  while (!claim.signal.aborted && client.connection.state !== 'closed') {
    // Ignore errors and retry. The job's election loop already reports outages.
    await writeAndKeep(client, claim).catch(() => {});
    await pause(client.clock, retryMs, claim.signal);
  }
}

/**
 * Writes the claim and renews it until it is withdrawn. It has its own lease, so it expires even if
 * the store is unreachable when the task ends.
 */
async function writeAndKeep(client: Client, claim: Claim): Promise<void> {
  const { prefix, host, ttlMs, signal } = claim;
  const lifetime = new Lifetime(client.clock, ttlMs, timestampOf(client.clock));
  const { id: leaseId } = await client.leases.grant({ ttl: Math.ceil(ttlMs / 1_000) });
  const renewals = new KeepAliveLoop(wireOf(client), { leaseId, ttlMs, lifetime });
  const over = new LinkedController(signal);
  try {
    await client.put(prefix + leaseId, host, { lease: leaseId, signal });
    claim.written(leaseId);
    renewals.start({ renewed: (sent) => lifetime.renewed(sent), gone: () => over.abort() });
    await pause(client.clock, Infinity, over.signal);
  } finally {
    over.unlink();
    renewals.stop();
    await client.leases.revoke(leaseId);
  }
}
