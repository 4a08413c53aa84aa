import { setTimeout as sleep } from 'node:timers/promises';
import { Client } from '@lockstep/client';
import { LiveDocument } from '@lockstep/config';
import { PeriodicJob } from '@lockstep/election';
import { Mutex } from '@lockstep/locks';

const replicas = ['shop-1', 'shop-2', 'shop-3'];
const folder = 'shop/';
const reportEveryMs = 5_000;
const reportMs = 1_500;
/** How long a replica holds the lock: long enough for someone to take it away in the console. */
const invoiceMs = 60_000;

/** Members reject any write to the folder that violates this JSON Schema. */
const schema = {
  properties: {
    banner: { type: 'string' },
    checkout: {
      properties: {
        enabled: { type: 'boolean' },
        pool: { type: 'integer', minimum: 1, maximum: 100 },
      },
      additionalProperties: false,
    },
  },
  additionalProperties: false,
};

/**
 * The settings to write at startup. Some are overwritten, so that the console has a history to show
 * and undo.
 */
const changes = [
  ['banner', 'Welcome'],
  ['checkout/enabled', 'true'],
  ['checkout/pool', '10'],
  ['checkout/pool', '25'],
  ['banner', 'Free shipping today'],
] as const;

/**
 * Three replicas of a service, each with a client of its own. They share a job and a lock, and
 * follow their settings.
 */
export class Shop {
  readonly #clients: readonly Client[];
  readonly #say: (line: string) => void;

  constructor(endpoints: readonly string[], say: (line: string) => void) {
    this.#clients = replicas.map(() => new Client({ endpoints }));
    this.#say = say;
  }

  /**
   * Resolves once the settings are written and watched. The job and the lock run until
   * {@link stop}.
   */
  async start(): Promise<void> {
    const [first] = this.#clients as [Client];
    // This is the key that `lockstep schema set` writes.
    await first.put(`.lockstep-schema/${folder}`, JSON.stringify(schema));
    for (const [name, value] of changes) await first.put(folder + name, value);
    const settings = await LiveDocument.open(first, folder);
    settings.onChange((value) => this.#say(`The shop now uses ${JSON.stringify(value)}`));
    for (const [at, client] of this.#clients.entries()) {
      const identity = replicas[at];
      const task = ({ signal }: { readonly signal: AbortSignal }): Promise<void> =>
        sleep(reportMs, undefined, { signal });
      // Ignore errors, because the console shows failed runs.
      void new PeriodicJob(client, 'sales-report', { everyMs: reportEveryMs, identity, task }).run({
        onError: () => {},
      });
      void writeInvoices(client, identity);
    }
  }

  async stop(): Promise<void> {
    await Promise.all(this.#clients.map((client) => client.close({ drainMs: 0 })));
  }
}

async function writeInvoices(client: Client, identity: string | undefined): Promise<void> {
  const mutex = new Mutex(client, 'invoices', { identity });
  while (!client.closing.aborted) {
    // Queue again after an error, because someone may have taken the lock away in the console.
    await mutex
      .run(({ signal }) => sleep(invoiceMs, undefined, { signal }))
      .catch(() => sleep(100));
  }
}
