import {
  type Client,
  CompactedError,
  type LeaseId,
  op,
  type WatchSelector,
} from '@lockstep/client';
import { bytesOfText } from '../bytes.ts';
import type { Target, TargetPair } from './diff.ts';

export interface StoredPair extends TargetPair {
  readonly lease: LeaseId;
}

interface Source {
  readonly selector: WatchSelector;
  /** The revision to read at; 0 for the current one. */
  readonly revision: number;
  /**
   * A key prefix and its replacement in the target. If this is set, the range must not be empty.
   */
  readonly moved?: { readonly from: string; readonly to: string };
}

/** A key range as of a revision, optionally moved to another prefix. */
export class StoredKeys implements Target<StoredPair> {
  readonly #client: Client;
  readonly #selector: WatchSelector;
  readonly #moved: Source['moved'];
  #revision: number;

  constructor(client: Client, { selector, revision, moved }: Source) {
    this.#client = client;
    this.#selector = selector;
    this.#revision = revision;
    this.#moved = moved;
  }

  async *pairs(): AsyncGenerator<StoredPair, void, undefined> {
    const scan = this.#client.scan(this.#selector, { revision: this.#revision });
    let isEmpty = true;
    try {
      for await (const { keyBytes, valueBytes: value, lease } of scan) {
        isEmpty = false;
        yield { key: this.#targetOf(keyBytes), value, lease };
      }
    } catch (error) {
      throw this.#explainCompaction(error);
    }
    this.#revision = scan.revision ?? this.#revision;
    if (isEmpty && this.#moved !== undefined) {
      throw new Error(`no key starts with "${this.#moved.from}"`);
    }
  }

  async values(keys: readonly Uint8Array[]): Promise<(Uint8Array | undefined)[]> {
    const revision = this.#revision;
    try {
      const { results } = await this.#client.txn({
        success: keys.map((key) => op.get(this.#sourceOf(key), { revision })),
      });
      return results.map(({ kv }) => kv?.valueBytes);
    } catch (error) {
      throw this.#explainCompaction(error);
    }
  }

  #targetOf(key: Uint8Array): Uint8Array {
    return this.#moved === undefined ? key : replacePrefix(key, this.#moved.from, this.#moved.to);
  }

  #sourceOf(key: Uint8Array): Uint8Array {
    return this.#moved === undefined ? key : replacePrefix(key, this.#moved.to, this.#moved.from);
  }

  #explainCompaction(error: unknown): unknown {
    if (!(error instanceof CompactedError) || error.compactRevision === 0) return error;
    return new Error(
      `revision ${this.#revision} has been compacted; the oldest available revision is ${error.compactRevision}`,
    );
  }
}

function replacePrefix(key: Uint8Array, start: string, by: string): Uint8Array {
  return Uint8Array.from([...bytesOfText(by), ...key.subarray(bytesOfText(start).length)]);
}
