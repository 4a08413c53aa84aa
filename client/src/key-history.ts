import {
  bytesFromWire,
  type EraseResult,
  type KeySelector,
  type RecallResult,
  type WireBytes,
} from '@lockstep/client/protocol';
import type { CallOptions } from './calls/call.ts';
import { operatorCalls } from './calls/operator-calls.ts';
import type { Client } from './client.ts';
import { invalid, LockstepError, WatchCompactedError } from './errors.ts';
import { KeyValue, type Selector, wireSelector } from './key-value.ts';
import { WatchEvent } from './watch/watch.ts';

export interface ChangesOptions extends CallOptions {
  /** The maximum number of changes; 100 by default. */
  readonly limit?: number | undefined;
  /** The last change of an earlier reply: returns the changes before it. */
  readonly before?: WatchEvent | undefined;
  readonly keysOnly?: boolean | undefined;
}

export interface ChangesReply {
  /** The latest first. `prevKv` is missing for a new key, and where the known history of a key starts. */
  readonly events: readonly WatchEvent[];
  /** True if the store knows earlier changes. */
  readonly more: boolean;
  /** Keys that were deleted up to this revision may be missing; 0 if none are. */
  readonly completeRevision: number;
}

/** A part of the keys of a past moment. */
export interface PastChunk {
  /** In key order. */
  readonly kvs: readonly KeyValue[];
  /** For each key whose history does not go back that far, its oldest version without the value. */
  readonly unknown: readonly KeyValue[];
  /** False if keys may be missing that were deleted since. */
  readonly complete: boolean;
}

/**
 * Earlier values of keys, also from before the compaction: `new KeyHistory(client)`. With an etcd or with older members,
 * it knows only the revisions since the compaction. `timeoutMs` applies to each request.
 */
export class KeyHistory {
  readonly #client: Client;
  readonly #call: ReturnType<typeof operatorCalls>;

  constructor(client: Client) {
    this.#client = client;
    this.#call = operatorCalls(client);
  }

  /** Returns the latest changes of keys, deleted keys included. */
  async changes(selector: Selector, options: ChangesOptions = {}): Promise<ChangesReply> {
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
      if (!lacksMethod(error)) throw error;
      return this.#watchedChanges(selector, limit, options);
    }
  }

  /**
   * Removes the earlier values of keys for good, also those of deleted keys; current values stay. The store is compacted for it.
   * Each member then clears its disk: see {@link EraseResult.index}.
   * @throws LockstepError `cluster_too_old` or `unknown_method` with members of version 1.0, `unsupported` at an etcd; DeniedError
   * unless the user is an administrator.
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
    for (let completeRevision = 0; ; ) {
      const request = { startRevision: completeRevision + 1, prevKv: true, keysOnly, signal };
      const watch = this.#client.watch({ ranges: [selector], ...request });
      const events: WatchEvent[] = [];
      try {
        for await (const item of watch.items()) {
          for (const event of item.type === 'events' ? item.events : []) {
            if (before === undefined || latestFirst(before, event) < 0) events.push(event);
          }
          // Shortens the list seldom, so that a long history takes little time and memory.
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
   * Yields keys as they were at a revision, or at a time by the clocks of the members. Yields at least one chunk.
   * @throws LockstepError `unsupported` for a time, and CompactedError for a compacted revision, if the store is an etcd or
   * has older members.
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
        if (!lacksMethod(error) || after !== undefined) throw error;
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
      const cause = 'it is an etcd, or has members of an older version';
      throw new LockstepError(
        'unsupported',
        `the store does not know the times of writes: ${cause}`,
      );
    }
    const scan = this.#client.scan(selector, { ...options, revision: moment });
    for await (const kvs of scan.chunks()) yield { kvs, unknown: [], complete: true };
    yield { kvs: [], unknown: [], complete: true };
  }
}

function lacksMethod(error: unknown): boolean {
  const codes = ['unknown_method', 'unsupported', 'cluster_too_old'];
  return error instanceof LockstepError && codes.includes(error.code);
}

function pairsOf(wires: RecallResult['kvs']): KeyValue[] {
  return wires.map((wire) => new KeyValue(wire));
}

/** The order of `kv.history`. */
function latestFirst(one: WatchEvent, other: WatchEvent): number {
  if (one.revision !== other.revision) return other.revision - one.revision;
  const [left = '', right = ''] = [one, other].map(({ kv }) => bytesFromWire(kv.wireKey));
  return left < right ? -1 : left > right ? 1 : 0;
}
