import type { KeySelector, ScanParams, ScanResult } from '@lockstep/client/protocol';
import { onAbort } from '../base/clock.ts';
import { KeyValue } from './key-value.ts';
import type { ScanOptions } from './options.ts';
import { pickNonDefault } from './params.ts';

type Fetch = (params: ScanParams, signal: AbortSignal) => Promise<ScanResult>;

/**
 * Reads a range of any size in chunks, all at the same revision. The first request is sent when
 * iteration starts, and from then on one chunk is prefetched. Iterating again rereads the same
 * revision from the first key.
 */
export class Scan implements AsyncIterable<KeyValue> {
  readonly #selector: KeySelector;
  readonly #options: ScanOptions;
  readonly #seenRevision: () => number;
  readonly #fetch: Fetch;
  #revision: number | undefined;

  /** @internal Use `client.scan`. */
  constructor(
    selector: KeySelector,
    options: ScanOptions,
    seenRevision: () => number,
    fetch: Fetch,
  ) {
    this.#selector = selector;
    this.#options = options;
    this.#seenRevision = seenRevision;
    this.#fetch = fetch;
    this.#revision = options.revision === 0 ? undefined : options.revision;
  }

  /**
   * The revision that the scan reads; undefined until the first chunk arrives, unless set in the
   * options.
   */
  get revision(): number | undefined {
    return this.#revision;
  }

  /** Yields key-value pairs in key order. */
  async *[Symbol.asyncIterator](): AsyncGenerator<KeyValue, void, undefined> {
    for await (const chunk of this.chunks()) yield* chunk;
  }

  /** Yields each chunk as an array, which is never empty. */
  async *chunks(): AsyncGenerator<readonly KeyValue[], void, undefined> {
    const { signal } = this.#options;
    const giveUp = new AbortController();
    const abort = (): void => giveUp.abort(signal?.reason);
    if (signal?.aborted) abort();
    const forget = onAbort(signal, abort);
    try {
      let left = this.#options.limit ?? 0;
      let next: Promise<ScanResult> | undefined = this.#fetchAfter(undefined, left, giveUp.signal);
      while (next !== undefined) {
        const chunk: ScanResult = await next;
        const { kvs, more, revision } = chunk;
        this.#revision = revision;
        const last = kvs.at(-1);
        const limited = left > 0;
        left -= limited ? kvs.length : 0;
        const done = last === undefined || !more || (limited && left <= 0);
        next = done ? undefined : this.#fetchAfter(last.key, left, giveUp.signal);
        // The next iteration awaits `next`; avoid an unhandled rejection until then.
        next?.catch(() => {});
        if (kvs.length > 0) yield kvs.map((wire) => new KeyValue(wire));
      }
    } finally {
      forget();
      giveUp.abort();
    }
  }

  #fetchAfter(
    after: ScanParams['after'] | undefined,
    limit: number,
    signal: AbortSignal,
  ): Promise<ScanResult> {
    const { serializable = false } = this.#options;
    // Make a serializable read wait for this revision, because after a reconnect the new member may
    // be behind.
    const minRevision = serializable ? (this.#revision ?? this.#seenRevision()) : 0;
    const params = {
      ...this.#selector,
      after,
      ...pickNonDefault(this.#options, ['keysOnly', 'queueOnly', 'serializable']),
      revision: this.#revision,
      limit: limit || undefined,
      minRevision: minRevision || undefined,
    };
    return this.#fetch(params, signal);
  }
}
