import { type Compare, compare, op, pause, Session } from '@lockstep/client';
import type { AliveRecord } from '../policy/records/record-types.ts';
import { readAlive } from '../policy/records/record-validators.ts';
import { recordClone } from '../policy/steps/duplicate-ids.ts';
import { cloneAdvice } from '../policy/steps/registration.ts';
import { HostRefusedError } from '../store/errors.ts';
import { recordText } from '../store/fleet-feed.ts';
import type { FleetStore } from '../store/fleet-store.ts';
import type { Abilities } from './host.ts';

export interface IdentityClaim {
  readonly id: string;
  readonly bootId: string;
  /** Identifies one run of the agent. */
  readonly instance: string;
  /** The TTL of the session, in seconds. When the session expires, the host is treated as down. */
  readonly ttl: number;
  readonly abilities: Abilities;
  readonly canRefresh: boolean;
  readonly describesPackages: boolean;
  /** The details to record about this machine if it turns out to be a clone. */
  readonly machine: Omit<Parameters<typeof recordClone>[1], 'bootId'>;
}

/** An agent's exclusive claim to its host ID, held through a session. */
export class Identity {
  readonly session: Session;
  /**
   * A transaction condition that holds while this agent still owns the host ID. It guards all of
   * the agent's writes.
   */
  readonly isOurs: Compare;

  constructor(session: Session, isOurs: Compare) {
    this.session = session;
    this.isOurs = isOurs;
  }

  get lost(): AbortSignal {
    return this.session.lost;
  }

  /** Closes the session, so that the next agent does not have to wait for its expiry. */
  async close(): Promise<void> {
    await this.session.close().catch(() => {});
  }
}

const pollMs = 1_000;

/**
 * Claims the ID of the host for this agent. Replaces the claim of an earlier run in the same boot
 * immediately, and waits for a claim of another boot to expire.
 * @throws HostRefusedError when another live machine uses the same ID; the signal's reason, or any
 * client error.
 */
export async function claimIdentity(
  store: FleetStore,
  claim: IdentityClaim,
  signal: AbortSignal,
): Promise<Identity> {
  const { client } = store;
  const session = await Session.open(client, { ttl: claim.ttl, signal });
  try {
    const isOurs = await writeClaim(store, claim, { session, signal });
    return new Identity(session, isOurs);
  } catch (error) {
    await session.close().catch(() => {});
    throw error;
  }
}

interface Attempt {
  readonly session: Session;
  readonly signal: AbortSignal;
}

async function writeClaim(
  store: FleetStore,
  claim: IdentityClaim,
  { session, signal }: Attempt,
): Promise<Compare> {
  const { client, keys, clock } = store;
  const key = keys.alive(claim.id);
  const { bootId, instance } = claim;
  const alive: AliveRecord = {
    bootId,
    instance,
    session: session.leaseId,
    knowsNewKernel: true,
    ...claim.abilities,
    canRefresh: claim.canRefresh || undefined,
    describesPackages: claim.describesPackages || undefined,
  };
  const timeoutAt = client.clock.now() + 2 * claim.ttl * 1000;
  for (;;) {
    signal.throwIfAborted();
    session.assertValid();
    const existing = await client.get(key, { signal });
    if (existing === undefined || isReplaceable(recordText(existing), bootId)) {
      const revision = existing?.modRevision ?? 0;
      const reply = await client.txn(
        {
          compare: [compare.modRevision(key, '=', revision)],
          success: [op.put(key, JSON.stringify(alive), { lease: session.leaseId })],
        },
        { signal },
      );
      if (reply.succeeded) return compare.modRevision(key, '=', reply.header.revision);
      continue;
    }
    if (client.clock.now() > timeoutAt) {
      const reason = `boot IDs ${readAlive(existing.value).bootId} and ${bootId} are both active`;
      const machine = { ...claim.machine, bootId };
      await store.change(claim.id, ({ host }) => host && recordClone(host, machine, clock.now()), {
        by: 'agent',
        signal,
      });
      throw new HostRefusedError(
        `another running machine has ID ${claim.id} (${reason}); on this machine, ${cloneAdvice}`,
      );
    }
    await pause(client.clock, pollMs, signal);
  }
}

/**
 * Returns whether the claim was made in this boot, or is invalid. A claim with another boot ID
 * comes either from the previous boot of this host or from another machine.
 */
function isReplaceable(text: string, bootId: string): boolean {
  try {
    return readAlive(text).bootId === bootId;
  } catch {
    return true;
  }
}
