import type { ByteString, LeaseId } from '@lockstep/client/protocol';
import { BTree } from '../base/b-tree.ts';
import type { Steps } from '../base/pausable-work.ts';
import type { LeaseGrantRequest } from '../model.ts';
import type { LeaseObserver, LeaseRecord, LeaseVersion } from './types.ts';

type Records = InstanceType<typeof BTree<LeaseId, LeaseRecord>>;
/**
 * The keys attached to a lease. A tree keeps them in order, since sorting a large `Set` is slow.
 */
type SortedKeys = InstanceType<typeof BTree<ByteString, undefined>>;
type Keys = InstanceType<typeof BTree<LeaseId, ByteString | SortedKeys>>;

/**
 * Estimated memory per lease, including its expiry state. Measured on Node 20 with 300,000 leases.
 */
const leaseBytes = 340;
const idsPerStep = 4_096;

export interface LeaseGrant extends LeaseGrantRequest {
  /**
   * The initial renewal count; default 0. The state machine passes the grant's log index, so that a
   * stale expiry never matches a later lease with the same ID.
   */
  readonly renewals?: number;
  readonly user?: string;
}

/** A snapshot of the lease table, unaffected by later changes. */
export interface LeaseView {
  readonly size: number;
  /** Sorted by id as a string. */
  records(): Iterable<LeaseRecord>;
}

/**
 * The replicated leases and their keys. The table does not measure time; {@link LeaseClock} does.
 */
export class LeaseTable {
  readonly #records: Records = new BTree<LeaseId, LeaseRecord>(undefined, compareStrings);
  /**
   * The attached keys, by lease ID. Most leases have at most one, which is stored without a tree.
   */
  readonly #keys: Keys = new BTree<LeaseId, ByteString | SortedKeys>(undefined, compareStrings);
  readonly #observers: LeaseObserver[] = [];
  readonly #countByUser = new Map<string, number>();

  /** Reports all existing leases to the observer, and every later change. */
  observe(observer: LeaseObserver): void {
    for (const _ of this.observeInSteps(observer));
  }

  /** Like {@link observe}, but each step of the iterator reports one existing lease. */
  observeInSteps(observer: LeaseObserver): Generator<void> {
    this.#observers.push(observer);
    return this.#reportExisting(observer, this.#records.clone());
  }

  *#reportExisting(observer: LeaseObserver, records: Records): Generator<void> {
    for (const id of records.keys()) {
      const record = this.#records.get(id);
      if (record !== undefined) observer.started(record, secondsLeft(record));
      yield;
    }
  }

  get size(): number {
    return this.#records.size;
  }

  /** Estimated memory of the leases, without their keys. */
  get bytes(): number {
    return this.#records.size * leaseBytes;
  }

  /** Like {@link bytes}, for the leases that a user has granted. */
  bytesOf(user: string): number {
    return (this.#countByUser.get(user) ?? 0) * leaseBytes;
  }

  get(id: LeaseId): LeaseRecord | undefined {
    return this.#records.get(id);
  }

  has(id: LeaseId): boolean {
    return this.#records.has(id);
  }

  /** Sorted by id as a string. */
  list(): LeaseRecord[] {
    return this.#records.valuesArray();
  }

  /** Returns all ids, sorted as strings. */
  *ids(): Steps<LeaseId[]> {
    const ids: LeaseId[] = [];
    for (const { id } of this.view().records()) if (ids.push(id) % idsPerStep === 0) yield;
    return ids;
  }

  /** Returns the seconds left at the last checkpoint, renewal or grant. */
  secondsLeft(id: LeaseId): number | undefined {
    const record = this.#records.get(id);
    return record && secondsLeft(record);
  }

  keyCount(id: LeaseId): number {
    const keys = this.#keys.get(id);
    if (keys === undefined) return 0;
    return typeof keys === 'string' ? 1 : keys.size;
  }

  /** Returns the keys attached to the lease, sorted. */
  keys(id: LeaseId): ByteString[] {
    const keys = this.#keys.get(id);
    if (keys === undefined) return [];
    return typeof keys === 'string' ? [keys] : keys.keysArray();
  }

  /** Returns the first key of the lease that is not below `start`. */
  keyFrom(id: LeaseId, start: string): ByteString | undefined {
    const keys = this.#keys.get(id);
    if (typeof keys === 'string') return keys >= start ? keys : undefined;
    return keys?.getPairOrNextHigher(start as ByteString)?.[0];
  }

  /** Creates a lease. Returns undefined if the ID is in use. */
  grant({ id, ttl, renewals = 0, user = '' }: LeaseGrant): LeaseRecord | undefined {
    if (this.#records.has(id)) return undefined;
    this.#adjustUserCount(user, 1);
    return this.#set({ id, ttl, remaining: 0, renewals, user });
  }

  /**
   * @returns the sorted keys of the lease, which the caller must delete, or undefined if the lease
   * does not exist.
   */
  revoke(id: LeaseId): ByteString[] | undefined {
    const record = this.#records.get(id);
    if (record === undefined) return undefined;
    this.#records.delete(id);
    this.#adjustUserCount(record.user, -1);
    const keys = this.keys(id);
    this.#keys.delete(id);
    for (const observer of this.#observers) observer.removed(id);
    return keys;
  }

  #adjustUserCount(user: string, change: number): void {
    const count = (this.#countByUser.get(user) ?? 0) + change;
    if (count === 0) this.#countByUser.delete(user);
    else this.#countByUser.set(user, count);
  }

  /** Restarts the TTL. @returns undefined if the lease does not exist. */
  renew(id: LeaseId): LeaseRecord | undefined {
    const record = this.#records.get(id);
    if (record === undefined) return undefined;
    return this.#set({ ...record, remaining: 0, renewals: record.renewals + 1 });
  }

  /**
   * Like {@link revoke}, but keeps the lease and returns undefined if it was renewed after the
   * expiry was proposed.
   */
  expire(mark: LeaseVersion): ByteString[] | undefined {
    return this.#findByMark(mark) === undefined ? undefined : this.revoke(mark.id);
  }

  /**
   * Records the remaining time, so that restarted and new members do not restart the full TTL.
   * @returns false if the lease was removed or renewed after the checkpoint was proposed.
   */
  checkpoint(mark: LeaseVersion, remaining: number): boolean {
    const record = this.#findByMark(mark);
    if (record === undefined) return false;
    this.#records.set(record.id, { ...record, remaining });
    for (const observer of this.#observers) observer.checkpointed(record.id, remaining);
    return true;
  }

  /**
   * Restores a lease from a snapshot. Its keys are attached separately, in any order. Old versions
   * of a key may name a removed lease; later versions detach the key.
   */
  restore(record: LeaseRecord): void {
    this.#adjustUserCount(record.user, 1);
    this.#set(record);
  }

  /** @returns the table's copy of the ID, so that all keys of a lease can share one string. */
  attach(leaseId: LeaseId, key: ByteString): LeaseId {
    const id = this.#records.get(leaseId)?.id ?? leaseId;
    const keys = this.#keys.get(id);
    if (keys === undefined) this.#keys.set(id, key);
    else if (typeof keys !== 'string') keys.set(key, undefined);
    else if (keys !== key) {
      const sorted: SortedKeys = new BTree<ByteString, undefined>(undefined, compareStrings);
      sorted.set(keys, undefined);
      sorted.set(key, undefined);
      this.#keys.set(id, sorted);
    }
    return id;
  }

  detach(id: LeaseId, key: ByteString): void {
    const keys = this.#keys.get(id);
    if (keys === key) this.#keys.delete(id);
    if (keys === undefined || typeof keys === 'string') return;
    keys.delete(key);
    if (keys.size > 1) return;
    const last = keys.minKey();
    if (last !== undefined) this.#keys.set(id, last);
  }

  view(): LeaseView {
    const records = this.#records.clone();
    return { size: records.size, records: () => records.values() };
  }

  #set(record: LeaseRecord): LeaseRecord {
    this.#records.set(record.id, record);
    const seconds = secondsLeft(record);
    for (const observer of this.#observers) observer.started(record, seconds);
    return record;
  }

  #findByMark({ id, renewals }: LeaseVersion): LeaseRecord | undefined {
    const record = this.#records.get(id);
    return record?.renewals === renewals ? record : undefined;
  }
}

function secondsLeft({ ttl, remaining }: LeaseRecord): number {
  return remaining || ttl;
}

export function compareStrings(left: string, right: string): number {
  return left < right ? -1 : left > right ? 1 : 0;
}
