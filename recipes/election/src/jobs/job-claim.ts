/**
 * A task may work on after its lease has expired in an outage. Once its process reaches the store
 * again, it writes a claim, and no leader starts a run beside it. Leaders before version 1.3 ignore it.
 */
import { type Client, type LeaseOptions, pause, Session } from '@lockstep/client';
import { LinkedController } from '@lockstep/client/internal';
import { recordsSuffix } from '@lockstep/locks/internal';

const retryMs = 500;

/** Lies below the records of the candidates, which every role for a job permits. */
export function claimsPrefixOf(name: string): string {
  return `${name}${recordsSuffix}/claims/`;
}

interface Claimant {
  readonly client: Client;
  readonly name: string;
  readonly lease: LeaseOptions;
}

/** The claim of one call of the task. */
export class JobClaim {
  readonly #job: Claimant;
  readonly #over = new AbortController();
  /** When the task must give the job up, by the monotonic clock. */
  readonly #until: number;
  #session: Session | undefined;

  constructor(job: Claimant, limitMs: number) {
    this.#job = job;
    this.#until = job.client.clock.now() + limitMs;
  }

  get isWritten(): boolean {
    return (this.#session?.remainingMs() ?? 0) > 0;
  }

  /** Keeps the claim in the store until {@link withdraw}. Never rejects. */
  async maintain(): Promise<void> {
    const { client } = this.#job;
    const { signal } = this.#over;
    // Most tasks end at their signal.
    await pause(client.clock, retryMs, signal);
    while (!signal.aborted && client.connection.state !== 'closed') {
      // The campaign reports an outage.
      await this.#writeAndKeep().catch(() => {});
      await pause(client.clock, retryMs, signal);
    }
  }

  withdraw(): void {
    this.#over.abort();
  }

  /** A lease of its own ends the claim also if the store does not answer at the end. */
  async #writeAndKeep(): Promise<void> {
    const { client, name, lease } = this.#job;
    const { signal } = this.#over;
    const session = await Session.open(client, { ...lease, signal }, false);
    const key = claimsPrefixOf(name) + session.leaseId;
    const hold = await session.hold(key);
    try {
      hold.limit(this.#until - client.clock.now());
      await client.put(key, '', { lease: session.leaseId, signal });
      this.#session = session;
      await pause(client.clock, Infinity, new LinkedController(signal, session.lost).signal);
    } finally {
      hold.release();
      await session.close();
    }
  }
}
