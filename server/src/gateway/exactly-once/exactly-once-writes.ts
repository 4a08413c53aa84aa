import {
  type ByteString,
  emptyBytes,
  limits,
  noLease,
  type Once,
  RequestError,
} from '@lockstep/client/internal/protocol';
import type {
  KeyValue,
  Stamp,
  Stamped,
  Store,
  TxnOperation,
  TxnOperationReply,
  TxnReply,
  TxnRequest,
} from '../../store.ts';
import { isDenied } from '../errors.ts';
import { type ClientRecords, clientTtl } from './client-records.ts';
import { receiptPrefix } from './hide-receipts.ts';
import {
  clientKey,
  clientPut,
  deleteAcknowledged,
  encodeSortable,
  firstRunConditions,
  ownerKey,
  ownerPut,
  receiptKey,
} from './receipts.ts';
import { readAt } from './reconstruct-replies.ts';
import type { WriterIdentity } from './writer-identity.ts';

export type WriteOutcome =
  | {
      readonly isFirst: true;
      readonly results: readonly TxnOperationReply[];
      readonly stamp: Stamp;
    }
  | {
      readonly isFirst: false;
      /** The value of the receipt. */
      readonly receipt: ByteString;
      /** The revision and term of the first run. */
      readonly stamp: Stamp;
    };

interface ClientState {
  readonly client: KeyValue;
  readonly receipt: KeyValue | undefined;
  readonly stamp: Stamp;
}

const clientIdPattern = /^[1-9]\d{0,18}$/;

/** Registers clients, and uses their sequence numbers to run each write exactly once. */
export class ExactlyOnceWrites {
  readonly #store: Pick<Store, 'run'>;
  readonly #clients: ClientRecords;
  readonly #writer: WriterIdentity | undefined;

  /**
   * @param store the store of one user, which ignores `once`.
   * @param writer undefined for a caller without a user, who can write only while authentication is
   * disabled.
   */
  constructor(
    store: Pick<Store, 'run'>,
    clients: ClientRecords,
    writer: WriterIdentity | undefined,
  ) {
    this.#store = store;
    this.#clients = clients;
    this.#writer = writer;
  }

  async register(): Promise<Stamped<{ readonly clientId: string }>> {
    const clientId = await this.#grant();
    try {
      const stamp = await this.#putClient(clientId);
      this.#clients.renewed(clientId);
      return { clientId, stamp };
    } catch (error) {
      // Revoke the lease, which is useless without the client's key. If that fails too, it expires.
      this.#store.run('lease.revoke', { id: clientId }).catch(() => {});
      throw isDenied(error) ? receiptsDenied() : explainNoSpace(error);
    }
  }

  async #putClient(clientId: string): Promise<Stamp> {
    const writer = this.#writer;
    const client = clientPut(clientId, 1);
    if (writer === undefined) return (await this.#store.run('kv.put', client)).stamp;
    const success = [
      { type: 'put', request: client } as const,
      ownerPut(clientId, await writer.name()),
    ];
    const { stamp } = await this.#store.run('kv.txn', { compares: [], success, failure: [] });
    this.#clients.setOwner(clientId, writer.token);
    return stamp;
  }

  async #grant(): Promise<string> {
    for (;;) {
      try {
        const grant = { id: this.#clients.newId(), ttl: clientTtl };
        return (await this.#store.run('lease.grant', grant)).id;
      } catch (error) {
        if (!(error instanceof RequestError && error.code === 'lease_exists'))
          throw explainNoSpace(error);
      }
    }
  }

  /**
   * Runs the operations in one transaction, unless the write has run before. One of them must put
   * its receipt. A refused write leaves no receipt, so that a repeated one can run.
   * @throws RequestError (rejects) `client_expired`, `reply_evicted`, `too_many_requests`, and
   * errors of the operations.
   */
  async run(once: Once, operations: readonly TxnOperation[]): Promise<WriteOutcome> {
    checkOnce(once);
    const { clientId, ackedBelow } = once;
    // The write may also claim the client for this user or delete old receipts, but not both,
    // because etcd limits the number of operations.
    const claim = await this.#claim(clientId);
    const deletes = this.#clients.takeDeletion(clientId, ackedBelow);
    const deletion = deletes ? [deleteAcknowledged(once)] : [];
    if (deletes && claim.length > 0)
      await this.#txn({ compares: [], success: deletion, failure: [] });
    const housekeeping = claim.length > 0 ? claim : deletion;
    const request = {
      compares: firstRunConditions(once),
      success: [...operations, ...housekeeping],
      failure: [],
    };
    const { succeeded, results, stamp } = await this.#txn(request);
    if (!succeeded) return this.#earlierOutcome(once);
    this.#renew(clientId);
    if (deletes) this.#clients.noteDeletion(once);
    return { isFirst: true, results, stamp };
  }

  /**
   * Validates the client and sequence number of an idempotent write, which needs no receipt.
   * @throws RequestError (rejects) `client_expired`, `reply_evicted`, `too_many_requests`.
   */
  async checkClient(once: Once): Promise<void> {
    checkOnce(once);
    await this.#claim(once.clientId);
    const { client } = await this.#read(once);
    if (client.value > encodeSortable(once.sequence)) throw new RequestError('reply_evicted');
    this.#renew(once.clientId);
  }

  /**
   * Returns a put that records this user as the client's owner, if it has none yet. The owner never
   * changes, so it is read only before the first write with each token.
   * @throws RequestError (rejects) `client_expired` if the client belongs to another user.
   */
  async #claim(clientId: string): Promise<readonly TxnOperation[]> {
    const writer = this.#writer;
    if (writer === undefined || this.#clients.isOwner(clientId, writer.token)) return [];
    const name = await writer.name();
    const success = [rangeOf(ownerKey(clientId))];
    const { results } = await this.#txn({ compares: [], success, failure: [] });
    const owner = results[0]?.type === 'range' ? results[0].reply.kvs[0]?.value : undefined;
    if (owner === undefined) return [ownerPut(clientId, name)];
    if (owner !== name) throw new RequestError('client_expired');
    this.#clients.setOwner(clientId, writer.token);
    return [];
  }

  /** @throws RequestError (rejects) `client_expired`. */
  async hasRun(once: Once): Promise<boolean> {
    checkOnce(once);
    return (await this.#read(once)).receipt !== undefined;
  }

  async #earlierOutcome(once: Once): Promise<WriteOutcome> {
    const { receipt, stamp } = await this.#read(once);
    // A missing receipt means that the client has already acknowledged this write.
    if (receipt === undefined) throw new RequestError('reply_evicted');
    const { value, modRevision: revision } = receipt;
    return { isFirst: false, receipt: value, stamp: { revision, term: stamp.term } };
  }

  async #read(once: Once): Promise<ClientState> {
    const success = [rangeOf(clientKey(once.clientId)), rangeOf(receiptKey(once))];
    const { results, stamp } = await this.#txn({ compares: [], success, failure: [] });
    const [client, receipt] = results.map((result) =>
      result.type === 'range' ? result.reply.kvs[0] : undefined,
    );
    if (client === undefined) throw new RequestError('client_expired');
    return { client, receipt, stamp };
  }

  async #txn(request: TxnRequest): Promise<Stamped<TxnReply>> {
    try {
      return await this.#store.run('kv.txn', request);
    } catch (error) {
      if (isDenied(error) && !(await this.#mayUseReceipts())) throw receiptsDenied();
      throw explainNoSpace(error);
    }
  }

  /**
   * Tests whether the user may write receipts, with a transaction whose condition is never true.
   */
  async #mayUseReceipts(): Promise<boolean> {
    const put = clientPut('0', 0);
    const request: TxnRequest = {
      compares: [
        {
          key: put.key,
          rangeEnd: emptyBytes,
          target: 'version',
          operator: '<',
          operand: 0,
        },
      ],
      success: [{ type: 'put', request: { ...put, lease: noLease } }],
      failure: [],
    };
    try {
      await this.#store.run('kv.txn', request);
      return true;
    } catch (error) {
      return !isDenied(error);
    }
  }

  #renew(clientId: string): void {
    if (!this.#clients.takeRenewal(clientId)) return;
    this.#store
      .run('lease.keepAlive', { id: clientId })
      .catch(() => this.#clients.forget(clientId));
  }
}

function checkOnce({ clientId, sequence, ackedBelow }: Once): void {
  if (!clientIdPattern.test(clientId)) throw new RequestError('client_expired');
  // Limit a client's unacknowledged writes, since only receipts below `ackedBelow` can be deleted.
  if (sequence - Math.max(1, ackedBelow) < limits.onceRepliesMax) return;
  throw new RequestError('too_many_requests');
}

function rangeOf(key: ByteString): TxnOperation {
  return { type: 'range', request: readAt({ key, rangeEnd: emptyBytes }, 0) };
}

function receiptsDenied(): RequestError {
  const missing =
    'a role with "readwrite" permission on the key ' +
    `prefix "${receiptPrefix.replace('\xff', '\\xff')}", where the gateway records completed writes`;
  const message = `etcdserver: permission denied; the user needs ${missing}`;
  return new RequestError('permission_denied', message, { missing });
}

/**
 * Adds advice to a `no_space` error. A full etcd accepts deletes and compactions, but not the
 * receipts that the gateway writes with them.
 */
function explainNoSpace(error: unknown): unknown {
  if (!(error instanceof RequestError) || error.code !== 'no_space') return error;
  return new RequestError(
    'no_space',
    `${error.message}; the gateway cannot record any writes, including deletes and ` +
      'compactions. Free up space using lockstep, etcdctl, or a client with "exactlyOnce: false"',
  );
}
