import type { WatchCreateParams, WireEvent } from '@lockstep/client/protocol';
import type { StoreHistory } from '../connection/store-identity.ts';
import { KeyValue, type Selector } from '../key-value.ts';
import type { BatchQueue } from './batch-queue.ts';

/** `undefined` stands apart, because the words of an option are listed from unions of strings alone. */
type OnCompactionOption =
  | {
      /**
       * What to do if the next revision has been compacted. `error`, the default, ends the watch with a
       * WatchCompactedError. `relist` reads the keys again and delivers the changes as events, then the `relisted` mark;
       * it keeps the revision of every key in memory and requires `initial` or `resume`.
       */
      readonly onCompaction?: 'error' | 'relist';
    }
  | { readonly onCompaction?: undefined };

type OverflowOption =
  | {
      /**
       * What to do if the buffer exceeds `bufferBytes`, which it can do by one revision. `block`, the default, pauses the
       * watch on the member until half of the buffer is free; a slow consumer misses nothing unless a compaction
       * intervenes. `latest` keeps only the last event of each key, and blocks if these still exceed the limit. `error`
       * ends the watch with the code `overflow`.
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
  /** First deliver the existing keys as put events with `isInitial`, then the `synced` mark, then changes. */
  readonly initial?: boolean | undefined;
  /** Receive `progress` marks while there are no events. */
  readonly progressNotify?: boolean | undefined;
  /** Closes the watch; iterating it throws the signal's reason. */
  readonly signal?: AbortSignal | undefined;
  /** Maximum size of received events that the consumer has not yet taken, in bytes. Default 8 MiB. */
  readonly bufferBytes?: number | undefined;
}

/** A selector as an object, which can be combined with watch options. */
export type WatchSelector = Exclude<Selector, string | Uint8Array>;

/** An event that matches several `ranges` is delivered once. */
export type WatchRequest = WatchOptions &
  (WatchSelector | { readonly ranges: readonly Selector[] });

export class WatchEvent {
  readonly type: 'put' | 'delete';
  /** For a delete: the key, with the revision of the delete as modRevision. */
  readonly kv: KeyValue;
  readonly prevKv: KeyValue | undefined;
  /** True for keys that existed when the watch started; see {@link WatchOptions.initial}. */
  readonly isInitial: boolean;

  constructor(wire: WireEvent, isInitial = false) {
    this.type = wire.type;
    this.kv = new KeyValue(wire.kv);
    this.prevKv = wire.prevKv === undefined ? undefined : new KeyValue(wire.prevKv);
    this.isInitial = isInitial;
  }

  /** The key as text. @throws LockstepError `not_text` if it is not valid UTF-8. */
  get key(): string {
    return this.kv.key;
  }

  /** The value as text, empty for a delete. @throws LockstepError `not_text` if it is not valid UTF-8. */
  get value(): string {
    return this.kv.value;
  }

  get revision(): number {
    return this.kv.modRevision;
  }
}

/**
 * All events of one revision; never empty. Exceptions: existing keys are delivered in several batches of the same
 * revision, and `overflow: 'latest'` merges several revisions into one batch.
 */
export interface WatchBatch<Event = WatchEvent> {
  readonly type: 'events';
  readonly revision: number;
  readonly events: readonly Event[];
  /** True for existing keys that were read rather than watched; the next mark completes them. */
  readonly isListed: boolean;
}

/** A position in the stream of batches. */
export type WatchMark =
  /** All events from before the start of the watch have been delivered. Sent once. */
  | { readonly type: 'synced'; readonly revision: number }
  /** All events up to `revision` have been delivered. */
  | { readonly type: 'progress'; readonly revision: number }
  /**
   * After a compaction, the watch has read the keys again at `revision` and delivered the changes; intermediate
   * events are lost. `complete` is false if deletes may be missing, because the watch does not know all of the
   * consumer's keys.
   */
  | {
      readonly type: 'relisted';
      readonly revision: number;
      readonly complete: boolean;
      /**
       * Set if the store was replaced, because it was restored from a backup or had lost its data. The watch has
       * delivered all present keys; earlier revisions are no longer comparable.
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

/** Return value for the function of `client.watchAs` that leaves the event out. */
export const skipped: unique symbol = Symbol('skipped');

/**
 * A watch. Events are delivered in revision order, exactly once, also after lost connections. Loops over a watch finish when
 * the watch or its client is closed, and throw the reason of its signal and other errors. Several loops over one watch share
 * its events.
 */
export class Watch<Event = WatchEvent> implements AsyncIterable<Event>, AsyncDisposable {
  readonly #source: WatchSource;
  readonly #shape: (event: WatchEvent) => Event | typeof skipped;
  #taken = 0;
  /** The history of `#taken`, if it is not the first one. */
  #history: StoreHistory | undefined;

  /** @internal Use `client.watch` or `space.watch`. */
  constructor(source: WatchSource, shape: (event: WatchEvent) => Event | typeof skipped) {
    this.#source = source;
    this.#shape = shape;
  }

  /**
   * Resolves with the first revision that the watch delivers, once a member serves the watch. Rejects if the watch
   * ends before.
   */
  ready(): Promise<number> {
    return this.#source.started;
  }

  /** True while a member serves the watch. */
  get isRunning(): boolean {
    return this.#source.isRunning;
  }

  /**
   * The position for {@link WatchOptions.resume}, after the last revision that the consumer has processed. A revision
   * is treated as processed when the consumer requests the next one. Undefined before that, and until an initial
   * listing is complete.
   *
   * If the keys rarely change, a saved token can become older than the cluster's history. To avoid
   * that, set `progressNotify`, and also save the token at the marks of {@link Watch.items}.
   */
  get resumeToken(): string | undefined {
    const history = this.#history ?? this.#source.history;
    if (this.#taken === 0 || history === undefined) return undefined;
    const { clusterId, historyId } = history;
    const revision = Math.max(this.#taken, this.#source.idleRevision);
    return `${clusterId}:${revision}${historyId === undefined ? '' : `:${historyId}`}`;
  }

  /**
   * Requests the progress of the watch. Resolves with a revision once all its events have been received, though not
   * necessarily consumed.
   * @throws UnavailableError while no member serves the watch.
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
            .map(this.#shape)
            .filter((event): event is Event => event !== skipped);
          if (events.length > 0) yield { ...item, events };
          if (!item.isListed) this.#taken = item.revision;
        } else {
          yield item;
          const reset = item.type === 'relisted' ? item.reset : undefined;
          this.#history = reset ?? this.#history;
          // A merged mark can follow newer events.
          this.#taken = reset ? item.revision : Math.max(this.#taken, item.revision);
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

  /** Yields single events. Leaving the loop closes the watch. */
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
