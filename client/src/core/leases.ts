import type {
  Header,
  LeaseGrantResult,
  LeaseId,
  LeaseRevokeResult,
  WireBytes,
} from '@lockstep/client/protocol';
import { checkLeaseRequest } from '#platform';
import type { CallOptions } from '../calls/call.ts';
import type { Requests } from '../calls/requests.ts';
import { errorFromCode, misuse } from '../errors/errors.ts';
import { pickNonDefault } from '../kv/params.ts';

export interface LeaseRequest {
  /** Time to live in seconds. The cluster raises it to its minimum TTL if necessary. */
  readonly ttl: number;
  /** The lease ID. By default, the cluster chooses one. */
  readonly id?: LeaseId | undefined;
}

export interface TimeToLiveOptions extends CallOptions {
  /** Include the attached keys in the result. */
  readonly keys?: boolean | undefined;
}

export interface LeaseInfo {
  readonly header: Header;
  readonly id: LeaseId;
  /** Remaining time to live in whole seconds. */
  readonly ttl: number;
  readonly grantedTtl: number;
  /** Sorted, and empty unless `keys` was set. Keys that are not valid UTF-8 are base64-encoded. */
  readonly keys: readonly WireBytes[];
}

/**
 * Grants, renews and revokes leases. When a lease expires or is revoked, its keys are deleted.
 * Leases are not renewed automatically; use a Session for that.
 */
export class Leases {
  readonly #requests: Requests;

  /** @internal Use `client.leases`. */
  constructor(requests: Requests) {
    this.#requests = requests;
  }

  /**
   * Creates a lease.
   * @throws LockstepError `lease_exists`, `lease_ttl_too_large`; AmbiguousError.
   */
  async grant(request: LeaseRequest, options: CallOptions = {}): Promise<LeaseGrantResult> {
    if (typeof request?.ttl !== 'number')
      throw misuse('leases.grant({ ttl: 10 }), with the TTL in seconds');
    checkLeaseRequest(request);
    const { ttl, id } = request;
    return this.#requests.call('lease.grant', { ttl, id }, options);
  }

  /**
   * Revokes a lease and deletes its keys in a single revision.
   * @throws LockstepError `lease_not_found`; AmbiguousError.
   */
  revoke(id: LeaseId, options: CallOptions = {}): Promise<LeaseRevokeResult> {
    return this.#requests.call('lease.revoke', { id }, options);
  }

  /**
   * Renews a lease once and returns the remaining TTL in seconds.
   * @throws LockstepError `lease_not_found` if it has expired.
   */
  async keepAlive(id: LeaseId, options: CallOptions = {}): Promise<number> {
    const { ttl } = await this.#requests.call('lease.keepAlive', { id }, options);
    if (ttl > 0) return ttl;
    throw errorFromCode('lease_not_found', `lease ${id} does not exist or has expired`);
  }

  /** Returns a lease's remaining TTL and keys, or undefined if the lease does not exist. */
  async timeToLive(id: LeaseId, options: TimeToLiveOptions = {}): Promise<LeaseInfo | undefined> {
    const params = { id, ...pickNonDefault(options, ['keys']) };
    const result = await this.#requests.call('lease.timeToLive', params, options);
    const { header, ttl, grantedTtl, keys = [] } = result;
    return ttl < 0 ? undefined : { header, id, ttl, grantedTtl, keys };
  }

  async list(options: CallOptions = {}): Promise<readonly LeaseId[]> {
    const { leases } = await this.#requests.call('lease.list', {}, options);
    return leases.map(({ id }) => id);
  }
}
