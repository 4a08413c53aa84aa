import {
  type Client,
  CompactedError,
  KeyHistory,
  type KeyValue,
  type PastChunk,
  type WatchSelector,
} from '@lockstep/client';
import { printable } from '../printable.ts';
import type { Comparison, Difference, Target } from './difference.ts';
import type { StoredPair } from './stored-keys.ts';

export interface RevertRequest {
  readonly selector: WatchSelector;
  /** A revision or a time. */
  readonly moment: number | Date;
  /** Whether to reset the known keys if the store no longer knows all. */
  readonly isPartial: boolean;
  /** Called with a sentence for each key that stays as it is, and for keys that may be missing. */
  note(sentence: string): void;
}

/** The store no longer knows all keys of a moment. */
export class ForgottenError extends Error {}

/** Compares keys with their values at an earlier moment. */
export function revertComparison(client: Client, request: RevertRequest): Comparison<StoredPair> {
  const target = new PastKeys(new KeyHistory(client), request);
  return { selectors: [request.selector], target, includes: (one) => target.includes(one) };
}

class PastKeys implements Target<StoredPair> {
  readonly #history: KeyHistory;
  readonly #request: RevertRequest;
  /** The keys whose earlier value is unknown. */
  readonly #unknown = new Set<string>();
  #isComplete = true;

  constructor(history: KeyHistory, request: RevertRequest) {
    this.#history = history;
    this.#request = request;
  }

  async *pairs(): AsyncGenerator<StoredPair, void, undefined> {
    for await (const chunk of this.#chunks(this.#request.selector)) {
      this.#check(chunk);
      for (const { keyBytes: key, valueBytes: value, lease } of chunk.kvs) {
        yield { key, value, lease };
      }
    }
  }

  values(keys: readonly Uint8Array[]): Promise<(Uint8Array | undefined)[]> {
    return Promise.all(
      keys.map(async (key) => (await this.#chunks({ key }).next()).value?.kvs[0]?.valueBytes),
    );
  }

  includes({ type, current, target }: Difference<StoredPair>): boolean {
    if (type === 'delete') return !this.#unknown.has(current.keyBytes.join());
    if (type === 'change' || target.lease === '0') return true;
    // Without its lease, the key of a process that has ended would stay for ever.
    this.#request.note(`skipped ${printable(target.key)}, which had the lease ${target.lease}`);
    return false;
  }

  async *#chunks(selector: WatchSelector): AsyncGenerator<PastChunk, undefined, undefined> {
    const { moment } = this.#request;
    try {
      yield* this.#history.at(selector, moment);
    } catch (error) {
      if (!(error instanceof CompactedError) || error.compactRevision === 0) throw error;
      throw new Error(
        `revision ${moment} is compacted; the oldest revision that is left is ${error.compactRevision}`,
      );
    }
  }

  /** @throws ForgottenError */
  #check({ unknown, complete }: PastChunk): void {
    for (const kv of unknown) {
      this.#unknown.add(kv.keyBytes.join());
      // The store does not keep the history of keys with a lease.
      if (kv.lease === '0') this.#forgotten(startOf(kv), ', so it stays as it is');
    }
    if (!complete && this.#isComplete)
      this.#forgotten('keys that were deleted since may be missing');
    this.#isComplete &&= complete;
  }

  #forgotten(what: string, consequence = ''): void {
    const { moment, isPartial, note } = this.#request;
    if (isPartial) return note(what + consequence);
    const when = moment instanceof Date ? 'that time' : `revision ${moment}`;
    throw new ForgottenError(`the store no longer knows the keys of ${when}: ${what}`);
  }
}

function startOf({ keyBytes, modRevision }: KeyValue): string {
  return `the history of ${printable(keyBytes)} starts at revision ${modRevision}`;
}
