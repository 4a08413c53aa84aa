/** Keeps the election of the coordinator small: each change of the leader costs as much as there are candidates. */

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

/** Added to each priority, so that a coordinator of 1.3 or earlier, which lacks rules, gives way. */
export const versionPriority = 2;
/** A process stands if fewer candidates have at least its priority. */
const candidatesMax = 5;
/** With more candidates, which agents before 1.1 cause, their records are not read. */
const readMax = 20;
/** The average time after which a process that does not stand looks again. */
const lookMs = 60_000;
const retryMs = 1_000;

/** Resolves when this process may stand in the election, or the signal aborts. @throws ClosedError */
export async function waitForRoom(
  client: Client,
  name: string,
  { priority, signal }: { readonly priority: number; readonly signal: AbortSignal },
): Promise<void> {
  const { clock } = client;
  for (let losses = 0; !signal.aborted; ) {
    let waitMs = lookMs;
    try {
      const admissionKey = `${name}.door`;
      const reads = [
        op.get(admissionKey),
        op.range({ prefix: `${name}/` }, { countOnly: true }),
      ] as const;
      const { results } = await client.txn({ success: reads, failure: reads }, { signal });
      const [{ kv }, { count }] = results;
      if (await hasRoom(client, name, { count, priority, signal })) {
        // Of all processes that see the same room, one takes it.
        const isFirst = compare.modRevision(admissionKey, '=', kv?.modRevision ?? 0);
        const reply = await client.txn(
          { compare: [isFirst], success: [op.put(admissionKey, '')] },
          { signal },
        );
        if (reply.succeeded) return;
        waitMs = backoffMs(losses++, retryMs, lookMs);
      }
    } catch (error) {
      if (signal.aborted) return;
      if (!(error instanceof LockstepError) || error.code === 'closed') throw error;
      // The election reports missing rights.
      if (error instanceof DeniedError || error instanceof UnauthenticatedError) return;
      waitMs = 5 * retryMs;
    }
    await pause(clock, waitMs * (0.5 + clock.random()), signal);
  }
}

async function hasRoom(
  client: Client,
  name: string,
  what: { readonly count: number; readonly priority: number; readonly signal: AbortSignal },
): Promise<boolean> {
  const { count, priority, signal } = what;
  if (count < candidatesMax) return true;
  if (count > readMax) return priority > versionPriority;
  const candidates = await new Election(client, name).candidates({ signal });
  return candidates.filter((other) => other.priority >= priority).length < candidatesMax;
}

const successorLookMs = 10_000;

/** Resolves when a candidate has a higher priority, or the signal aborts. */
export async function waitForBetter(
  client: Client,
  name: string,
  { priority, signal }: { readonly priority: number; readonly signal: AbortSignal },
): Promise<void> {
  const election = new Election(client, name);
  while (!signal.aborted) {
    await pause(client.clock, successorLookMs, signal);
    // If the store does not answer, the term ends anyway.
    const candidates = await election.candidates({ signal }).catch(() => []);
    if (candidates.some((other) => other.priority > priority)) return;
  }
}
