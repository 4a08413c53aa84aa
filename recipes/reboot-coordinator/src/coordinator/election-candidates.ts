/**
 * Limits the number of coordinator candidates, because the cost of a leader change grows with it.
 */

import {
  type Client,
  compare,
  DeniedError,
  LockstepError,
  op,
  pause,
  UnauthenticatedError,
} from '@lockstep/client';
import { backoffMs } from '@lockstep/client/internal';
import { Election } from '@lockstep/election';

/**
 * Added to every priority, as in 2.0. With another value, the priorities that users give to
 * processes of the two versions would no longer be comparable.
 */
export const priorityBoost = 2;
/**
 * A process campaigns only if fewer than this many candidates have the same or a higher priority.
 */
const candidatesMax = 5;
/**
 * How often, on average, a process that isn't a candidate checks whether the election needs another
 * one.
 */
const pollMs = 60_000;
const retryMs = 1_000;

/** Resolves when this process may become a candidate, or the signal aborts. @throws ClosedError */
export async function waitToCampaign(
  client: Client,
  name: string,
  { priority, signal }: { readonly priority: number; readonly signal: AbortSignal },
): Promise<void> {
  const { clock } = client;
  for (let losses = 0; !signal.aborted;) {
    let waitMs = pollMs;
    try {
      const admissionKey = `${name}.door`;
      const reads = [
        op.get(admissionKey),
        op.range({ prefix: `${name}/` }, { countOnly: true }),
      ] as const;
      const { results } = await client.txn({ success: reads, failure: reads }, { signal });
      const [{ kv }, { count }] = results;
      if (await needsCandidate(client, name, { count, priority, signal })) {
        // Compare-and-swap the admission key, so that only one of the processes that see the same
        // vacancy becomes a candidate.
        const isFirst = compare.modRevision(admissionKey, '=', kv?.modRevision ?? 0);
        const reply = await client.txn(
          { compare: [isFirst], success: [op.put(admissionKey, '')] },
          { signal },
        );
        if (reply.succeeded) return;
        waitMs = backoffMs(losses++, retryMs, pollMs);
      }
    } catch (error) {
      if (signal.aborted) return;
      if (!(error instanceof LockstepError) || error.code === 'closed') throw error;
      // If access is denied, campaign anyway and let the election report the error.
      if (error instanceof DeniedError || error instanceof UnauthenticatedError) return;
      waitMs = 5 * retryMs;
    }
    await pause(clock, waitMs * (0.5 + clock.random()), signal);
  }
}

async function needsCandidate(
  client: Client,
  name: string,
  what: { readonly count: number; readonly priority: number; readonly signal: AbortSignal },
): Promise<boolean> {
  const { count, priority, signal } = what;
  if (count < candidatesMax) return true;
  const candidates = await new Election(client, name).candidates({ signal });
  return candidates.filter((other) => other.priority >= priority).length < candidatesMax;
}

const successorPollMs = 10_000;

/** Resolves when a candidate has a higher priority, or the signal aborts. */
export async function waitForSuccessor(
  client: Client,
  name: string,
  { priority, signal }: { readonly priority: number; readonly signal: AbortSignal },
): Promise<void> {
  const election = new Election(client, name);
  while (!signal.aborted) {
    await pause(client.clock, successorPollMs, signal);
    // Ignore errors: if the store is unreachable, this leader's term ends anyway.
    const candidates = await election.candidates({ signal }).catch(() => []);
    if (candidates.some((other) => other.priority > priority)) return;
  }
}
