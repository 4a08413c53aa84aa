import { noLease, prefixEnd, RequestError } from '@lockstep/client/internal/protocol';
import type { ByteString, LeaseId } from '@lockstep/client/protocol';
import {
  deleteRangeMessage,
  putMessage,
  rangeMessage,
  watchMessage,
} from '../../../core/messages/requests.ts';
import type { Place } from '../../../core/queue-position.ts';
import { GrpcError, grpcCodes } from '../../../etcd/messages/grpc-status.ts';
import type { Caller } from '../../../service/caller.ts';
import { LockWaiters, type WakeCallback } from '../../../service/lock-waiters.ts';
import type { Service } from '../../../service/service.ts';
import type {
  Compare,
  KeyRange,
  KeyValue,
  RangeReply,
  Stamp,
  Stamped,
  TxnOperation,
  TxnReply,
  TxnRequest,
} from '../../../store.ts';
import type { Call } from '../grpc/method-handlers.ts';
import { watchEndError } from './errors.ts';

/**
 * TTL in seconds of the lease that is granted if a request has no lease (etcd,
 * concurrency.NewSession).
 */
const defaultLeaseTtl = 60;
const noRangeEnd = '' as ByteString;

/** An entry in the queue: a key under the common prefix. */
export interface QueueEntry {
  readonly key: ByteString;
  /** The create revision of the key. The entry with the lowest revision is first. */
  readonly revision: number;
  readonly lease: LeaseId;
  /** The existing entry, if the lease was already in the queue. */
  readonly found: KeyValue | undefined;
  /** The revision and term at which the entry was created or found. */
  readonly stamp: Stamp;
}

export interface EntryChange {
  /** Whether the entry still existed; otherwise nothing was changed. */
  readonly isOwned: boolean;
  readonly stamp: Stamp;
}

/**
 * The queue of a lock or election, compatible with etcd's clients: one key per lease under `name/`,
 * ordered by create revision (etcd, client/v3/concurrency).
 */
export class WaitQueue {
  readonly #service: Service;
  readonly #call: Call;
  readonly #caller: Caller;
  readonly #prefix: ByteString;

  /** @throws RequestError for a caller without access. */
  constructor(service: Service, call: Call, name: ByteString) {
    this.#service = service;
    this.#call = call;
    this.#caller = service.longLivedCaller(call.caller);
    this.#prefix = `${name}/` as ByteString;
  }

  get #range(): KeyRange {
    return { key: this.#prefix, rangeEnd: prefixEnd(this.#prefix) };
  }

  /**
   * Creates an entry, or returns the existing entry of the lease.
   * @throws RequestError `lease_not_found`.
   */
  async enter(leaseId: LeaseId, value: ByteString): Promise<QueueEntry> {
    const lease = leaseId === noLease ? await this.#grantLease() : leaseId;
    const hex = BigInt(lease).toString(16);
    const key = (this.#prefix + hex) as ByteString;
    const isMissing: Compare = {
      key,
      rangeEnd: noRangeEnd,
      operator: '=',
      target: 'create',
      operand: 0,
    };
    const put = putMessage.of({ key, value, lease });
    const reply = await this.#txn({
      compares: [isMissing],
      success: [{ type: 'put', request: put }],
      failure: [{ type: 'range', request: rangeMessage.of({ key }) }],
    });
    const [result] = reply.results;
    const found = result?.type === 'range' ? result.reply.kvs[0] : undefined;
    const { stamp } = reply;
    return { key, revision: found?.createRevision ?? stamp.revision, lease, found, stamp };
  }

  /**
   * Resolves when the entry is first in the queue. Deletes the entry if the call is canceled.
   * @throws GrpcError `canceled`, or `unknown` with the message `expired` if the entry's lease has
   * expired.
   */
  async wait(entry: QueueEntry, expired: string): Promise<Stamp> {
    // If an existing entry is already first, an earlier call holds the lock, and this call must not
    // delete the entry.
    let isHeld = entry.found !== undefined;
    const turns = new LockWaiters(this.#service, { staysWithoutLeader: true });
    const { signal } = this.#call;
    let onWake: WakeCallback = () => {};
    const aborted = (): void => onWake(undefined);
    signal.addEventListener('abort', aborted, { once: true });
    const place: Place = {
      key: entry.key,
      createRevision: entry.revision,
      queues: [this.#range],
      relationTo: () => 'blocks',
    };
    try {
      for (let linearizable = false; ; linearizable = true) {
        const later = new Promise<number | undefined>((resolve) => {
          onWake = resolve;
        });
        const question = { place, caller: this.#caller, linearizable, onWake };
        const { exists, ahead, stamp } = await turns.ask(question);
        if (!exists) throw new GrpcError(grpcCodes.unknown, expired);
        isHeld &&= ahead === undefined;
        const revision = ahead === undefined || signal.aborted ? stamp.revision : await later;
        // Give up if the client has disconnected, since it would never release the lock.
        if (signal.aborted) throw canceledError();
        if (revision !== undefined) return { revision, term: stamp.term };
      }
    } catch (error) {
      // Leave the queue. If that fails too, the entry is deleted when its lease expires.
      if (!isHeld) await this.leave(entry.key, entry.revision).catch(() => {});
      throw error;
    } finally {
      signal.removeEventListener('abort', aborted);
      turns.close();
    }
  }

  /** Deletes an entry if it still exists. */
  async leave(key: ByteString, revision: number): Promise<EntryChange> {
    const remove: TxnOperation = {
      type: 'deleteRange',
      request: deleteRangeMessage.of({ key }),
    };
    return this.#runIfEntryExists(key, revision, remove);
  }

  /** Writes to an entry if it still exists. */
  async write(entry: Omit<QueueEntry, 'found' | 'stamp'>, value: ByteString): Promise<EntryChange> {
    const { key, lease } = entry;
    const request = putMessage.of({ key, value, lease });
    return this.#runIfEntryExists(key, entry.revision, { type: 'put', request });
  }

  async #runIfEntryExists(key: ByteString, operand: number, operation: TxnOperation) {
    const compares: Compare[] = [
      { key, rangeEnd: noRangeEnd, operator: '=', target: 'create', operand },
    ];
    const request = { compares, success: [operation], failure: [] };
    const { succeeded, stamp } = await this.#txn(request);
    return { isOwned: succeeded, stamp };
  }

  async #grantLease(): Promise<LeaseId> {
    const request = { id: noLease, ttl: defaultLeaseTtl };
    const { id } = await this.#service.run('lease.grant', this.#caller, request);
    return id;
  }

  #txn(request: TxnRequest): Promise<Stamped<TxnReply>> {
    return this.#service.run('kv.txn', this.#caller, request);
  }

  first(): Promise<RangeReply & { stamp: Stamp }> {
    const oldest = { limit: 1, sortOrder: 'ascend', sortTarget: 'create' } as const;
    return this.#service.run('kv.range', this.#caller, rangeMessage.of(oldest, this.#range));
  }

  /**
   * Resolves when an entry changes at `startRevision` or later. May also resolve without a change,
   * so the caller must read again.
   * @throws GrpcError `canceled`, or RequestError.
   */
  changed(startRevision: number): Promise<void> {
    const { signal } = this.#call;
    return new Promise((resolve, reject) => {
      let isOver = false;
      const settle = (then: () => void): void => {
        if (isOver) return;
        isOver = true;
        signal.removeEventListener('abort', aborted);
        watches.close();
        then();
      };
      const aborted = (): void => settle(() => reject(canceledError()));
      const watches = this.#service.openWatches({
        staysWithoutLeader: true,
        ready: () => true,
        // Defer `settle`, because a watch must not be closed while it is delivering events.
        events: () => queueMicrotask(() => settle(resolve)),
        progress: () => {},
        ended: (_id, end) =>
          queueMicrotask(() =>
            settle(() => (end.reason === 'compacted' ? resolve() : reject(watchEndError(end)))),
          ),
      });
      if (signal.aborted) return aborted();
      signal.addEventListener('abort', aborted, { once: true });
      try {
        const options = { startRevision, keysOnly: true, credits: 1 };
        const request = watchMessage.of(options, { ranges: [this.#range] });
        this.#service.count('watch.create', () =>
          watches.create(0, request, this.#caller, () => {}),
        );
      } catch (error) {
        const isCompacted = error instanceof RequestError && error.code === 'compacted';
        settle(() => (isCompacted ? resolve() : reject(error)));
      }
    });
  }
}

function canceledError(): GrpcError {
  return new GrpcError(grpcCodes.canceled, 'context canceled');
}
