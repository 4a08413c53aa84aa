import {
  bytesFromWire,
  type EraseResult,
  type KeySelector,
  type RecallResult,
  type WireBytes,
} from '../../protocol/index.ts';
import type { CallOptions } from '../calls/call.ts';
import type { Client } from '../core/client.ts';
import { invalid, LockstepError, nullOptions, WatchCompactedError } from '../errors/errors.ts';
import { KeyValue, type Selector, wireSelector } from '../kv/key-value.ts';
import { WatchEvent } from '../watch/watch.ts';
import { operatorCalls } from './admin-calls.ts';

export interface ChangesOptions extends CallOptions {
  /** Maximum number of changes to return. Default 100. */
  readonly limit?: number | undefined;
  /** For pagination: pass the last change from the previous reply to get the changes before it. */
  readonly before?: WatchEvent | undefined;
  readonly keysOnly?: boolean | undefined;
}

export interface ChangesReply {
  /**
   * Newest first. `prevKv` is absent for a newly created key and for the oldest retained version of
   * a key.
   */
  readonly events: readonly WatchEvent[];
  /** True if the store has older changes. */
  readonly more: boolean;
  /** Keys deleted at or before this revision may be missing. 0 if the history is complete. */
  readonly completeRevision: number;
}

/** One chunk of the keys as they were at a point in the past. */
export interface PastChunk {
  /** In key order. */
  readonly kvs: readonly KeyValue[];
  /**
   * The oldest known version, without its value, of each key whose history does not go back that
   * far.
   */
  readonly unknown: readonly KeyValue[];
  /** False if keys that have since been deleted may be missing. */
  readonly complete: boolean;
}

/**
 * Reads previous values of keys, including values older than the last compaction:
 * `new KeyHistory(client)`. With etcd, or below cluster version 5, only revisions since the last
 * compaction are available. `timeoutMs` applies to each request.
 */
export class KeyHistory {
  readonly #client: Client;
  readonly #call: ReturnType<typeof operatorCalls>;

  constructor(client: Client) {
    this.#client = client;
    this.#call = operatorCalls(client);
  }

  /** Returns the most recent changes to the selected keys, including deleted keys. */
  async changes(selector: Selector, options: ChangesOptions = {}): Promise<ChangesReply> {
    if (options === null) throw nullOptions('changes()');
    const { limit = 100, keysOnly } = options;
    if (!Number.isInteger(limit) || limit < 1) throw invalid('limit must be 1 or greater');
    const range = wireSelector(selector);
    const events: WatchEvent[] = [];
    try {
      for (;;) {
        const last = events.at(-1) ?? options.before;
        const params = {
          ...range,
          revision: last?.revision,
          after: last?.kv.wireKey,
          limit: limit - events.length,
          keysOnly,
        };
        const chunk = await this.#call('kv.history', params, options);
        for (const wire of chunk.events) events.push(new WatchEvent(wire));
        const { more, completeRevision } = chunk;
        if (!more || events.length >= limit) return { events, more, completeRevision };
      }
    } catch (error) {
      if (!isUnsupported(error)) throw error;
      return this.#watchedChanges(selector, limit, options);
    }
  }

  /**
   * Permanently erases the previous values of the selected keys, including deleted keys. Current
   * values are kept. This compacts the store, and each member then purges the values from disk; see
   * {@link EraseResult.index}.
   * @throws LockstepError `cluster_too_old` below cluster version 6, or `unsupported` on etcd;
   * DeniedError unless the user is an administrator.
   */
  erase(selector: Selector, options: CallOptions = {}): Promise<EraseResult> {
    return this.#call('maintenance.erase', wireSelector(selector), options);
  }

  async #watchedChanges(
    selector: Selector,
    limit: number,
    { before, keysOnly, signal, timeoutMs }: ChangesOptions,
  ): Promise<ChangesReply> {
    const { header } = await this.#client.range(selector, { countOnly: true, signal, timeoutMs });
    const lastRevision = before?.revision ?? header.revision;
    for (let completeRevision = 0; ;) {
      const request = { startRevision: completeRevision + 1, prevKv: true, keysOnly, signal };
      const watch = this.#client.watch({ ranges: [selector], ...request });
      const events: WatchEvent[] = [];
      try {
        for await (const item of watch.items()) {
          for (const event of item.type === 'events' ? item.events : []) {
            if (before === undefined || latestFirst(before, event) < 0) events.push(event);
          }
          // Trim the list only occasionally, to keep both time and memory low for a long history.
          if (events.length > 2 * limit) events.sort(latestFirst).length = limit + 1;
          if (item.revision >= lastRevision) break;
        }
        const more = events.length > limit;
        return { events: events.sort(latestFirst).slice(0, limit), more, completeRevision };
      } catch (error) {
        if (!(error instanceof WatchCompactedError)) throw error;
        completeRevision = error.compactRevision;
      } finally {
        watch.close();
      }
    }
  }

  /**
   * Yields the keys as they were at a revision, or at a time as measured by the members' clocks.
   * Always yields at least one chunk.
   * @throws on etcd or below cluster version 5: LockstepError `unsupported` if `moment` is a time,
   * or CompactedError if it is a compacted revision.
   */
  async *at(
    selector: Selector,
    moment: number | Date,
    options: CallOptions = {},
  ): AsyncGenerator<PastChunk, void, undefined> {
    const range: KeySelector = wireSelector(selector);
    const when =
      moment instanceof Date
        ? { time: Math.max(1, Math.floor(moment.getTime() / 1000)) }
        : { revision: moment };
    let after: WireBytes | undefined;
    do {
      let chunk: RecallResult;
      try {
        chunk = await this.#call('kv.recall', { ...range, ...when, after }, options);
      } catch (error) {
        if (!isUnsupported(error) || after !== undefined) throw error;
        return yield* this.#scanned(selector, moment, options);
      }
      yield { kvs: pairsOf(chunk.kvs), unknown: pairsOf(chunk.unknown), complete: chunk.complete };
      after = chunk.after;
    } while (after !== undefined);
  }

  async *#scanned(
    selector: Selector,
    moment: number | Date,
    options: CallOptions,
  ): AsyncGenerator<PastChunk, void, undefined> {
    if (moment instanceof Date) {
      const cause = 'it is an etcd cluster, or its cluster version is below 5';
      throw new LockstepError('unsupported', `the store does not record write times: ${cause}`);
    }
    const scan = this.#client.scan(selector, { ...options, revision: moment });
    for await (const kvs of scan.chunks()) yield { kvs, unknown: [], complete: true };
    yield { kvs: [], unknown: [], complete: true };
  }
}

export function isUnsupported(error: unknown): boolean {
  const codes = ['unsupported', 'cluster_too_old'];
  return error instanceof LockstepError && codes.includes(error.code);
}

function pairsOf(wires: RecallResult['kvs']): KeyValue[] {
  return wires.map((wire) => new KeyValue(wire));
}

/** Sorts events as `kv.history` does: newest first, then by key. */
function latestFirst(one: WatchEvent, other: WatchEvent): number {
  if (one.revision !== other.revision) return other.revision - one.revision;
  const [left = '', right = ''] = [one, other].map(({ kv }) => bytesFromWire(kv.wireKey));
  return left < right ? -1 : left > right ? 1 : 0;
}
