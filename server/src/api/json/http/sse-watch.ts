import type { IncomingMessage, ServerResponse } from 'node:http';
import {
  type KeySelector,
  limits,
  RequestError,
  type ScanParams,
  type ScanResult,
  type WatchCreateParams,
  type WireBytes,
  type WireEvent,
} from '@lockstep/client/internal/protocol';
import { anyone, type Caller, withoutExpiry } from '../../../service/caller.ts';
import { streamHeaders } from '../../http-headers.ts';
import { largeBytes, SendBudgetShare } from '../../send-budget.ts';
import type { JsonApi } from '../json-api.ts';
import type { ConnectionWatches, NotificationSink } from '../watches.ts';
import { selectorsOf, type WatchQuery } from './watch-query.ts';

type StreamEnd = Parameters<NotificationSink['ended']>[1];

/**
 * Why a client must discard its values: it requested all of them, or the changes since its last
 * event are unavailable.
 */
type ResetReason = 'initial' | 'compacted' | 'replaced';

/**
 * Protocol [W-52]: one watch as Server-Sent Events. The id of each event is its revision, so a
 * browser that reconnects with Last-Event-ID resumes at the next revision.
 */
export class WatchStreamResponse {
  readonly #api: JsonApi;
  readonly #request: IncomingMessage;
  readonly #response: ServerResponse;
  readonly #watches: ConnectionWatches;
  readonly #unread: SendBudgetShare;
  #params: WatchCreateParams = {};
  #caller: Caller = anyone;
  #initial = false;
  /**
   * Appended to the revision in event IDs: the cluster and history IDs, which reveal a replaced
   * store on reconnect.
   */
  #idSuffix = '';
  #isBackpressured = false;
  #onWritable: (() => void) | undefined;

  constructor(api: JsonApi, request: IncomingMessage, response: ServerResponse) {
    this.#api = api;
    this.#request = request;
    this.#response = response;
    this.#unread = new SendBudgetShare(api.unread);
    this.#watches = api.openWatches({
      ready: () => this.#ready() && api.unread.canSend(this.#resume),
      events: (_ids, revision, body) =>
        this.#write(`${this.#idLine(revision)}data: {`, body, '}\n\n'),
      // Report progress with a bare ID, which advances the client's Last-Event-ID without firing an
      // event.
      progress: (_ids, revision) => this.#write(`: progress\n${this.#idLine(revision)}\n`),
      ended: (_id, end) => this.#ended(end),
    });
    response.on('drain', () => {
      this.#onWritable?.();
      if (!this.#isBackpressured) return;
      this.#isBackpressured = false;
      this.#watches.resume();
    });
    response.on('close', () => {
      this.#onWritable?.();
      this.#watches.close();
      this.#unread.close();
    });
  }

  readonly #resume = (): void => this.#watches.resume();

  /** @throws RequestError if the watch cannot start; nothing has been sent then. */
  async start({ params, initial }: WatchQuery, caller: Caller): Promise<void> {
    try {
      this.#params = { ...params, progressNotify: true };
      this.#caller = withoutExpiry(caller);
      this.#initial = initial;
      const last = parseEventId(this.#request.headers['last-event-id']);
      if (initial && last === undefined) return await this.#resync('initial');
      if (last !== undefined && (await this.#isStoreReplaced(last))) {
        return await this.#resync('replaced');
      }
      const resumed =
        last === undefined ? this.#params : { ...this.#params, startRevision: last.revision + 1 };
      await this.#watch(resumed, caller).catch((error: unknown) => {
        if (!isCompacted(error) || !this.#isEventSource) throw error;
        return this.#resync('compacted');
      });
    } catch (error) {
      this.#watches.close();
      throw error;
    }
  }

  heartbeat(): void {
    const { headersSent, writableEnded } = this.#response;
    if (headersSent && !writableEnded && this.#ready()) this.#write(': heartbeat\n\n');
  }

  stop(): void {
    this.#watches.stop();
    if (this.#response.headersSent) this.#response.end();
  }

  /**
   * Returns whether the store has lost its data, or was restored, since the client received its
   * last event.
   */
  async #isStoreReplaced(last: EventId): Promise<boolean> {
    // The client has received no event yet.
    if (last.revision < (this.#params.startRevision ?? 0)) return false;
    const known = this.#api.heartbeat();
    const isUnknown = last.historyId !== undefined && known.historyId === undefined;
    if (last.revision > known.revision || isUnknown) {
      const [selector = {}] = selectorsOf(this.#params);
      const params = { ...selector, keysOnly: true, limit: 1 };
      const { header } = await this.#api.call('kv.range', params, { caller: this.#caller });
      if (header.revision < last.revision) return true;
    }
    const { clusterId, historyId } = this.#api.heartbeat();
    return (
      (last.clusterId ?? clusterId) !== clusterId ||
      (last.historyId ?? historyId) !== (historyId ?? last.historyId)
    );
  }

  async #watch(params: WatchCreateParams, caller: Caller): Promise<void> {
    if (this.#isOver) return;
    let isWatching = false;
    await this.#watches.create(params, caller, ({ startRevision }) => {
      isWatching = true;
      const { clusterId, historyId = '' } = this.#api.heartbeat();
      // Without `initial`, the protocol promises a plain revision as the ID.
      this.#idSuffix = this.#initial ? `-${clusterId}-${historyId}` : '';
      // The id lets a client resume here if the connection breaks before the first event.
      this.#write(`: watching from ${startRevision}\n${this.#idLine(startRevision - 1)}\n`);
    });
    if (!isWatching && !this.#isOver) throw new RequestError('server_stopped');
  }

  /**
   * Resyncs the client: sends all selected keys, with `reset` on the first message, then watches
   * from their revision. The last event id stays the same until then, so a client that is
   * disconnected midway starts over.
   */
  async #resync(reason: ResetReason): Promise<void> {
    // Authorize all ranges first: once values are sent, it is too late for an error response.
    if (!this.#response.headersSent) await this.#watches.authorize(this.#params, this.#caller);
    while (!this.#isOver) {
      try {
        const revision = await this.#sendValues(reason);
        await this.#watch({ ...this.#params, startRevision: revision + 1 }, this.#caller);
        return;
      } catch (error) {
        // Retry if another compaction happened while the client was reading the values.
        if (!isCompacted(error)) throw error;
      }
    }
  }

  /**
   * Sends the current values of all selected keys, and returns the revision at which they were
   * read.
   */
  async #sendValues(reason: ResetReason): Promise<number> {
    let reset: { readonly reset?: ResetReason } = { reset: reason };
    let revision = 0;
    for (const selector of selectorsOf(this.#params)) {
      let after: WireBytes | undefined;
      do {
        await this.#waitForDrain();
        if (this.#isOver) return revision;
        const read = { ...selector, revision, after };
        const chunk = await this.#scan(read, reason);
        revision = chunk.revision;
        const events = this.#eventsOf(selector, chunk);
        if (events.length > 0 || reset.reset !== undefined) {
          this.#write(`data: ${JSON.stringify({ revision, events, ...reset })}\n\n`);
        }
        reset = {};
        after = chunk.more ? chunk.kvs.at(-1)?.key : undefined;
      } while (after !== undefined);
    }
    return revision;
  }

  /**
   * Reads one chunk of values. After a compaction, a serializable read is fresh enough, because
   * this member has applied the compacted revision.
   */
  #scan(read: ScanParams, reason: ResetReason) {
    const { keysOnly = false, minRevision = 0 } = this.#params;
    const options = { keysOnly, minRevision, serializable: reason === 'compacted' };
    const reserveAnswer = (bytes: number) => this.#api.unread.capacity(bytes, () => this.#isOver);
    const context = { caller: this.#caller, reserveAnswer };
    return this.#api.call('kv.scan', { ...read, ...options }, context);
  }

  #eventsOf({ key, rangeEnd }: KeySelector, { kvs, revision }: ScanResult): readonly WireEvent[] {
    const { noPut = false, noDelete = false } = this.#params;
    if (kvs.length > 0) return noPut ? [] : kvs.map((kv) => ({ type: 'put', kv }));
    if (key === undefined || rangeEnd !== undefined || noDelete) return [];
    return [
      {
        type: 'delete',
        kv: { key, value: '', createRevision: 0, modRevision: revision, version: 0 },
      },
    ];
  }

  /**
   * Whether the client looks like a browser's EventSource, which reconnects automatically, but only
   * after a 200 response.
   */
  get #isEventSource(): boolean {
    const { accept = '', 'last-event-id': lastEventId } = this.#request.headers;
    return lastEventId !== undefined || /\btext\/event-stream\b/i.test(accept);
  }

  get #isOver(): boolean {
    return this.#response.writableEnded || this.#response.destroyed;
  }

  /**
   * Resolves when the buffer has drained or the response has ended. Each stream has its own copy of
   * the values, so thousands of clients resyncing concurrently would otherwise use a lot of memory.
   */
  async #waitForDrain(): Promise<void> {
    while (!this.#isOver && this.#response.writableNeedDrain) {
      await new Promise<void>((resolve) => {
        this.#onWritable = resolve;
      });
    }
  }

  #ready(): boolean {
    if (this.#response.writableLength < limits.unsentBytesMax) return true;
    this.#isBackpressured = true;
    return false;
  }

  #idLine(revision: number): string {
    return `id: ${revision}${this.#idSuffix}\n`;
  }

  #write(...parts: readonly string[]): void {
    if (this.#isOver) return;
    if (!this.#response.headersSent) {
      this.#response.writeHead(200, {
        'content-type': 'text/event-stream',
        'x-content-type-options': 'nosniff',
        ...streamHeaders,
      });
      // End a HEAD response immediately, or it would block the connection's next request.
      if (this.#request.method === 'HEAD') {
        this.#response.end();
        return;
      }
    }
    const length = parts.reduce((sum, { length }) => sum + length, 0);
    const chunks = length < largeBytes ? [parts.join('')] : parts.map(bytesOf);
    for (const chunk of chunks) this.#response.write(chunk, this.#unread.add(chunk.length));
  }

  #ended({ reason, resumeRevision: next, compactRevision }: StreamEnd): void {
    if (reason === 'compacted' && this.#isEventSource) {
      this.#resync(reason).catch((error: unknown) => {
        this.#api.service.failure(error);
        // Just end the stream: the browser reconnects, and then receives the error as an HTTP
        // response.
        this.#response.end();
      });
      return;
    }
    const data = JSON.stringify({ reason, resumeRevision: next, compactRevision });
    // Send no ID after a compaction, so that a resuming client doesn't skip the missing revisions.
    const id = reason === 'compacted' ? '' : this.#idLine(next - 1);
    this.#write(`${id}event: end\ndata: ${data}\n\n`);
    this.#response.end();
  }
}

let last: { readonly text: string; readonly bytes: Buffer } | undefined;

/**
 * Encodes a string as UTF-8. Caches the last large one, since consecutive streams often send the
 * same events.
 */
function bytesOf(text: string): Buffer {
  if (text.length < largeBytes) return Buffer.from(text);
  if (last?.text !== text) last = { text, bytes: Buffer.from(text) };
  return last.bytes;
}

function isCompacted(error: unknown): boolean {
  return error instanceof RequestError && error.code === 'compacted';
}

interface EventId {
  readonly revision: number;
  /** The cluster that sent the event. Only streams with `initial` put it in their IDs. */
  readonly clusterId: string | undefined;
  readonly historyId: string | undefined;
}

function parseEventId(lastEventId: string | string[] | undefined): EventId | undefined {
  if (lastEventId === undefined || lastEventId === '') return undefined;
  const parts = /^(\d{1,15})(?:-(\d+)-(\w*))?$/.exec(String(lastEventId));
  if (parts !== null) {
    const [, revision, clusterId, historyId] = parts;
    return { revision: Number(revision), clusterId, historyId: historyId || undefined };
  }
  throw new RequestError(
    'invalid_params',
    `Last-Event-ID must be an event ID (a revision number); got ${JSON.stringify(lastEventId)}`,
  );
}
