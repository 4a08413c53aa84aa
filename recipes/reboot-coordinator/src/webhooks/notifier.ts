import type { Client } from '@lockstep/client';
import { invalid } from '@lockstep/client/internal';
import { notifiedKinds } from '../policy/alerts/history-kinds.ts';
import { FleetKeys } from '../policy/records/keys.ts';
import type { HistoryKind } from '../policy/records/record-types.ts';
import type { NotificationCounts } from './notification.ts';
import { totalCounts, Webhook, webhookDefaults } from './webhook.ts';

export interface NotifierOptions {
  /** The URLs of the webhooks. Each gets all notifications, independently of the others. */
  readonly urls: readonly string[];
  /** The fleet's name in the store. Default `reboot`. */
  readonly fleet?: string | undefined;
  /** The kinds of history rows to send. Default {@link notifiedKinds}. */
  readonly kinds?: readonly HistoryKind[] | undefined;
  /** The timeout of a request. Default 10 s. */
  readonly timeoutMs?: number | undefined;
  /** The maximum delay of the first retry, which doubles with each further retry. Default 1 s. */
  readonly backoffMs?: number | undefined;
  /** The maximum delay of any retry. Default 1 min. */
  readonly backoffMaxMs?: number | undefined;
  /** The name of this candidate in `lockstep inspect election`. */
  readonly identity?: string | undefined;
  /** Called with the message of each error. */
  readonly onTrouble?: ((message: string, error?: unknown) => void) | undefined;
}

/**
 * Sends the history of a fleet to webhooks: each row at least once and in order. If several
 * processes have the same URL, one of them is elected to send. Rows are read from the store, so a
 * slow webhook does not delay coordinators, agents or operators.
 *
 * Rows that are deleted from the history before a webhook accepts them are only counted.
 */
export class Notifier {
  readonly #webhooks: readonly Webhook[];
  readonly #identity: string;
  readonly #onTrouble: (message: string, error?: unknown) => void;

  /** @throws InvalidError when a URL is invalid, or given twice. */
  constructor(client: Client, options: NotifierOptions) {
    const {
      fleet = 'reboot',
      kinds = notifiedKinds,
      timeoutMs = webhookDefaults.timeoutMs,
    } = options;
    const {
      backoffMs = webhookDefaults.backoffMs,
      backoffMaxMs = webhookDefaults.backoffMaxMs,
      onTrouble = () => {},
    } = options;
    this.#identity = options.identity ?? '';
    this.#onTrouble = onTrouble;
    const settings = { fleet, kinds, timeoutMs, backoffMs, backoffMaxMs, onTrouble };
    const keys = new FleetKeys(fleet);
    this.#webhooks = options.urls.map((url) => new Webhook(client, keys, url, settings));
    const elections = new Set(this.#webhooks.map(({ election }) => election));
    if (elections.size < this.#webhooks.length)
      throw invalid('the same webhook is specified twice; remove one');
  }

  /** Counts since the start of this process. Only `lost` includes the counts of other processes. */
  get counts(): NotificationCounts {
    return totalCounts(this.#webhooks.map(({ counts }) => counts));
  }

  /** Runs until the signal aborts. @throws ClosedError when the client is closed. */
  async run(signal: AbortSignal): Promise<void> {
    const options = { signal, identity: this.#identity, onTrouble: this.#onTrouble };
    await Promise.all(this.#webhooks.map((webhook) => webhook.run(options)));
  }
}
