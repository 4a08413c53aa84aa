import { type Client, Session } from '@lockstep/client';
import type { FleetStatus } from '../policy/diagnosis/status.ts';
import { FleetKeys } from '../policy/records/keys.ts';
import { FleetClock } from '../store/fleet-clock.ts';
import { FleetStore } from '../store/fleet-store.ts';
import { observeFleet } from './observe-fleet.ts';

/** Longer than an agent's timeouts for its package database and its sources. */
const answerMsMax = 3 * 60_000;

export interface Answers {
  /** Identifies the answers to this question in the hosts' records. */
  readonly question: string;
  readonly status: FleetStatus;
}

/**
 * Asks all agents about a package, and waits until `isComplete` accepts their answers or the time
 * is up. @throws any client error.
 */
export async function askAboutPackage(
  client: Client,
  name: string,
  isComplete: (answers: Answers) => boolean,
): Promise<Answers> {
  const store = new FleetStore(client, new FleetKeys(), new FleetClock(client));
  await store.clock.sync({});
  const session = await Session.open(client);
  try {
    // Include the time, because a restored store may repeat a lease ID.
    const question = `${store.keys.questions}${store.clock.now()}-${session.leaseId}`;
    await client.put(question, name, { lease: session.leaseId });
    const timeoutAt = client.clock.now() + answerMsMax;
    const options = { signal: session.lost, atLeastMs: 100 };
    for await (const answers of observeFleet(store, options, (status) => ({ question, status })))
      if (isComplete(answers) || client.clock.now() >= timeoutAt) return answers;
    throw new Error('the fleet can no longer be watched');
  } finally {
    await session.close().catch(() => {});
  }
}
