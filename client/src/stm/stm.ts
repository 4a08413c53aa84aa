import { limits } from '../../protocol/index.ts';
import type { Clock } from '../base/clock.ts';
import { backoffMs } from '../base/durations.ts';
import { startTimeout, type Timeout } from '../base/timeout.ts';
import type { CallOptions } from '../calls/call.ts';
import type { Client } from '../core/client.ts';
import { wireOf } from '../core/client-internals.ts';
import {
  CompactedError,
  ConflictError,
  DeadlineError,
  invalid,
  misuse,
  quoteKey,
} from '../errors/errors.ts';
import { type KeyValue, wireSelector } from '../kv/key-value.ts';
import { type Operation, op, type RangeOutcome } from '../kv/txn.ts';
import { checkedOptions, type OptionRules, rule } from '../options/option-rules.ts';
import { text } from '../space/codec.ts';
import { Space } from '../space/typed-keyspace.ts';
import { describeFailures } from '../transport/connection-failures.ts';
import type { Dependency } from './read-set.ts';
import { Attempt, type Isolation, type Transaction } from './transaction-attempt.ts';

/** `timeoutMs` covers the whole transaction, including retries. */
export interface StmOptions extends CallOptions {
  /**
   * `serializable-snapshot`, the default, commits only if nothing that was read has changed.
   * `snapshot` checks only the written keys, so it allows write skew: two transactions can each
   * write a key that the other one has read. It does not detect deletes of keys that were written
   * without being read.
   */
  readonly isolation?: Isolation | undefined;
  /** Maximum number of retries. Default: limited only by `timeoutMs`. */
  readonly retries?: number | undefined;
}

const optionRules: OptionRules<StmOptions> = {
  isolation: rule.oneOf('serializable-snapshot', 'snapshot'),
  retries: rule.orText(rule.number('a number, 0 or more', (count) => count >= 0)),
  timeoutMs: rule.ms,
  signal: rule.signal,
};
const backoffBaseMs = 4;
const backoffCapMs = 250;
/**
 * Maximum number of conditions to look up after a conflict. The cluster stores the reply, so it
 * must stay small.
 */
const lookupsMax = 16;

/**
 * Runs a function that reads and writes multiple keys in one transaction. Its writes are committed
 * at a single revision if nothing it read has changed; otherwise it runs again after a short random
 * delay. **The function may run several times**, so it must have no other side effects.
 *
 * Returns the result of the last run. If the function throws, nothing is written. All reads in a
 * run see the same revision. With a client, keys and values are strings; with a space, its codec
 * applies. When transactions conflict, one of them always commits, but a slow function on contended
 * keys may be retried until the deadline.
 * @throws ConflictError if every run hit a conflict; DeadlineError; AmbiguousError if the outcome
 * of the commit is unknown; any error thrown by the function.
 */
export function stm<Result>(
  client: Client,
  change: (t: Transaction<string>) => Promise<Result> | Result,
  options?: StmOptions,
): Promise<Result>;
export function stm<Value, Result>(
  space: Space<Value>,
  change: (t: Transaction<Value>) => Promise<Result> | Result,
  options?: StmOptions,
): Promise<Result>;
export async function stm<Result>(
  of: Client | Space<string>,
  change: (t: Transaction<string>) => Promise<Result> | Result,
  options: StmOptions = {},
): Promise<Result> {
  if (of instanceof Attempt) {
    throw invalid(
      'transactions cannot be nested: pass the outer transaction to the inner function',
    );
  }
  const space = 'client' in Object(of) ? (of as Space<string>) : undefined;
  if (typeof (space?.client ?? (of as Client))?.txn !== 'function' || typeof change !== 'function')
    throw misuse('stm(client, async (t) => { ... })');
  return new StmRunner(
    space ?? new Space(of as Client, '', text),
    checkedOptions('stm()', options, optionRules),
  ).run(change);
}

class StmRunner<Value> {
  readonly #space: Space<Value>;
  readonly #clock: Clock;
  readonly #isolation: Isolation;
  readonly #signal: AbortSignal | undefined;
  readonly #timeoutMs: number;
  readonly #retries: number;
  readonly #timeout: Timeout;
  readonly #describe: () => string;
  #onTimeout: (() => void) | undefined;
  #count = 0;
  /** Duration of the last commit that failed because of a conflict. */
  #commitMs = 0;
  #conflict: ConflictError | CompactedError | undefined;

  constructor(space: Space<Value>, options: StmOptions) {
    const wire = wireOf(space.client);
    const { isolation = 'serializable-snapshot', retries = Number.POSITIVE_INFINITY } = options;
    const { timeoutMs = wire.callTimeoutMs } = options;
    this.#space = space;
    this.#clock = wire.clock;
    this.#describe = () => describeFailures(wire.failures());
    this.#isolation = isolation;
    this.#retries = retries;
    this.#signal = options.signal;
    this.#timeoutMs = timeoutMs;
    this.#timeout = startTimeout(wire.clock, timeoutMs, () => this.#onTimeout?.());
  }

  async run<Result>(change: (t: Transaction<Value>) => Promise<Result> | Result): Promise<Result> {
    try {
      for (;;) {
        this.#signal?.throwIfAborted();
        if (this.#isOutOfTime || this.#count > this.#retries) throw this.#timeoutError();
        this.#count++;
        const attempt = new Attempt(this.#space, this.#callOptions());
        const ended = await this.#attempt(attempt, change);
        if (ended !== undefined && (await this.#commit(attempt))) return ended.result;
        await this.#pause();
      }
    } finally {
      this.#timeout.cancel();
    }
  }

  /**
   * True if another commit might not finish before the deadline. Failing earlier avoids an unknown
   * outcome.
   */
  get #isOutOfTime(): boolean {
    return this.#leftMs <= this.#commitMs;
  }

  get #leftMs(): number {
    return this.#timeout.remainingMs();
  }

  #callOptions(): CallOptions {
    const signal = this.#signal;
    return { timeoutMs: this.#leftMs, signal };
  }

  /**
   * Runs the callback once. Returns undefined if the revision it was reading has been compacted.
   */
  async #attempt<Result>(
    attempt: Attempt<Value>,
    change: (t: Transaction<Value>) => Promise<Result> | Result,
  ): Promise<{ readonly result: Result } | undefined> {
    let thrown: { readonly error: unknown } | undefined;
    let ended: { readonly result: Result } | undefined;
    try {
      ended = { result: await this.#withDeadline((async () => change(attempt))()) };
    } catch (error) {
      thrown = { error };
    }
    await attempt.end();
    const { readFailure } = attempt;
    if (readFailure?.error instanceof CompactedError) {
      this.#conflict = readFailure.error;
      return undefined;
    }
    // Earlier conflicts used up the time, so report the conflict instead of this timeout.
    if (readFailure?.error instanceof DeadlineError && this.#conflict !== undefined) {
      throw this.#timeoutError();
    }
    if (thrown !== undefined) throw thrown.error;
    // Fail even though the callback caught the read error, because its writes may be based on
    // incomplete reads.
    if (readFailure !== undefined) throw readFailure.error;
    return ended;
  }

  /** @returns false if there was a conflict. */
  async #commit(attempt: Attempt<Value>): Promise<boolean> {
    const success = attempt.operations;
    // A read-only run needs no commit, because all of its reads saw the same revision.
    if (success.length === 0) return true;
    const dependencies = attempt.dependencies(this.#isolation);
    const { txnOperationsMax } = limits;
    if (Math.max(success.length, dependencies.length) > txnOperationsMax) {
      throw invalid(
        `this run depends on ${dependencies.length} keys and ranges and writes ${success.length} ${success.length === 1 ? 'key' : 'keys'}; ` +
          `a transaction allows at most ${txnOperationsMax} of each`,
      );
    }
    if (this.#isOutOfTime) throw this.#timeoutError();
    const leftMsBefore = this.#leftMs;
    const asked = dependencies.slice(0, lookupsMax);
    const reply = await this.#space.client.txn(
      {
        compare: dependencies.map(({ condition }) => condition),
        success,
        failure: asked.map((dependency) => lookupOf(dependency, attempt.revision)),
      },
      this.#callOptions(),
    );
    if (reply.succeeded) return true;
    this.#commitMs = leftMsBefore - this.#leftMs;
    this.#conflict = conflictErrorOf(asked, reply.results, reply.header.revision);
    return false;
  }

  /** Exponential backoff with full jitter. */
  async #pause(): Promise<void> {
    const ceiling = backoffMs(this.#count - 1, backoffBaseMs, backoffCapMs);
    const ms = Math.min(this.#clock.random() * ceiling, this.#leftMs);
    if (ms <= 0 || this.#count > this.#retries) return;
    let cancel = (): void => {};
    const pause = new Promise<void>((resolve) => {
      cancel = this.#clock.after(ms, resolve);
    });
    await this.#withDeadline(pause).finally(() => cancel());
  }

  #timeoutError(): Error {
    const runs = this.#count === 1 ? 'once' : `${this.#count} times`;
    if (this.#conflict instanceof ConflictError) {
      const { message, modRevision } = this.#conflict;
      return new ConflictError(`${message}. The function ran ${runs}`, modRevision);
    }
    if (this.#conflict !== undefined) return this.#conflict;
    const why = this.#describe();
    const because = why === '' ? '' : ` (${why})`;
    return new DeadlineError(
      `the transaction did not finish within ${this.#timeoutMs} ms${because}`,
    );
  }

  /** Settles with `work`, but rejects at the deadline and when the signal aborts. */
  #withDeadline<Result>(work: Promise<Result>): Promise<Result> {
    const signal = this.#signal;
    return new Promise((resolve, reject) => {
      const settle = (): void => signal?.removeEventListener('abort', abort);
      const abort = (): void => {
        settle();
        reject(signal?.reason);
      };
      this.#onTimeout = () => {
        settle();
        reject(this.#timeoutError());
      };
      if (signal?.aborted === true) abort();
      else signal?.addEventListener('abort', abort, { once: true });
      work.then(resolve, reject).finally(settle);
    });
  }
}

/** Returns the operation that reads what a condition depends on. */
function lookupOf(
  { selector, modRevision }: Dependency,
  revision: number,
): Operation<RangeOutcome> {
  if (modRevision !== undefined) return op.range(selector, { keysOnly: true, limit: 1 });
  return op.range(selector, { keysOnly: true, limit: 1, minModRevision: revision + 1 });
}

function conflictErrorOf(
  asked: readonly Dependency[],
  found: readonly RangeOutcome[],
  revision: number,
): ConflictError {
  for (const [at, { selector, modRevision }] of asked.entries()) {
    const kv = found[at]?.kvs[0];
    if (modRevision === undefined) {
      if (kv === undefined) continue;
      return new ConflictError(
        `${describeWrite(kv)}, in a range that had already been read`,
        kv.modRevision,
      );
    }
    if ((kv?.modRevision ?? 0) === modRevision) continue;
    if (kv === undefined) {
      const { key = '' } = wireSelector(selector);
      return new ConflictError(`${quoteKey(key)} was deleted after it was read`, 0);
    }
    return new ConflictError(`${describeWrite(kv)}, after it was read`, kv.modRevision);
  }
  return new ConflictError(
    `a key changed after it was read, at or before revision ${revision}`,
    revision,
  );
}

function describeWrite({ wireKey, modRevision }: KeyValue): string {
  return `${quoteKey(wireKey)} was written at revision ${modRevision}`;
}
