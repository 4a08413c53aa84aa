import { type Client, type KeyValue, LockstepError, pause } from '@lockstep/client';
import { LinkedController } from '@lockstep/client/internal';
import { type ElectedOptions, whileElected } from '../coordinator/while-elected.ts';
import type { FleetKeys } from '../policy/records/keys.ts';
import type { HistoryKind } from '../policy/records/record-types.ts';
import { FleetClock } from '../store/fleet-clock.ts';
import { recordText } from '../store/fleet-feed.ts';
import { parseCursor, parseEntry } from '../store/reboot-history.ts';
import { webhookUrl } from '../store/webhook-urls.ts';
import type { NotificationCounts } from './notification.ts';
import { notificationOf } from './notification.ts';
import { Deduplicator } from './notification-deduplicator.ts';
import { alertCheckMs, WebhookAlerts } from './webhook-alerts.ts';
import { type DeliverySettings, type Sender, WebhookDelivery } from './webhook-delivery.ts';
import { hashOf } from './webhook-delivery-record.ts';

export interface WebhookSettings extends DeliverySettings {
  readonly fleet: string;
  readonly kinds: readonly HistoryKind[];
  /**
   * For a new URL, the revision after which rows are sent. Defaults to the revision at process
   * startup.
   */
  readonly since?: number | undefined;
}

/**
 * The page size for reading the history. It exceeds the number of rows in any transaction, so that
 * each page completes a revision.
 */
const pageRows = 200;
/** The delay after an event, to read further events in the same request. */
const batchDelayMs = 100;
const retryMs = 1_000;

export const webhookDefaults = {
  timeoutMs: 10_000,
  backoffMs: 1_000,
  backoffMaxMs: 60_000,
} as const;

/**
 * Sends the history to one URL. A cursor in the store has the revision up to which the receiver has
 * accepted all rows, so that another process can continue from there.
 */
export class Webhook {
  /** The name of the election that chooses this URL's sender. */
  readonly election: string;
  readonly alerts: WebhookAlerts;
  readonly delivery: WebhookDelivery;
  readonly #url: URL;
  readonly #client: Client;
  readonly #keys: FleetKeys;
  readonly #settings: WebhookSettings;
  readonly #hash: string;
  readonly #deduplicator = new Deduplicator();
  readonly #startedAt: number;
  #sender: Sender = { identity: '', resign: () => {} };
  #lost = 0;

  /** @throws InvalidError when the URL is invalid. */
  constructor(client: Client, keys: FleetKeys, url: string, settings: WebhookSettings) {
    this.#client = client;
    this.#keys = keys;
    this.#url = webhookUrl(url);
    this.#settings = settings;
    this.#startedAt = client.clock.now();
    this.alerts = new WebhookAlerts(client, settings.fleet, settings.kinds);
    this.#hash = hashOf(this.#url);
    this.delivery = new WebhookDelivery(client, keys, this.#url, settings);
    this.election = `${settings.fleet}.notifier.${this.#hash}`;
  }

  get counts(): NotificationCounts {
    return { ...this.delivery.counts, lost: this.#lost };
  }

  /**
   * Sends the history while this process is elected, until the signal aborts. Retries after errors
   * of the store and the receiver.
   * @throws ClosedError when the client is closed.
   */
  async run(options: ElectedOptions): Promise<void> {
    for (let hasResigned = true; hasResigned && !options.signal.aborted;) {
      const over = new AbortController();
      this.#sender = { identity: options.identity ?? '', resign: () => over.abort() };
      await new LinkedController(options.signal, over.signal).during((signal) =>
        whileElected(this.#client, this.election, { ...options, signal }, (term) =>
          this.#lead(term),
        ),
      );
      hasResigned = over.signal.aborted;
    }
  }

  async #lead(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      try {
        await this.#follow(signal);
      } catch (error) {
        if (signal.aborted) return;
        if (!(error instanceof LockstepError) || error.code === 'closed') throw error;
        this.#settings.onTrouble(`notifications to ${this.#url.origin}: ${error.message}`);
        await pause(this.#client.clock, retryMs, signal);
      }
    }
  }

  async #follow(signal: AbortSignal): Promise<void> {
    const { clock } = this.#client;
    const watch = this.#client.watch({
      prefix: this.#keys.history,
      noDelete: true,
      keysOnly: true,
      overflow: 'latest',
      progressNotify: true,
      signal,
    });
    try {
      const updates = watch.batches();
      let update = updates.next();
      update.catch(() => {});
      // The watch reports only new rows. Earlier rows are read by `#catchUp`.
      await watch.ready();
      let cursor = await this.#loadCursor(signal);
      for (;;) {
        cursor = await this.#catchUp(cursor, signal);
        await this.#reconcileUntil(update, cursor, signal);
        await update;
        update = updates.next();
        update.catch(() => {});
        await pause(clock, batchDelayMs, signal);
        signal.throwIfAborted();
      }
    } finally {
      watch.close();
    }
  }

  /** Sends the alerts and resolutions that no history row brings, until the history changes. */
  async #reconcileUntil(
    update: Promise<unknown>,
    cursor: number,
    signal: AbortSignal,
  ): Promise<void> {
    const { alerts } = this;
    const updated = new AbortController();
    const wake = (): void => updated.abort();
    update.then(wake, wake);
    while (alerts.isActive && !updated.signal.aborted) {
      const before = JSON.stringify(alerts.stored);
      for await (const [id, entry] of alerts.due(signal)) {
        const message = notificationOf(this.#settings.fleet, id, entry);
        await this.delivery.deliver(message, this.#sender, signal);
        this.#deduplicator.add(entry);
      }
      this.#deduplicator.resetBeside(alerts.soleHolds);
      if (JSON.stringify(alerts.stored) !== before) await this.#saveCursor(cursor, signal);
      await pause(this.#client.clock, alertCheckMs, updated.signal);
    }
  }

  /** Returns the cursor, and stores one for a new URL. */
  async #loadCursor(signal: AbortSignal): Promise<number> {
    const reply = await this.#client.range(this.#keys.notified(this.#hash), { signal });
    const [kv] = reply.kvs;
    const revision = kv === undefined ? undefined : parseCursor(kv);
    if (kv !== undefined) this.alerts.restore(recordText(kv));
    if (revision !== undefined) return revision;
    const first =
      this.#settings.since ?? (await this.#revisionAtStart(reply.header.revision, signal));
    await this.#saveCursor(first, signal);
    return first;
  }

  /** Returns the revision at process startup. The store may have been denying access since then. */
  async #revisionAtStart(current: number, signal: AbortSignal): Promise<number> {
    const clock = new FleetClock(this.#client);
    await clock.sync({ signal });
    const startedAt = clock.now() - (this.#client.clock.now() - this.#startedAt);
    let revision = current;
    for (;;) {
      const { kvs, more } = await this.#client.range(
        { prefix: this.#keys.history },
        {
          maxModRevision: revision,
          sortTarget: 'mod',
          sortOrder: 'descend',
          limit: pageRows,
          signal,
        },
      );
      for (const kv of kvs) {
        if ((parseEntry(kv)?.at ?? 0) < startedAt) return revision;
        revision = kv.modRevision - 1;
      }
      if (!more) return revision;
    }
  }

  async #saveCursor(revision: number, signal: AbortSignal): Promise<void> {
    const value = JSON.stringify({ revision, to: this.#url.origin, ...this.alerts.stored });
    await this.#client.put(this.#keys.notified(this.#hash), value, { signal });
  }

  /** Sends all rows after the cursor. @returns the new cursor. */
  async #catchUp(from: number, signal: AbortSignal): Promise<number> {
    let cursor = from;
    for (;;) {
      const { kvs, more } = await this.#client.range(
        { prefix: this.#keys.history },
        {
          minModRevision: cursor + 1,
          sortTarget: 'mod',
          sortOrder: 'ascend',
          limit: pageRows,
          signal,
        },
      );
      await this.#readLost(signal);
      await this.alerts.readPolicy(signal);
      const end = kvs.at(-1)?.modRevision;
      if (end === undefined) return cursor;
      for (const [at, kv] of kvs.entries()) {
        // Leave the page's last revision for the next page, because more of its rows may follow.
        if (more && kv.modRevision === end) break;
        await this.#send(kv, signal);
        if (kvs[at + 1]?.modRevision === kv.modRevision) continue;
        cursor = kv.modRevision;
        if (this.#isSelected(kv)) await this.#saveCursor(cursor, signal);
      }
      if (!more) {
        await this.#saveCursor(cursor, signal);
        return cursor;
      }
    }
  }

  #isSelected(kv: KeyValue): boolean {
    const entry = parseEntry(kv);
    return entry !== undefined && this.#settings.kinds.includes(entry.kind);
  }

  async #send(kv: KeyValue, signal: AbortSignal): Promise<void> {
    const entry = parseEntry(kv);
    if (entry === undefined || this.#deduplicator.isRepeated(entry)) return;
    if (!this.#settings.kinds.includes(entry.kind) || !(await this.alerts.accepts(entry, signal))) {
      this.#deduplicator.resetAfter(entry);
      return;
    }
    const message = notificationOf(this.#settings.fleet, kv.key, entry);
    if (!(await this.delivery.deliver(message, this.#sender, signal))) return;
    this.#deduplicator.add(entry);
    this.alerts.sent(kv.key, entry);
  }

  async #readLost(signal: AbortSignal): Promise<void> {
    const kv = await this.#client.get(this.#keys.untold(this.#hash), { signal });
    this.#lost = Number(kv?.wireValue) || 0;
  }
}

export function totalCounts(all: readonly NotificationCounts[]): NotificationCounts {
  const sum = (name: keyof NotificationCounts): number =>
    all.reduce((total, counts) => total + counts[name], 0);
  return { sent: sum('sent'), failed: sum('failed'), refused: sum('refused'), lost: sum('lost') };
}
