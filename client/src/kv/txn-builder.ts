import { trackAwaitedTxn } from '#platform';
import type { CallOptions } from '../calls/call.ts';
import type { Compare, Operations, TxnReply, TxnRequest } from './txn.ts';

export type RunTxn = <const Success extends Operations, const Failure extends Operations>(
  request: TxnRequest<Success, Failure>,
  options: CallOptions,
) => Promise<TxnReply<Success, Failure>>;

/**
 * Builds a transaction. Builders are immutable, so partial transactions can be reused. {@link commit} sends the
 * request. Awaiting a builder does not run it. In Node, that mistake causes one warning, when the
 * builder is garbage collected or the client is closed.
 * @example
 * import { Client, compare, op } from 'lockstep';
 *
 * const client = Client.fromEnv();
 * const txn = client.txn().if(compare.missing('owner')).do(op.put('owner', 'web-1'));
 * const { succeeded } = await txn.commit();
 */
export class TxnBuilder<Success extends Operations, Failure extends Operations> {
  readonly #run: RunTxn;
  readonly #compare: readonly Compare[];
  readonly #success: Success;
  readonly #failure: Failure;
  #isUsed = false;
  #cancelWarning: (() => void) | undefined;

  /** @internal Use `client.txn()`. */
  constructor(run: RunTxn, compare: readonly Compare[], success: Success, failure: Failure) {
    this.#run = run;
    this.#compare = compare;
    this.#success = success;
    this.#failure = failure;
  }

  /** @internal `await` reads this. It is not a function, so the builder never acts as a promise. */
  // biome-ignore lint/suspicious/noThenProperty: detects a missing commit.
  get then(): undefined {
    const operation = (this.#success[0] ?? this.#failure[0])?.wire;
    if (!this.#isUsed && operation !== undefined)
      this.#cancelWarning ??= trackAwaitedTxn(this, this.#run, operation);
    return undefined;
  }

  #use(): RunTxn {
    this.#isUsed = true;
    this.#cancelWarning?.();
    return this.#run;
  }

  /** Adds conditions from {@link compare}, all of which must hold. */
  if(...conditions: readonly Compare[]): TxnBuilder<Success, Failure> {
    const compare = [...this.#compare, ...conditions];
    return new TxnBuilder(this.#use(), compare, this.#success, this.#failure);
  }

  /** Adds operations from {@link op} to run if the conditions hold. */
  do<const Steps extends Operations>(
    ...operations: Steps
  ): TxnBuilder<readonly [...Success, ...Steps], Failure> {
    const success = [...this.#success, ...operations] as const;
    return new TxnBuilder(this.#use(), this.#compare, success, this.#failure);
  }

  /** Adds operations to run if a condition fails. */
  else<const Steps extends Operations>(
    ...operations: Steps
  ): TxnBuilder<Success, readonly [...Failure, ...Steps]> {
    const failure = [...this.#failure, ...operations] as const;
    return new TxnBuilder(this.#use(), this.#compare, this.#success, failure);
  }

  /** Runs the transaction; see {@link Client.txn}. */
  commit(options: CallOptions = {}): Promise<TxnReply<Success, Failure>> {
    const request = { compare: this.#compare, success: this.#success, failure: this.#failure };
    return this.#use()<Success, Failure>(request, options);
  }
}
