import type { WatchCreateParams, WireEvent } from '@lockstep/client/protocol';
import type { StoreHistory } from '../connection/store-identity.ts';
import { KeyValue, type Selector } from '../kv/key-value.ts';
import { defineUnreadable } from '../kv/unreadable-field.ts';
import type { BatchQueue } from './batch-queue.ts';

/**
 * The `onCompaction` option. `undefined` is a separate branch so that tools can list its values.
 */
type OnCompactionOption =
  | {
      /**
       * What to do if the next revision has been compacted:
       * - `error` (the default) fails the watch with a WatchCompactedError.
       * - `relist` reloads the keys and delivers the differences as events, followed by a
       *   `relisted` mark. It keeps every key's revision in memory and requires `initial` or
       *   `resume`.
       */
      readonly onCompaction?: 'error' | 'relist';
    }
  | { readonly onCompaction?: undefined };

type OverflowOption =
  | {
      /**
       * What to do when the buffer exceeds `bufferBytes`, which it can overshoot by one revision:
       * - `block` (the default) pauses the watch on the member until half of the buffer is free. A
       *   slow consumer misses nothing unless a compaction happens in the meantime.
       * - `latest` keeps only the last event for each key, and blocks if those still exceed the
       *   limit.
       * - `error` fails the watch with the code `overflow`.
       */
      readonly overflow?: 'block' | 'latest' | 'error';
    }
  | { readonly overflow?: undefined };

export interface WatchOptions
  extends Pick<OnCompactionOption, 'onCompaction'>,
    Pick<OverflowOption, 'overflow'>,
    Pick<WatchCreateParams, 'startRevision' | 'prevKv' | 'noPut' | 'noDelete' | 'keysOnly'> {
  /** Resume an earlier watch of the same keys from its {@link Watch.resumeToken}. */
  readonly resume?: string | undefined;
  /**
   * First deliver the existing keys as put events with `isInitial`, then the `synced` mark, then
   * changes.
   */
  readonly initial?: boolean | undefined;
  /** Receive `progress` marks while there are no events. */
  readonly progressNotify?: boolean | undefined;
  /** Closes the watch when aborted. Iteration then throws the signal's abort reason. */
  readonly signal?: AbortSignal | undefined;
  /** Maximum size of events received but not yet consumed, in bytes. Default 8 MiB. */
  readonly bufferBytes?: number | undefined;
}

/** A selector as an object, which can be combined with watch options. */
export type WatchSelector = Exclude<Selector, string | Uint8Array>;

/** An event that matches several `ranges` is delivered once. */
export type WatchRequest = WatchOptions &
  (WatchSelector | { readonly ranges: readonly Selector[] });

export class WatchEvent {
  readonly type: 'put' | 'delete';
  /** For a delete, holds the key, with the deletion's revision as its modRevision. */
  readonly kv: KeyValue;
  readonly prevKv: KeyValue | undefined;
  /** True for keys that existed when the watch started; see {@link WatchOptions.initial}. */
  readonly isInitial: boolean;
  readonly revision: number;
  /** The key as a string. @throws LockstepError `not_text` if it is not valid UTF-8. */
  declare readonly key: string;
  /**
   * The value as a string, empty for a delete.
   * @throws LockstepError `not_text` if it is not valid UTF-8.
   */
  declare readonly value: string;

  /** @internal */
  constructor(wire: WireEvent, isInitial = false) {
    this.type = wire.type;
    this.kv = new KeyValue(wire.kv);
    this.prevKv = wire.prevKv === undefined ? undefined : new KeyValue(wire.prevKv);
    this.isInitial = isInitial;
    const { key, value, modRevision } = wire.kv;
    this.revision = modRevision;
    if (typeof key === 'string') this.key = key;
    else defineUnreadable(this, 'key', this.#key);
    if (typeof value === 'string') this.value = value;
    else defineUnreadable(this, 'value', this.#value);
  }

  #key(): string {
    return this.kv.key;
  }

  #value(): string {
    return this.kv.value;
  }
}

/**
 * All events from one revision. A batch is never empty. There are two exceptions to one batch per
 * revision: existing keys arrive in several batches with the same revision, and
 * `overflow: 'latest'` merges several revisions into one batch.
 */
export interface WatchBatch<Event = WatchEvent> {
  readonly type: 'events';
  readonly revision: number;
  readonly events: readonly Event[];
  /**
   * True for existing keys that were listed rather than watched. The next mark signals the end of
   * the listing.
   */
  readonly isListed: boolean;
}

/** A position in the stream of batches. */
export type WatchMark =
  /** All events from before the start of the watch have been delivered. Sent once. */
  | { readonly type: 'synced'; readonly revision: number }
  /** All events up to `revision` have been delivered. */
  | { readonly type: 'progress'; readonly revision: number }
  /**
   * After a compaction, the watch has read the keys again at `revision` and delivered the changes;
   * intermediate events are lost. `complete` is false if deletes may be missing, because the watch
   * does not know all of the consumer's keys.
   */
  | {
      readonly type: 'relisted';
      readonly revision: number;
      readonly complete: boolean;
      /**
       * Set if the store was restored from a backup or lost its data. The watch has delivered all
       * current keys, and earlier revisions are no longer comparable.
       */
      readonly reset?: Readonly<StoreHistory> | undefined;
    };

export type WatchItem<Event = WatchEvent> = WatchBatch<Event> | WatchMark;

export interface WatchSource {
  readonly queue: BatchQueue<WatchItem>;
  readonly started: Promise<number>;
  readonly isRunning: boolean;
  /** The last revision reported as progress while the consumer was waiting for the next item. */
  readonly idleRevision: number;
  readonly history: StoreHistory | undefined;
  requestProgress(): Promise<number>;
  close(): void;
}

/** Return this from the `client.watchAs` callback to drop the event. */
export const skipped: unique symbol = Symbol('skipped');

/**
 * A stream of key changes. Events are delivered exactly once and in revision order, even across
 * reconnects. A loop over a watch exits when the watch or its client is closed, and throws if the
 * signal aborts or the watch fails. Multiple loops over the same watch split its events between
 * them.
 * @example
 * import { Client } from 'lockstep';
 *
 * const client = Client.fromEnv();
 * for await (const event of client.watch({ prefix: 'config/' }, { initial: true })) {
 *   console.log(event.type, event.key, event.value);
 * }
 */
export class Watch<Event = WatchEvent> implements AsyncIterable<Event>, AsyncDisposable {
  readonly #source: WatchSource;
  readonly #convert: (event: WatchEvent) => Event | typeof skipped;
  #consumedRevision = 0;
  /**
   * The store lineage that `#consumedRevision` belongs to. Set only after the store has been
   * replaced.
   */
  #history: StoreHistory | undefined;

  /** @internal Use `client.watch` or `space.watch`. */
  constructor(source: WatchSource, shape: (event: WatchEvent) => Event | typeof skipped) {
    this.#source = source;
    this.#convert = shape;
  }

  /**
   * Resolves with the watch's start revision once it is established on a member. Rejects if the
   * watch is closed or fails first.
   */
  ready(): Promise<number> {
    return this.#source.started;
  }

  /** True while the watch is established on a member. */
  get isRunning(): boolean {
    return this.#source.isRunning;
  }

  /**
   * A token for {@link WatchOptions.resume} that points just past the last revision the consumer
   * has processed. A revision counts as processed when the consumer requests the next one.
   * Undefined until then, and until any initial listing is complete.
   *
   * If the keys rarely change, a saved token can fall behind the cluster's retained history. To
   * avoid that, set `progressNotify` and also save the token at each mark from {@link Watch.items}.
   */
  get resumeToken(): string | undefined {
    const history = this.#history ?? this.#source.history;
    if (this.#consumedRevision === 0 || history === undefined) return undefined;
    const { clusterId, historyId } = history;
    const revision = Math.max(this.#consumedRevision, this.#source.idleRevision);
    return `${clusterId}:${revision}${historyId === undefined ? '' : `:${historyId}`}`;
  }

  /**
   * Requests a progress notification. Resolves with a revision once all events up to it have been
   * received, though not necessarily consumed.
   * @throws UnavailableError if the watch is not currently established on a member.
   */
  requestProgress(): Promise<number> {
    return this.#source.requestProgress();
  }

  /** Yields batches and marks. Leaving the loop closes the watch. */
  async *items(): AsyncGenerator<WatchItem<Event>, void, undefined> {
    try {
      for (;;) {
        const next = await this.#source.queue.take();
        if (next.done === true) return;
        const item = next.value;
        if (item.type === 'events') {
          const events = item.events
            .map(this.#convert)
            .filter((event): event is Event => event !== skipped);
          if (events.length > 0) yield { ...item, events };
          if (!item.isListed) this.#consumedRevision = item.revision;
        } else {
          yield item;
          const reset = item.type === 'relisted' ? item.reset : undefined;
          this.#history = reset ?? this.#history;
          // Move backward only on a reset. With `overflow: 'latest'`, a marker can follow newer
          // events.
          this.#consumedRevision = reset
            ? item.revision
            : Math.max(this.#consumedRevision, item.revision);
        }
      }
    } finally {
      this.close();
    }
  }

  /** Yields the events of each revision as a batch. Leaving the loop closes the watch. */
  async *batches(): AsyncGenerator<WatchBatch<Event>, void, undefined> {
    for await (const item of this.items()) if (item.type === 'events') yield item;
  }

  /** Yields events one at a time. Leaving the loop closes the watch. */
  async *[Symbol.asyncIterator](): AsyncGenerator<Event, void, undefined> {
    for await (const batch of this.batches()) yield* batch.events;
  }

  /** Closes the watch; loops over it finish without an error. */
  close(): void {
    this.#source.close();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.close();
  }
}

export function parseResumeToken(
  token: string,
): (StoreHistory & { readonly revision: number }) | undefined {
  const [, clusterId, revision, historyId] = /^(\d+):(\d{1,16})(?::(\d+))?$/.exec(token) ?? [];
  if (clusterId === undefined) return undefined;
  return { clusterId, revision: Number(revision), historyId };
}
