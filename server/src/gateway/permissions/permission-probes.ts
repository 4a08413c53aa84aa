import {
  type ByteString,
  emptyBytes,
  fromKeyEnd,
  type LeaseId,
  limits,
} from '@lockstep/client/internal/protocol';
import { deleteRangeMessage, rangeMessage } from '../../core/messages/requests.ts';
import type { Store, TxnOperation } from '../../store.ts';
import { hasCode, isDenied } from '../errors.ts';
import { probeLease } from '../exactly-once/lease-probe.ts';
import type { KeyPermission } from './required-permissions.ts';

/** Probes a user's permissions with requests that etcd authorizes but that change nothing. */
export class PermissionProbes {
  readonly #etcd: Pick<Store, 'run'>;

  constructor(etcd: Pick<Store, 'run'>) {
    this.#etcd = etcd;
  }

  /** @throws RequestError (rejects) `user_name_empty`, `invalid_auth_token`. */
  async requireUser(): Promise<void> {
    const request = rangeMessage.of({ key: fromKeyEnd, countOnly: true });
    await isPermitted(this.#etcd.run('kv.range', request, { serializable: true }));
  }

  isRoot(): Promise<boolean> {
    return isPermitted(this.#etcd.run('auth.roleList', {}));
  }

  /** Returns the index of the first permission that the user lacks, or -1. */
  async firstMissing(permissions: readonly KeyPermission[]): Promise<number> {
    if (permissions.length === 0) return -1;
    if (permissions.length <= limits.txnOperationsMax && (await this.#hasAll(permissions)))
      return -1;
    if (permissions.length === 1) return 0;
    const half = permissions.length >> 1;
    const first = await this.firstMissing(permissions.slice(0, half));
    if (first >= 0) return first;
    const second = await this.firstMissing(permissions.slice(half));
    return second < 0 ? -1 : half + second;
  }

  /**
   * Whether the user has all of these permissions. Also returns false if the probe exceeds etcd's
   * request limits.
   */
  async #hasAll(permissions: readonly KeyPermission[]): Promise<boolean> {
    // Put the operations in the failure branch, which etcd authorizes but, without conditions,
    // never runs.
    const failure = permissions.map(
      ({ action, range }): TxnOperation =>
        action === 'read'
          ? { type: 'range', request: rangeMessage.of(range) }
          : { type: 'deleteRange', request: deleteRangeMessage.of(range) },
    );
    try {
      return await isPermitted(this.#etcd.run('kv.txn', { compares: [], success: [], failure }));
    } catch (error) {
      if (permissions.length > 1 && hasCode(error, 'too_many_operations', 'request_too_large'))
        return false;
      throw error;
    }
  }

  /** @param keys in ascending order. */
  async mayAccess(action: KeyPermission['action'], keys: readonly ByteString[]): Promise<boolean> {
    const [first] = keys;
    if (first !== undefined && keys.length > limits.txnOperationsMax) {
      // Try the whole range first, since one permission usually covers all of the keys.
      const range = { key: first, rangeEnd: `${keys.at(-1)}\0` as ByteString };
      if (await this.#hasAll([{ action, range }])) return true;
      const half = keys.length >> 1;
      return (
        (await this.mayAccess(action, keys.slice(0, half))) &&
        this.mayAccess(action, keys.slice(half))
      );
    }
    const permissions = keys.map((key) => ({ action, range: { key, rangeEnd: emptyBytes } }));
    return (await this.firstMissing(permissions)) < 0;
  }

  async mayUseLease(id: LeaseId): Promise<boolean> {
    try {
      const { keys } = await this.#etcd.run('lease.timeToLive', { id, keys: true });
      return await this.mayAccess('write', keys);
    } catch (error) {
      if (!isDenied(error)) throw error;
    }
    // Fall back to a probe, since newer etcd versions list a lease's keys only for users who may
    // read them.
    return (await probeLease(this.#etcd, id)) !== 'denied';
  }
}

async function isPermitted(request: Promise<unknown>): Promise<boolean> {
  try {
    await request;
    return true;
  } catch (error) {
    if (isDenied(error)) return false;
    throw error;
  }
}
