import { errorTable, type LeaseId } from '@lockstep/client/internal/protocol';
import type { Clock } from '../../io-interfaces.ts';
import type { UpstreamUser } from '../../service/caller.ts';
import { keysDenied, leaseDenied, rootDenied } from '../../service/permission-errors.ts';
import type {
  ReplyOf,
  RequestOf,
  RunOptions,
  Stamped,
  StoreMethod,
  TxnRequest,
} from '../../store.ts';
import { hasCode, isDenied } from '../errors.ts';
import { userRange } from '../exactly-once/hide-receipts.ts';
import type { Upstream } from '../upstream-types.ts';
import type { PermissionProbes } from './permission-probes.ts';
import {
  bypassesEtcdAuth,
  isCheckedByEtcd,
  type RequiredPermissions,
  requiredPermissions,
} from './required-permissions.ts';

/** Checking a lease reads all its keys, so the result is cached for this long. */
const leaseCheckMs = 60_000;
const checkedLeasesMax = 50_000;

/** Lockstep members require a user for these methods, but many etcd versions do not. */
const anonymousInEtcd: ReadonlySet<StoreMethod> = new Set<StoreMethod>([
  'lease.grant',
  'lease.revoke',
  'lease.timeToLive',
  'lease.list',
  'cluster.members',
  'maintenance.alarms',
]);

export interface SharedPermissions {
  readonly cluster: Pick<Upstream, 'isAuthEnabled'>;
  readonly clock: Clock;
  /** When each user's permission to use a lease was verified, by lease and user, oldest first. */
  readonly checkedLeases: Map<string, number>;
  /** The checks that are running, by lease and token. */
  readonly leaseChecks: Map<string, Promise<boolean>>;
}

/**
 * Enforces Lockstep's permission rules on an etcd user, even where etcd checks less. This costs one
 * extra request for a transaction with a receipt or nested transactions, and two requests a minute
 * for each lease in use.
 */
export class EtcdPermissions {
  readonly #shared: SharedPermissions;
  readonly #probes: PermissionProbes;
  readonly #user: UpstreamUser | undefined;

  constructor(shared: SharedPermissions, probes: PermissionProbes, user: UpstreamUser | undefined) {
    this.#shared = shared;
    this.#probes = probes;
    this.#user = user;
  }

  /** Calls `send` if a Lockstep member would authorize the request, and throws otherwise. */
  async run<Name extends StoreMethod>(
    name: Name,
    request: RequestOf<Name>,
    { once }: RunOptions,
    send: () => Promise<Stamped<ReplyOf<Name>>>,
  ): Promise<Stamped<ReplyOf<Name>>> {
    if (this.#user === undefined) {
      // Always probe before a transaction that etcd wouldn't check, since authentication may have
      // just been enabled.
      const isUnchecked =
        name === 'kv.txn' && bypassesEtcdAuth(request as TxnRequest, once !== undefined);
      const needsUser = this.#shared.cluster.isAuthEnabled && name !== 'auth.status';
      if (needsUser || isUnchecked) await this.requireUser();
      return send();
    }
    const needs = requiredPermissions(name, request);
    // Verify the token with a key read: only there does etcd reject a JWT issued before a password
    // change.
    if (needs.root || anonymousInEtcd.has(name)) await this.requireUser();
    if (needs.root && !name.startsWith('auth.') && !(await this.#probes.isRoot()))
      throw rootDenied();
    if (!isCheckedByEtcd(name, request, once !== undefined)) await this.#requireKeys(needs);
    // Check lease permissions, except for a plain revoke, which etcd checks itself. An exactly-once
    // revoke first attaches a key to the lease.
    if (name !== 'lease.revoke' || once !== undefined)
      for (const id of needs.leases) await this.#requireLease(id, name);
    if (name === 'lease.timeToLive')
      return this.#readLease(request as RequestOf<'lease.timeToLive'>, send);
    return send().catch((error: unknown) => this.#explain(error, needs));
  }

  requireUser(): Promise<void> {
    return this.#probes.requireUser();
  }

  async #requireKeys({ keys }: RequiredPermissions): Promise<void> {
    const sent = keys.map(({ action, range }) => ({ action, range: userRange(range) }));
    const missing = keys[await this.#probes.firstMissing(sent)];
    if (missing !== undefined) throw keysDenied(missing.action, missing.range);
  }

  async #requireLease(id: LeaseId, name: StoreMethod): Promise<void> {
    const { checkedLeases, clock } = this.#shared;
    const entry = `${id} ${this.#user?.name}`;
    const nowMs = clock.monotonicMs();
    for (const [oldest, atMs] of checkedLeases) {
      if (nowMs - atMs < leaseCheckMs && checkedLeases.size < checkedLeasesMax) break;
      checkedLeases.delete(oldest);
    }
    if (checkedLeases.has(entry)) return;
    try {
      if (!(await this.#mayUseLease(id))) throw leaseDenied(id);
      checkedLeases.set(entry, clock.monotonicMs());
    } catch (error) {
      // Allow a renewal despite an expired token, which etcd's clients send, or a full etcd, which
      // must keep its leases.
      const isExempt =
        name === 'lease.keepAlive' && hasCode(error, 'invalid_auth_token', 'no_space');
      if (!isExempt) throw error;
    }
  }

  #mayUseLease(id: LeaseId): Promise<boolean> {
    const { leaseChecks } = this.#shared;
    const entry = `${id} ${this.#user?.token}`;
    const check =
      leaseChecks.get(entry) ??
      this.#probes.mayUseLease(id).finally(() => leaseChecks.delete(entry));
    leaseChecks.set(entry, check);
    return check;
  }

  async #readLease<Reply>(
    { id }: RequestOf<'lease.timeToLive'>,
    send: () => Promise<Reply>,
  ): Promise<Reply> {
    try {
      const reply = await send();
      if (await this.#probes.mayAccess('read', (reply as ReplyOf<'lease.timeToLive'>).keys))
        return reply;
    } catch (error) {
      if (!isDenied(error)) throw error;
    }
    throw leaseDenied(id, 'read');
  }

  /** Rethrows the error, naming the missing permission if etcd denied the request. */
  async #explain(error: unknown, needs: RequiredPermissions): Promise<never> {
    if (!isDenied(error) || error.message !== errorTable.permission_denied.text) throw error;
    if (needs.root) throw rootDenied();
    await this.#requireKeys(needs).catch((found: unknown) => {
      throw isDenied(found) ? found : error;
    });
    const [id] = needs.leases;
    throw id === undefined ? error : leaseDenied(id);
  }
}
