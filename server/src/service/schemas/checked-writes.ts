import { TableError } from '@lockstep/client/protocol';
import type { RequestOf, Store, StoreMethod, TxnOperation } from '../../store.ts';
import { readOutcome } from './outcome.ts';
import type { Validators } from './validators.ts';

/** Writes that wait for their check at one member. */
const waitingMax = 1_000;
/** A write that has waited longer is refused, because its client may have given up. */
const waitMsMax = 3_000;
/** Limit of attempts while other members write the same keys. */
const triesMax = 16;

const writeTypes: { readonly [Name in StoreMethod]?: TxnOperation['type'] } = {
  'kv.put': 'put',
  'kv.deleteRange': 'deleteRange',
  'kv.txn': 'txn',
};

export function needsCheck(error: unknown): boolean {
  return error instanceof TableError && error.code === 'schema_check_old';
}

/**
 * Runs the writes that the state machine has refused because they need the check of a schema. So other writes cost nothing,
 * and a member that has not applied a new schema yet cannot miss it.
 */
export class CheckedWrites {
  readonly #store: Store;
  readonly #monotonicMs: () => number;
  #validators: Validators | undefined;
  /** Writes run one after the other: each would make the check of the others old. */
  #last: Promise<unknown> = Promise.resolve();
  #waiting = 0;

  constructor(store: Store, monotonicMs: () => number) {
    this.#store = store;
    this.#monotonicMs = monotonicMs;
  }

  /**
   * Checks a write against the present keys, and proposes it with their revision.
   * @throws TableError (rejects) `schema_violation`, and the errors of `propose`.
   */
  run<Name extends StoreMethod, Reply>(
    name: Name,
    request: RequestOf<Name>,
    propose: (checkedRevision: number) => Promise<Reply>,
  ): Promise<Reply> {
    if (this.#waiting >= waitingMax) return Promise.reject(new TableError('too_many_requests'));
    this.#waiting++;
    // Only these methods are refused with `schema_check_old`.
    const write = { type: writeTypes[name], request } as TxnOperation;
    const sinceMs = this.#monotonicMs();
    const done = this.#last.then(() => {
      if (this.#monotonicMs() - sinceMs > waitMsMax) throw new TableError('too_many_requests');
      return this.#runNow(write, propose);
    });
    this.#last = done.catch(() => {}).then(() => this.#waiting--);
    return done;
  }

  async #runNow<Reply>(
    write: TxnOperation,
    propose: (checkedRevision: number) => Promise<Reply>,
  ): Promise<Reply> {
    // Most members never need the validator, which takes long to load.
    this.#validators ??= new (await import('./validators.ts')).Validators();
    for (let triesLeft = triesMax; ; triesLeft--) {
      const { revision, folders } = await readOutcome(this.#store, write);
      await this.#validators.check(folders);
      try {
        return await propose(revision);
      } catch (error) {
        if (!needsCheck(error) || triesLeft <= 1) throw error;
      }
    }
  }
}
