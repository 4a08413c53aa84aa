import { type ByteString, type Once, RequestError } from '@lockstep/client/internal/protocol';
import type {
  KeyValue,
  ReplyOf,
  RequestOf,
  RunOptions,
  Stamp,
  Stamped,
  Store,
  StoreHandlers,
  StoreMethod,
  TxnOperation,
  TxnOperationReply,
  TxnReply,
  TxnRequest,
} from '../../store.ts';
import { isReadOnly } from '../../store.ts';
import { mustKeepEntries, queueEntryRefusal } from '../protect-queue-entries.ts';
import type { ClientRecords } from './client-records.ts';
import { isClientId } from './client-records.ts';
import { ExactlyOnceWrites } from './exactly-once-writes.ts';
import {
  checkUserLease,
  checkUserPut,
  receiptPrefix,
  userRange,
  userTxn,
} from './hide-receipts.ts';
import { NonTxnWrites } from './non-txn-writes.ts';
import { receiptAt, receiptPut } from './receipts.ts';
import { reconstructReplies } from './reconstruct-replies.ts';
import type { WriterIdentity } from './writer-identity.ts';

export { ClientRecords } from './client-records.ts';
export { receiptPrefix, userRange } from './hide-receipts.ts';

/** A transaction's receipt records which branch ran. */
const succeededValue = 's' as ByteString;
const failedValue = 'f' as ByteString;

/**
 * Adds exactly-once writes to a store that ignores `once`. A write and its receipt form one
 * transaction, so a retry finds the receipt through any gateway. The retry's reply is reconstructed
 * from the key history.
 */
export class ExactlyOnceStore implements Pick<Store, 'run'> {
  readonly #store: Pick<Store, 'run'>;
  readonly #writes: ExactlyOnceWrites;
  readonly #nonTxnWrites: NonTxnWrites;
  readonly #onWritten: (once: Once, revision: number, value?: ByteString) => void;

  /**
   * @param clients shared by the stores of all users of a gateway.
   * @param written receives the receipt of each put, delete and transaction.
   */
  constructor(
    store: Pick<Store, 'run'>,
    clients: ClientRecords,
    writer?: WriterIdentity,
    written: (receipt: KeyValue) => void = () => {},
  ) {
    this.#store = store;
    this.#onWritten = (once, revision, value) => {
      clients.noteReceipt(once);
      written(receiptAt(once, revision, value));
    };
    this.#writes = new ExactlyOnceWrites(store, clients, writer);
    this.#nonTxnWrites = new NonTxnWrites(store, this.#writes);
  }

  run<Name extends StoreMethod>(
    name: Name,
    request: RequestOf<Name>,
    options: RunOptions = {},
  ): Promise<Stamped<ReplyOf<Name>>> {
    const handler = this.#methods[name];
    return handler === undefined
      ? this.#store.run(name, request, options)
      : handler(request, options);
  }

  /** Methods that use sequence numbers or receipts, or that must hide receipts. */
  readonly #methods: Partial<StoreHandlers> = {
    'kv.range': async (request, options) =>
      this.#store.run('kv.range', userRange(request), options),
    'kv.scan': async (request, options) => this.#store.run('kv.scan', userRange(request), options),
    'kv.put': async (request, { once }) => {
      checkUserPut(request);
      if (once === undefined) return this.#store.run('kv.put', request);
      const { result, stamp } = await this.#write({ type: 'put', request }, once);
      return { stamp, ...replyOf(result, 'put') };
    },
    'kv.deleteRange': async (request, { once }) => {
      const range = userRange(request);
      if (range.keepsEntries)
        await this.#protectEntries({ type: 'deleteRange', request: range }, once);
      if (once === undefined) return this.#store.run('kv.deleteRange', range);
      const { result, stamp } = await this.#write({ type: 'deleteRange', request: range }, once);
      return { stamp, ...replyOf(result, 'deleteRange') };
    },
    'kv.txn': async (request, { once, serializable }) => {
      if (request.isLarge)
        throw new RequestError(
          'unsupported',
          'large transactions are not available through a gateway because etcd does not support them',
        );
      const txn = userTxn(request);
      const operation = { type: 'txn', request: txn } as const;
      if (mustKeepEntries(operation)) await this.#protectEntries(operation, once);
      if (once !== undefined && !isReadOnly(txn)) return this.#writeTxn(txn, once);
      return this.#store.run('kv.txn', txn, { serializable });
    },
    'kv.compact': (request, { once }) =>
      once === undefined
        ? this.#store.run('kv.compact', request)
        : this.#nonTxnWrites.compact(request, once),
    'lease.grant': (request, { once }) =>
      once === undefined
        ? this.#store.run('lease.grant', request)
        : this.#nonTxnWrites.grant(request, once),
    'lease.revoke': async (request, { once }) => {
      checkUserLease(request.id);
      if (once === undefined) return this.#store.run('lease.revoke', request);
      return this.#nonTxnWrites.revoke(request, once);
    },
    'lease.timeToLive': async (request) => {
      const reply = await this.#store.run('lease.timeToLive', request);
      return { ...reply, keys: reply.keys.filter((key) => !key.startsWith(receiptPrefix)) };
    },
    'lease.list': async (request) => {
      const { ids, stamp } = await this.#store.run('lease.list', request);
      return { ids: ids.filter((id) => !isClientId(id)), stamp };
    },
    'client.register': () => this.#writes.register(),
  };

  /** @throws RequestError (rejects) if the operation would delete a queue entry. */
  async #protectEntries(operation: TxnOperation, once: Once | undefined): Promise<void> {
    const refusal = await queueEntryRefusal(this.#store, operation);
    // The retry of a write that has run must get its result, even if an entry has appeared since.
    if (refusal !== undefined && !(once && (await this.#writes.hasRun(once)))) throw refusal;
  }

  async #write(
    operation: TxnOperation,
    once: Once,
  ): Promise<{ readonly result: TxnOperationReply | undefined; readonly stamp: Stamp }> {
    const outcome = await this.#writes.run(once, [operation, receiptPut(once)]);
    const { stamp } = outcome;
    this.#onWritten(once, stamp.revision);
    const [result] = outcome.isFirst
      ? outcome.results
      : await reconstructReplies(this.#store, [operation], stamp.revision);
    return { result, stamp };
  }

  async #writeTxn(txn: TxnRequest, once: Once): Promise<Stamped<TxnReply>> {
    const recorded = {
      compares: txn.compares,
      success: withReceipt(txn.success, once, succeededValue),
      failure: withReceipt(txn.failure, once, failedValue),
    };
    const outcome = await this.#writes
      .run(once, [{ type: 'txn', request: recorded }])
      .catch(explainTxnLimit);
    const { stamp } = outcome;
    if (outcome.isFirst) {
      const { succeeded, results } = replyOf(outcome.results[0], 'txn');
      const branch = succeeded ? txn.success : txn.failure;
      if (hasReceipt(branch)) {
        this.#onWritten(once, stamp.revision, succeeded ? succeededValue : failedValue);
      }
      return { succeeded, results: results.slice(0, branch.length), stamp };
    }
    const succeeded = outcome.receipt === succeededValue;
    const branch = succeeded ? txn.success : txn.failure;
    const results = await reconstructReplies(this.#store, branch, stamp.revision);
    return { succeeded, results, stamp };
  }
}

/**
 * Whether a transaction branch needs a receipt. A read-only one doesn't, since it can safely run
 * again.
 */
function hasReceipt(branch: readonly TxnOperation[]): boolean {
  return !isReadOnly({ compares: [], success: branch, failure: [] });
}

function withReceipt(
  branch: readonly TxnOperation[],
  once: Once,
  value: ByteString,
): readonly TxnOperation[] {
  return hasReceipt(branch) ? [...branch, receiptPut(once, value)] : branch;
}

/**
 * Rethrows the error. For `too_many_operations`, explains that the gateway adds three: two
 * conditions and the receipt.
 */
function explainTxnLimit(error: unknown): never {
  if (!(error instanceof RequestError) || error.code !== 'too_many_operations') throw error;
  throw new RequestError(
    error.code,
    'etcdserver: too many operations in txn request; the gateway uses 3 operations to record ' +
      "each transaction, so the maximum is etcd's --max-txn-ops minus 3 (125 by default)",
  );
}

type TypedReply<Type extends TxnOperationReply['type']> = Extract<
  TxnOperationReply,
  { readonly type: Type }
>['reply'];

function replyOf<Type extends TxnOperationReply['type']>(
  result: TxnOperationReply | undefined,
  type: Type,
): TypedReply<Type> {
  if (result?.type === type) return result.reply as TypedReply<Type>;
  throw new RequestError('internal', `the store returned no result for the "${type}" operation`);
}
