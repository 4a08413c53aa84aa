import { createHash } from 'node:crypto';
import {
  type ByteString,
  type ErrorCode,
  emptyBytes,
  type LeaseId,
  noLease,
  type Once,
  RequestError,
} from '@lockstep/client/internal/protocol';
import { deleteRangeMessage } from '../../core/messages/requests.ts';
import type {
  CompactRequest,
  LeaseGrantReply,
  LeaseGrantRequest,
  LeaseRequest,
  RangeReply,
  Stamp,
  Stamped,
  Store,
} from '../../store.ts';
import type { ExactlyOnceWrites, WriteOutcome } from './exactly-once-writes.ts';
import { probeLease } from './lease-probe.ts';
import { putOf, receiptKey, receiptPut } from './receipts.ts';
import { readAt } from './reconstruct-replies.ts';

/**
 * Runs the exactly-once writes that cannot be part of an etcd transaction. The receipt is written
 * first to record the intent, so a retry that finds the work already done reports success.
 */
export class NonTxnWrites {
  readonly #store: Pick<Store, 'run'>;
  readonly #writes: ExactlyOnceWrites;

  constructor(store: Pick<Store, 'run'>, writes: ExactlyOnceWrites) {
    this.#store = store;
    this.#writes = writes;
  }

  async compact(request: CompactRequest, once: Once): Promise<Stamped<object>> {
    const { isFirst, stamp } = await this.#writes.run(once, [receiptPut(once)]);
    try {
      return await this.#store.run('kv.compact', request);
    } catch (error) {
      if (!isFirst && hasCode(error, 'compacted')) return { stamp };
      if (isFirst && hasCode(error, 'compacted')) await this.#deleteReceipt(once);
      throw error;
    }
  }

  async revoke({ id }: LeaseRequest, once: Once): Promise<Stamped<object>> {
    // Attach a marker key to the lease, so that a retry can tell whether it is gone even if a new
    // lease has the same ID. The put fails if the lease doesn't exist.
    const marker = `${receiptKey(once)}/lease` as ByteString;
    const intent = [
      receiptPut(once),
      { type: 'put', request: putOf(marker, emptyBytes, id) },
    ] as const;
    const { isFirst } = await this.#writes.run(once, intent);
    if (!isFirst) {
      const { count, stamp } = await this.#read(marker);
      if (count === 0) return { stamp };
    }
    try {
      return await this.#store.run('lease.revoke', { id });
    } catch (error) {
      if (!hasCode(error, 'lease_not_found')) throw error;
      // The lease has ended meanwhile, so report success, with a revision at which its keys are
      // gone.
      const { stamp } = await this.#read(marker);
      return { stamp };
    }
  }

  #read(key: ByteString): Promise<Stamped<RangeReply>> {
    const range = readAt({ key, rangeEnd: emptyBytes }, 0);
    return this.#store.run('kv.range', range);
  }

  grant(request: LeaseGrantRequest, once: Once): Promise<Stamped<LeaseGrantReply>> {
    return request.id === noLease
      ? this.#grantWithDerivedId(request, once)
      : this.#grantWithChosenId(request, once);
  }

  /**
   * Grants a lease whose ID is derived from the client ID and sequence number, so that a retry
   * finds the same lease and needs no receipt.
   */
  async #grantWithDerivedId(
    request: LeaseGrantRequest,
    once: Once,
  ): Promise<Stamped<LeaseGrantReply>> {
    await this.#writes.checkClient(once);
    return this.#grantOrRenew({ ...request, id: derivedLeaseId(once) });
  }

  async #grantWithChosenId(
    request: LeaseGrantRequest,
    once: Once,
  ): Promise<Stamped<LeaseGrantReply>> {
    const { id } = request;
    const { receipt, stamp } = await this.#grantReceipt(id, once);
    if (receipt === idTakenReceipt) throw new RequestError('lease_exists');
    if (receipt !== grantPendingReceipt) return { id, ttl: Number(receipt), stamp };
    const reply = await this.#grantOrRenew(request);
    const granted = putOf(receiptKey(once), String(reply.ttl) as ByteString, once.clientId);
    // Record the grant in the receipt. If that fails, a retry may grant the lease again after it
    // has ended.
    await this.#store.run('kv.put', granted).catch(() => {});
    return reply;
  }

  /**
   * Writes or fetches a lease grant's receipt, which records whether the ID was taken before the
   * first attempt.
   */
  async #grantReceipt(
    id: LeaseId,
    once: Once,
  ): Promise<{ readonly receipt: ByteString; readonly stamp: Stamp }> {
    const value =
      (await probeLease(this.#store, id)) === 'missing' ? grantPendingReceipt : idTakenReceipt;
    return receiptOf(await this.#writes.run(once, [receiptPut(once, value)]), value);
  }

  /** Grants a lease that can already exist only if an earlier attempt of this write granted it. */
  async #grantOrRenew(request: LeaseGrantRequest): Promise<Stamped<LeaseGrantReply>> {
    const { id } = request;
    try {
      return await this.#store.run('lease.grant', request);
    } catch (error) {
      if (!hasCode(error, 'lease_exists')) throw error;
      const { ttl, stamp } = await this.#store.run('lease.keepAlive', { id });
      if (ttl === 0) return this.#store.run('lease.grant', request);
      // A shorter TTL means that this is another client's lease, since a store never grants less
      // than requested.
      if (ttl < request.ttl) throw error;
      return { id, ttl, stamp };
    }
  }

  async #deleteReceipt(once: Once): Promise<void> {
    const receipt = deleteRangeMessage.of({ key: receiptKey(once) });
    await this.#store.run('kv.deleteRange', receipt);
  }
}

/**
 * Receipt values for a lease grant: the ID was already taken, or the grant is pending. Once the
 * lease is granted, the receipt holds its TTL.
 */
const idTakenReceipt = 'taken' as ByteString;
const grantPendingReceipt = emptyBytes;

function receiptOf(outcome: WriteOutcome, written: ByteString) {
  return { receipt: outcome.isFirst ? written : outcome.receipt, stamp: outcome.stamp };
}

/**
 * Hashes the client ID and sequence number to a positive 64-bit lease ID. The chance of a collision
 * among a million leases is about 10^-7.
 */
export function derivedLeaseId({ clientId, sequence }: Once): LeaseId {
  const hash = createHash('sha256').update(`${clientId}/${sequence}`).digest();
  return String(BigInt.asUintN(63, hash.readBigUInt64BE()) || 1n);
}

function hasCode(error: unknown, code: ErrorCode): boolean {
  return error instanceof RequestError && error.code === code;
}
