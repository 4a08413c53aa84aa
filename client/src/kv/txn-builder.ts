import type { CallOptions } from '../calls/call.ts';
import { invalid } from '../errors/errors.ts';
import type { Compare, Operations, TxnReply, TxnRequest } from './txn.ts';

export type RunTxn = <const Success extends Operations, const Failure extends Operations>(
  request: TxnRequest<Success, Failure>,
  options: CallOptions,
) => Promise<TxnReply<Success, Failure>>;

/**
 * Builds a transaction. Builders are immutable, so partial transactions can be reused. {@link commit} sends the
 * request. Awaiting a builder throws an InvalidError, and so does returning one from an async
 * function.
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

  /** @internal Use `client.txn()`. */
  constructor(run: RunTxn, compare: readonly Compare[], success: Success, failure: Failure) {
    this.#run = run;
    this.#compare = compare;
    this.#success = success;
    this.#failure = failure;
  }

  /** @internal `await` reads this. It is a getter so that the error has the caller's stack. */
  // biome-ignore lint/suspicious/noThenProperty: rejects a missing commit.
  get then(): (() => never) | undefined {
    // Nothing is lost by awaiting `client.txn()` itself.
    if (this.#compare.length + this.#success.length + this.#failure.length === 0) return undefined;
    const error = invalid(
      'a transaction was awaited, or returned from an async function, without commit(), so it did not run; use await txn().do(...).commit()',
    );
    return () => {
      throw error;
    };
  }

  /** Adds conditions from {@link compare}, all of which must hold. */
  if(...conditions: readonly Compare[]): TxnBuilder<Success, Failure> {
    const compare = [...this.#compare, ...conditions];
    return new TxnBuilder(this.#run, compare, this.#success, this.#failure);
  }

  /** Adds operations from {@link op} to run if the conditions hold. */
  do<const Steps extends Operations>(
    ...operations: Steps
  ): TxnBuilder<readonly [...Success, ...Steps], Failure> {
    const success = [...this.#success, ...operations] as const;
    return new TxnBuilder(this.#run, this.#compare, success, this.#failure);
  }

  /** Adds operations to run if a condition fails. */
  else<const Steps extends Operations>(
    ...operations: Steps
  ): TxnBuilder<Success, readonly [...Failure, ...Steps]> {
    const failure = [...this.#failure, ...operations] as const;
    return new TxnBuilder(this.#run, this.#compare, this.#success, failure);
  }

  /** Runs the transaction; see {@link Client.txn}. */
  commit(options: CallOptions = {}): Promise<TxnReply<Success, Failure>> {
    const request = { compare: this.#compare, success: this.#success, failure: this.#failure };
    return this.#run<Success, Failure>(request, options);
  }
}
