import { type Client, pause } from '@lockstep/client';
import { backoffMs } from '@lockstep/client/internal';
import { durationText } from '../policy/duration-text.ts';
import type { FleetKeys } from '../policy/records/keys.ts';
import type { Notification, NotificationCounts } from './notification.ts';
import { DeliveryRecord } from './webhook-delivery-record.ts';
import { httpPost, type Post, type PostFailure } from './webhook-post.ts';

export interface DeliverySettings {
  readonly timeoutMs: number;
  /**
   * The maximum delay of the first retry. It doubles with each further retry up to `backoffMaxMs`.
   * The actual delay is random.
   */
  readonly backoffMs: number;
  readonly backoffMaxMs: number;
  readonly onTrouble: (message: string) => void;
  readonly post?: Post | undefined;
}

/** The process that has been elected to send a webhook's messages. */
export interface Sender {
  readonly identity: string;
  /** Lets another process take over. */
  resign(): void;
}

/** Failures shorter than this aren't recorded, because the message will probably still arrive. */
const failureGraceMs = 30_000;
/** A process that cannot reach the receiver for this time lets another one try. */
const resignAfterMs = 2 * 60_000;

/** Posts messages to one URL, retries them with backoff, and records lasting failures in the store. */
export class WebhookDelivery {
  readonly #clock: Client['clock'];
  readonly #url: URL;
  readonly #settings: DeliverySettings;
  readonly #record: DeliveryRecord;
  #sent = 0;
  #failed = 0;
  #refused = 0;

  constructor(client: Client, keys: FleetKeys, url: URL, settings: DeliverySettings) {
    this.#clock = client.clock;
    this.#url = url;
    this.#settings = settings;
    this.#record = new DeliveryRecord(client, keys, url);
  }

  get counts(): Omit<NotificationCounts, 'lost'> {
    return { sent: this.#sent, failed: this.#failed, refused: this.#refused };
  }

  /**
   * Sends a message that is not in the history. Needs no store.
   * @returns false if it is worth another attempt.
   */
  async tryOnce(message: Notification, signal: AbortSignal): Promise<boolean> {
    const fault = await this.#post(message, signal);
    if (fault === undefined) return true;
    this.#settings.onTrouble(
      `"${message.kind}" notification to ${this.#url.origin} failed: ${fault.why}`,
    );
    return fault.isPermanent;
  }

  /** Sends a message until the receiver accepts or rejects it. @throws the signal's reason. */
  async deliver(message: Notification, sender: Sender, signal: AbortSignal): Promise<boolean> {
    const { backoffMs: firstMs, backoffMaxMs, onTrouble } = this.#settings;
    const clock = this.#clock;
    const startedAt = clock.now();
    for (let attempt = 0; ; attempt++) {
      const fault = await this.#post(message, signal);
      signal.throwIfAborted();
      if (fault === undefined) {
        this.#sent++;
        await this.#record.arrived({ signal }).catch(() => {});
        return true;
      }
      this.#failed++;
      // Record a permanent or prolonged failure. Ignore store errors, which would otherwise cause a
      // duplicate message.
      if (fault.isPermanent || clock.now() >= startedAt + failureGraceMs)
        await this.#record.failed(fault, sender.identity, { signal }).catch(() => {});
      const where = `"${message.kind}" notification to ${this.#url.origin}`;
      if (fault.isPermanent) {
        this.#refused++;
        onTrouble(`${where} was rejected and has been dropped: ${fault.why}`);
        return false;
      }
      if (attempt === 0) onTrouble(`${where} failed and will be retried: ${fault.why}`);
      const longest = backoffMs(attempt, firstMs, backoffMaxMs);
      await pause(clock, Math.max(longest * clock.random(), fault.retryAfterMs ?? 0), signal);
      if (clock.now() >= startedAt + resignAfterMs) sender.resign();
      signal.throwIfAborted();
    }
  }

  /**
   * Makes one attempt to send the message, with a timeout. Returns undefined if the receiver
   * accepted it.
   */
  async #post(message: Notification, signal: AbortSignal): Promise<PostFailure | undefined> {
    const { timeoutMs, post = httpPost } = this.#settings;
    const ending = new AbortController();
    const end = (): void =>
      ending.abort(new Error(`no response within ${durationText(timeoutMs)}`));
    const cancelTimer = this.#clock.after(timeoutMs, end);
    signal.addEventListener('abort', end);
    try {
      signal.throwIfAborted();
      return await post(this.#url, message, ending.signal);
    } finally {
      cancelTimer();
      signal.removeEventListener('abort', end);
    }
  }
}
