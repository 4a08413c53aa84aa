import { createHash } from 'node:crypto';
import { type Client, type KeyValue, LockstepError, pause } from '@lockstep/client';
import { backoffMs, invalid } from '@lockstep/client/internal';
import type { FleetKeys } from '../../policy/keys.ts';
import type { HistoryEntry, HistoryKind } from '../../policy/records.ts';
import { FleetClock } from '../../store/fleet-clock.ts';
import { entryIn, revisionIn } from '../../store/history.ts';
import { durationText } from '../host/sentence.ts';
import { isSuccess, reasonOf } from '../http-request.ts';
import type { NotificationCounts } from './metrics.ts';
import { type Notification, notificationOf } from './notification.ts';
import { requestByRoute } from './proxied-request.ts';

export interface WebhookSettings {
  readonly fleet: string;
  readonly kinds: readonly HistoryKind[];
  readonly timeoutMs: number;
  /**
   * The maximum delay of the first retry. It doubles with each further retry up to `backoffMaxMs`. The actual delay is
   * random.
   */
  readonly backoffMs: number;
  readonly backoffMaxMs: number;
  readonly onTrouble: (message: string) => void;
}

/** More than the maximum number of rows in a transaction, so that each page completes a revision. */
const pageRows = 200;
/** The delay after an event, to read further events in the same request. */
const gatherMs = 100;
const retryMs = 1_000;
const retryAfterMsMax = 3_600_000;

/**
 * Sends the history to one URL. A cursor in the store has the revision up to which the receiver has accepted all rows,
 * so that another process can continue from there.
 */
export class Webhook {
  /** The name of the election of the process that sends to this URL. */
  readonly election: string;
  readonly #url: URL;
  readonly #client: Client;
  readonly #keys: FleetKeys;
  readonly #settings: WebhookSettings;
  readonly #hash: string;
  readonly #repetitions = new Repetitions();
  readonly #startedAt: number;
  #sent = 0;
  #failed = 0;
  #refused = 0;
  #lost = 0;

  /** @throws InvalidError when the URL is invalid. */
  constructor(client: Client, keys: FleetKeys, url: string, settings: WebhookSettings) {
    this.#client = client;
    this.#keys = keys;
    this.#url = webhookUrl(url);
    this.#settings = settings;
    this.#startedAt = client.clock.now();
    // The URL may contain a secret, so only its hash is used in keys.
    this.#hash = createHash('sha256').update(this.#url.href).digest('hex').slice(0, 16);
    this.election = `${settings.fleet}.notifier.${this.#hash}`;
  }

  get counts(): NotificationCounts {
    return { sent: this.#sent, failed: this.#failed, refused: this.#refused, lost: this.#lost };
  }

  /**
   * Runs until the signal aborts. Retries after errors of the store and the receiver.
   * @throws ClosedError when the client is closed.
   */
  async run(signal: AbortSignal): Promise<void> {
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
      let cursor = await this.#cursor(signal);
      for (;;) {
        cursor = await this.#catchUp(cursor, signal);
        await update;
        update = updates.next();
        update.catch(() => {});
        await pause(clock, gatherMs, signal);
        signal.throwIfAborted();
      }
    } finally {
      watch.close();
    }
  }

  /** Returns the cursor. For a new URL, only the rows since the start of this process are sent. */
  async #cursor(signal: AbortSignal): Promise<number> {
    const reply = await this.#client.range(this.#keys.notified(this.#hash), { signal });
    const [kv] = reply.kvs;
    const revision = kv === undefined ? undefined : revisionIn(kv);
    if (revision !== undefined) return revision;
    const first = await this.#revisionAtStart(reply.header.revision, signal);
    await this.#saveCursor(first, signal);
    return first;
  }

  /** Returns the revision at the start of this process. Until now, the store may have refused the user. */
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
        if ((entryIn(kv)?.at ?? 0) < startedAt) return revision;
        revision = kv.modRevision - 1;
      }
      if (!more) return revision;
    }
  }

  async #saveCursor(revision: number, signal: AbortSignal): Promise<void> {
    const value = JSON.stringify({ revision, to: this.#url.origin });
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
      const end = kvs.at(-1)?.modRevision;
      if (end === undefined) return cursor;
      for (const [at, kv] of kvs.entries()) {
        // The last revision of a page may continue on the next page: send it from there.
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
    const entry = entryIn(kv);
    return entry !== undefined && this.#settings.kinds.includes(entry.kind);
  }

  async #send(kv: KeyValue, signal: AbortSignal): Promise<void> {
    const entry = entryIn(kv);
    if (entry === undefined || this.#repetitions.isRepeated(entry)) return;
    if (!this.#settings.kinds.includes(entry.kind)) {
      this.#repetitions.add(entry);
      return;
    }
    const { fleet, backoffMs: firstMs, backoffMaxMs, onTrouble } = this.#settings;
    const message = notificationOf(fleet, kv.key, entry);
    const { clock } = this.#client;
    for (let attempt = 0; ; attempt++) {
      const fault = await this.#post(message, signal);
      signal.throwIfAborted();
      if (fault === undefined) {
        this.#sent++;
        this.#repetitions.add(entry);
        return;
      }
      this.#failed++;
      const where = `notification of "${entry.kind}" to ${this.#url.origin}`;
      if (fault.isPermanent) {
        this.#refused++;
        onTrouble(`${where} was refused and dropped: ${fault.why}`);
        return;
      }
      if (attempt === 0) onTrouble(`${where} failed and will be retried: ${fault.why}`);
      const longest = backoffMs(attempt, firstMs, backoffMaxMs);
      await pause(clock, Math.max(longest * clock.random(), fault.retryAfterMs ?? 0), signal);
      signal.throwIfAborted();
    }
  }

  /** Returns undefined if the receiver has accepted the message. */
  async #post(message: Notification, signal: AbortSignal): Promise<Fault | undefined> {
    const { timeoutMs } = this.#settings;
    const ending = new AbortController();
    const end = (): void => ending.abort(new Error(`no answer within ${durationText(timeoutMs)}`));
    const cancelTimer = this.#client.clock.after(timeoutMs, end);
    signal.addEventListener('abort', end);
    try {
      signal.throwIfAborted();
      const response = await requestByRoute(this.#url, {
        headers: { 'content-type': 'application/json' },
        body: JSON.stringify(webhookBody(this.#url, message)),
        signal: ending.signal,
      });
      response.destroy();
      if (isSuccess(response)) return undefined;
      const { statusCode: status = 0 } = response;
      // A redirect is permanent too, because the operator has not configured its target.
      const isPermanent = status < 500 && ![408, 425, 429].includes(status);
      const retryAfterMs = retryAfterIn(response.headers['retry-after']);
      return { why: `status ${status}`, isPermanent, retryAfterMs };
    } catch (error) {
      return { why: reasonOf(error), isPermanent: false };
    } finally {
      cancelTimer();
      signal.removeEventListener('abort', end);
    }
  }

  async #readLost(signal: AbortSignal): Promise<void> {
    const kv = await this.#client.get(this.#keys.untold(this.#hash), { signal });
    this.#lost = kv === undefined ? 0 : Number(kv.value);
  }
}

interface Fault {
  readonly why: string;
  readonly isPermanent: boolean;
  readonly retryAfterMs?: number | undefined;
}

/** Parses seconds or a date. At most an hour, so that a wrong date does not stop the notifications. */
function retryAfterIn(header: string | undefined): number | undefined {
  if (header === undefined) return undefined;
  const seconds = Number(header);
  const ms = Number.isNaN(seconds) ? Date.parse(header) - Date.now() : seconds * 1_000;
  return ms > 0 ? Math.min(ms, retryAfterMsMax) : undefined;
}

/** @throws InvalidError. */
export function webhookUrl(text: string): URL {
  let url: URL;
  try {
    url = new URL(text);
  } catch {
    throw invalid(
      `${JSON.stringify(text)} is not a URL; write one such as https://hooks.example/reboots`,
    );
  }
  if (url.protocol !== 'http:' && url.protocol !== 'https:') {
    throw invalid(
      `the URL of a webhook must begin with http: or https:, not ${url.protocol} (${url.host})`,
    );
  }
  if (url.username !== '' || url.password !== '') {
    throw invalid(
      'the URL of a webhook must not contain a user and password; put the secret into the path or query',
    );
  }
  return url;
}

const repeatAfterMs = 24 * 3_600_000;
const entriesMax = 20_000;
const endings: readonly HistoryKind[] = [
  'done',
  'released',
  'resumed',
  'ordered',
  'decommissioned',
  'confirmed',
];

/** Detects rows that say the same as one of the last 24 hours, such as those of a host whose drain always fails. */
class Repetitions {
  readonly #sent = new Map<string, HistoryEntry>();

  isRepeated(entry: HistoryEntry): boolean {
    const last = this.#sent.get(nameOf(entry));
    return last !== undefined && entry.at - last.at < repeatAfterMs;
  }

  /** Records a row. One that ends a reboot or a problem makes the earlier rows of its host, group or fleet new again. */
  add(entry: HistoryEntry): void {
    const { kind, host, group } = entry;
    if (!endings.includes(kind)) {
      if (this.#sent.size >= entriesMax) this.#sent.clear();
      this.#sent.set(nameOf(entry), entry);
      return;
    }
    for (const [name, sent] of this.#sent) {
      const isOther =
        host === undefined ? group !== undefined && sent.group !== group : sent.host !== host;
      if (!isOther) this.#sent.delete(name);
    }
  }
}

function nameOf({ kind, host, group, version, reason }: HistoryEntry): string {
  return JSON.stringify([kind, host, group, version, reason]);
}

/** The maximum length of a Discord message. */
const discordCharactersMax = 2_000;

/**
 * Returns the JSON body for a webhook. Chat services are recognised by the path of the URL, also behind a proxy. Slack,
 * Discord and Teams ignore the other fields; Google Chat refuses them.
 */
function webhookBody({ pathname }: URL, message: Notification): object {
  const { text } = message;
  if (/^\/services\/T\w+\/B\w+\//.test(pathname)) return { ...message, text: slackText(text) };
  if (/^\/api\/(v\d+\/)?webhooks\/\d+\//.test(pathname)) {
    const content = text.slice(0, discordCharactersMax);
    return { ...message, content, allowed_mentions: { parse: [] } };
  }
  if (/\/workflows\/\w+\/triggers\//.test(pathname)) {
    return { ...message, type: 'message', attachments: [teamsCard(text)] };
  }
  if (/^\/v1\/spaces\/[^/]+\/messages$/.test(pathname)) return { text };
  return message;
}

/** Escapes the characters that begin links and mentions. */
function slackText(text: string): string {
  return text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;');
}

function teamsCard(text: string): object {
  return {
    contentType: 'application/vnd.microsoft.card.adaptive',
    content: {
      $schema: 'http://adaptivecards.io/schemas/adaptive-card.json',
      type: 'AdaptiveCard',
      version: '1.4',
      body: [{ type: 'TextBlock', text, wrap: true }],
    },
  };
}
