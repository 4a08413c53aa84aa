import { type Client, DeniedError, LockstepError, pause } from '@lockstep/client';
import { Election } from '@lockstep/election';
import { storeFullWarning } from '../coordinator/coordinator-state.ts';
import { notifiedKinds } from '../policy/alerts/history-kinds.ts';
import { FleetKeys } from '../policy/records/keys.ts';
import { readWebhooks, type StoredWebhooks } from '../store/webhook-urls.ts';
import type { NotificationCounts } from './notification.ts';
import { notificationOf } from './notification.ts';
import { totalCounts, Webhook, webhookDefaults } from './webhook.ts';
import type { Post } from './webhook-post.ts';

export interface MessengerOptions {
  /** The fleet's name in the store. Default `reboot`. */
  readonly fleet?: string | undefined;
  /** This process's name, as passed to `coordinate`. */
  readonly identity?: string | undefined;
  /** Called with each error message. */
  readonly onTrouble?: ((message: string) => void) | undefined;
  /** Sends one message. Defaults to an HTTP POST. */
  readonly post?: Post | undefined;
}

const pollMs = 15_000;
/**
 * How long the store must be unavailable before webhooks are notified: longer than the reboot of a
 * host that runs the only member.
 */
const outageMs = 5 * 60_000;
/**
 * The delay between outage reports from successive coordinator candidates, which can't see each
 * other's reports without the store. The first two have no delay, because one may have died with
 * the store.
 */
const staggerMs = 30 * 60_000;

/** What this process knew when the store last worked. */
interface LastContact {
  readonly at: number;
  /**
   * How many `staggerMs` intervals this process waits, based on its position among the coordinator
   * candidates.
   */
  readonly rank: number;
  /**
   * The coordinator's fencing token, which gives every process the same ID for the next outage
   * notification.
   */
  readonly term: string;
}

/**
 * Sends notifications to a fleet's webhooks; pass it to `coordinate`. Every coordinator candidate
 * caches the URLs so that it can report a prolonged store outage, but only one sends regular
 * notifications.
 *
 * The sender is elected separately from the coordinator, so notifications continue regardless of
 * which process coordinates, and a sender behind a firewall can step down.
 */
export class Messenger {
  readonly #client: Client;
  readonly #keys: FleetKeys;
  readonly #options: MessengerOptions & { readonly fleet: string; readonly identity: string };
  #webhooks = new Map<string, Webhook>();
  #contact: LastContact | undefined;
  /**
   * The outage that each webhook has been notified of, identified by the last contact before it.
   */
  readonly #reported = new WeakMap<Webhook, LastContact>();
  #lastError = '';

  constructor(client: Client, options: MessengerOptions = {}) {
    const { fleet = 'reboot', identity = '' } = options;
    this.#client = client;
    this.#keys = new FleetKeys(fleet);
    this.#options = { ...options, fleet, identity };
  }

  /** The notification counts across all webhooks; undefined if none is configured. */
  get counts(): NotificationCounts | undefined {
    return this.#webhooks.size === 0
      ? undefined
      : totalCounts([...this.#webhooks.values()].map(({ counts }) => counts));
  }

  /** Runs until the signal aborts or the client is closed. */
  async run(signal: AbortSignal): Promise<void> {
    const senders = new Map<Webhook, Sender>();
    try {
      while (!signal.aborted) {
        const fault = await this.#poll(signal);
        if (signal.aborted) return;
        await this.#updateSenders(senders);
        if (fault !== undefined) await this.#reportOutage(fault, signal);
        else await this.#reportRecovery(signal);
        await pause(this.#client.clock, pollMs, signal);
      }
    } catch (error) {
      if (!signal.aborted && !isClosed(error)) throw error;
    } finally {
      await Promise.all([...senders.values()].map((sender) => sender.stop()));
    }
  }

  /** Reads the webhooks. @returns why the store is unavailable, if it is. */
  async #poll(signal: AbortSignal): Promise<string | undefined> {
    const client = this.#client;
    try {
      this.#setWebhooks(await readWebhooks(client, this.#keys, { signal }));
      if (this.#webhooks.size === 0) return undefined;
      const full = await storeFullWarning(client, { signal });
      if (full !== undefined) return full;
      const candidates = await new Election(client, this.#keys.coordinator).candidates({ signal });
      const position = candidates.findIndex(({ identity }) => identity === this.#options.identity);
      this.#contact = {
        at: client.clock.now(),
        rank: Math.max(0, position - 1),
        term: String(candidates[0]?.token ?? 0),
      };
      return undefined;
    } catch (error) {
      if (!(error instanceof LockstepError) || isClosed(error)) throw error;
      // Log only missing permissions and invalid settings. The coordinator already reports an
      // unreachable store.
      if (error instanceof DeniedError)
        this.#reportError(
          `cannot send notifications because the user is not allowed to read ${this.#keys.webhooks}`,
        );
      else if (error.code === 'invalid_params') this.#reportError(error.message);
      return error.message;
    }
  }

  #setWebhooks({ urls, revision: since }: StoredWebhooks): void {
    const { fleet, post } = this.#options;
    const onTrouble = (message: string): void => this.#reportError(message);
    const settings = { ...webhookDefaults, fleet, kinds: notifiedKinds, since, post, onTrouble };
    const webhookOf = (url: string): Webhook =>
      this.#webhooks.get(url) ?? new Webhook(this.#client, this.#keys, url, settings);
    this.#webhooks = new Map(urls.map((url) => [url, webhookOf(url)]));
  }

  async #updateSenders(senders: Map<Webhook, Sender>): Promise<void> {
    const wanted = new Set(this.#webhooks.values());
    for (const [webhook, sender] of senders) {
      if (wanted.delete(webhook)) continue;
      senders.delete(webhook);
      await sender.stop();
    }
    for (const webhook of wanted) senders.set(webhook, this.#start(webhook));
  }

  #start(webhook: Webhook): Sender {
    const over = new AbortController();
    const onTrouble = (message: string): void => this.#reportError(`notifications: ${message}`);
    const running = webhook
      .run({ identity: this.#options.identity, signal: over.signal, onTrouble })
      .catch((error: unknown) => {
        if (!isClosed(error)) onTrouble(String(error));
      });
    return {
      stop: () => {
        over.abort();
        return running;
      },
    };
  }

  /**
   * Notifies the webhooks of a prolonged store outage. Each is tried once per poll until it accepts
   * or rejects the message.
   */
  async #reportOutage(fault: string, signal: AbortSignal): Promise<void> {
    const contact = this.#contact;
    if (contact === undefined) return;
    const { clock } = this.#client;
    if (clock.now() < contact.at + outageMs + contact.rank * staggerMs) return;
    const { fleet, identity } = this.#options;
    const minutes = Math.round((clock.now() - contact.at) / 60_000);
    const reason = `the store has been unavailable to ${identity || 'a coordinator'} for ${minutes} min: ${fault}`;
    const entry = { kind: 'stands still', at: clock.wall(), by: 'coordinator', reason } as const;
    const message = notificationOf(fleet, `${fleet}.outage/${contact.term}`, entry);
    await Promise.all(
      [...this.#webhooks.values()].map(async (webhook) => {
        if (this.#reported.get(webhook) === contact) return;
        if (await webhook.delivery.tryOnce(message, signal)) this.#reported.set(webhook, contact);
      }),
    );
  }

  /** A webhook that gets only incidents has no routine messages to show that the store is back. */
  async #reportRecovery(signal: AbortSignal): Promise<void> {
    const { fleet } = this.#options;
    for (const webhook of this.#webhooks.values()) {
      const outage = this.#reported.get(webhook);
      if (outage === undefined) continue;
      await webhook.alerts.readPolicy(signal).catch(() => {});
      const [at, reason] = [this.#client.clock.wall(), 'the store is available again'];
      const entry = { kind: 'resolved', at, by: 'coordinator', reason } as const;
      const message = notificationOf(fleet, `${fleet}.outage/${outage.term}/resolved`, entry);
      if (!webhook.alerts.isEnabled || (await webhook.delivery.tryOnce(message, signal)))
        this.#reported.delete(webhook);
    }
  }

  #reportError(message: string): void {
    if (message !== this.#lastError) this.#options.onTrouble?.(message);
    this.#lastError = message;
  }
}

interface Sender {
  stop(): Promise<void>;
}

function isClosed(error: unknown): boolean {
  return error instanceof LockstepError && error.code === 'closed';
}
