import { bytesFromText } from '../../protocol/index.ts';
import { startTimeout } from '../base/timeout.ts';
import type { CallOptions } from '../calls/call.ts';
import type { Client } from '../core/client.ts';
import { wireOf } from '../core/client-internals.ts';
import { ConflictError, invalid } from '../errors/errors.ts';
import type { ReadOptions } from '../kv/options.ts';
import { compare } from '../kv/txn.ts';
import type { Codec } from '../space/codec.ts';
import { redacted } from '../space/codec-errors.ts';
import type { Entry } from '../space/space-keys.ts';
import { Space } from '../space/typed-keyspace.ts';

const decoder = new TextDecoder();

const wholeNumbers: Codec<number> = {
  encode: (value) => String(value),
  decode: (bytes) => {
    const written = decoder.decode(bytes);
    const value = Number(written);
    if (/^-?\d+$/.test(written) && Number.isSafeInteger(value)) return value;
    throw redacted(new TypeError('the value is not a safe integer'));
  },
};

interface CounterState {
  readonly value: number;
  /** 0 for a missing key. */
  readonly modRevision: number;
}

/**
 * An integer that many processes can add to, stored as a decimal string in one key. A missing key
 * counts as 0. Each {@link add} is applied exactly once, even if its response is lost.
 *
 * Only one concurrent call succeeds per round trip, so a counter suits a few dozen processes but
 * not per-request counting. For that, use one key per process and sum the values.
 */
export class Counter {
  readonly name: string;
  readonly #space: Space<number>;
  #seen: CounterState | undefined;

  /** @throws InvalidError if the name is empty or not a valid string. */
  constructor(client: Client, name: string) {
    if (typeof name !== 'string' || name === '') {
      throw invalid(`the counter name must be a non-empty string; got ${JSON.stringify(name)}`);
    }
    if (bytesFromText(name) === undefined) {
      throw invalid(
        `the name ${JSON.stringify(name)} is not valid Unicode: it contains an unpaired surrogate`,
      );
    }
    this.name = name;
    this.#space = new Space(client, '', wholeNumbers);
  }

  /**
   * Adds an integer, which may be negative.
   * @returns the new value.
   * @throws InvalidError, without adding, if the amount is not an integer or the sum would exceed
   * 2^53 - 1; DecodeError if the key does not hold an integer; ConflictError if other clients kept
   * winning the race until the deadline; AmbiguousError if no response arrived in time and the
   * amount may have been added.
   */
  async add(amount = 1, options: CallOptions = {}): Promise<number> {
    if (!Number.isSafeInteger(amount)) {
      throw invalid(
        `cannot add ${amount}: the amount must be a safe integer (at most 2^53 - 1 in magnitude)`,
      );
    }
    const { clock, callTimeoutMs } = wireOf(this.#space.client);
    const { timeoutMs = callTimeoutMs } = options ?? {};
    const timeout = startTimeout(clock, timeoutMs);
    try {
      let call: CallOptions = { ...options, timeoutMs };
      let seen = this.#seen ?? (await this.#read(call));
      // Reread before reporting an overflow, because the cached value may be stale.
      if (!Number.isSafeInteger(seen.value + amount)) seen = await this.#read(call);
      for (;;) {
        const sum = this.#sum(seen.value, amount);
        const leftBefore = timeout.remainingMs();
        const reply = await this.#space.client
          .txn()
          .if(compare.modRevision(this.name, '=', seen.modRevision))
          .do(this.#space.op.put(this.name, sum))
          .else(this.#space.op.get(this.name))
          .commit(call);
        if (reply.succeeded) {
          this.#seen = { value: sum, modRevision: reply.results[0].revision };
          return sum;
        }
        // Another client's call succeeded, so the counter makes progress: retry without a delay.
        seen = stateOf(reply.results[0].entry);
        const left = timeout.remainingMs();
        // Give up if there is no time for another attempt. A definite failure is better than an
        // unknown outcome at the deadline.
        if (left <= leftBefore - left) {
          throw new ConflictError(
            `could not add to ${JSON.stringify(this.name)} within ${timeoutMs} ms: other clients kept updating it first`,
            seen.modRevision,
          );
        }
        call = { ...options, timeoutMs: left };
      }
    } finally {
      timeout.cancel();
    }
  }

  /**
   * Returns the current value.
   * @throws DecodeError if the key does not hold an integer; any read error.
   */
  async value(options: ReadOptions = {}): Promise<number> {
    return (await this.#space.get(this.name, options))?.value ?? 0;
  }

  async #read(call: CallOptions): Promise<CounterState> {
    return stateOf(await this.#space.get(this.name, call));
  }

  #sum(value: number, amount: number): number {
    const sum = value + amount;
    if (Number.isSafeInteger(sum)) return sum;
    throw invalid(
      `the counter ${JSON.stringify(this.name)} is at ${value}; adding ${amount} would exceed 2^53 - 1`,
    );
  }
}

function stateOf(entry: Entry<number> | undefined): CounterState {
  return { value: entry?.value ?? 0, modRevision: entry?.modRevision ?? 0 };
}
