import type { CallOptions } from '../calls/call.ts';
import type { Compare, Operations, TxnReply, TxnRequest } from './txn.ts';

type Run = <const Success extends Operations, const Failure extends Operations>(
  request: TxnRequest<Success, Failure>,
  options: CallOptions,
) => Promise<TxnReply<Success, Failure>>;

/**
 * Builds a transaction. Builders are immutable, so partial transactions can be reused. {@link commit} sends the
 * request. There is no `then` method, because `await` would treat the builder as a promise.
 */
export class TxnBuilder<Success extends Operations, Failure extends Operations> {
  readonly #run: Run;
  readonly #compare: readonly Compare[];
  readonly #success: Success;
  readonly #failure: Failure;

  /** @internal Use `client.txn()`. */
  constructor(run: Run, compare: readonly Compare[], success: Success, failure: Failure) {
    this.#run = run;
    this.#compare = compare;
    this.#success = success;
    this.#failure = failure;
  }

  if(...conditions: readonly Compare[]): TxnBuilder<Success, Failure> {
    const compare = [...this.#compare, ...conditions];
    return new TxnBuilder(this.#run, compare, this.#success, this.#failure);
  }

  do<const Steps extends Operations>(
    ...operations: Steps
  ): TxnBuilder<readonly [...Success, ...Steps], Failure> {
    const success = [...this.#success, ...operations] as const;
    return new TxnBuilder(this.#run, this.#compare, success, this.#failure);
  }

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
