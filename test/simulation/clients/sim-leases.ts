import type { ByteString } from '@lockstep/client/protocol';
import { assert } from '../../../server/src/core/base/assert.ts';
import type { Random } from '../../../server/src/core/base/random.ts';
import type { Command } from '../../../server/src/core/commands/command.ts';
import type { ApplyResult, Machine } from '../../../server/src/core/state-machine.ts';
import { keysOf } from '../../../server/test/support/store-requests.ts';
import type { Coverage } from '../checks/coverage.ts';
import { clockRateMax, type SimCluster } from '../cluster/sim-cluster.ts';
import type { Call } from './call.ts';

const ttlMs = 2_000;
/** The TTL that is guaranteed in simulated time: the clock of a member may be faster. */
const promisedMs = Math.floor(ttlMs / clockRateMax);

/** The prefix of values in keys that were detached from their lease. */
const freed = 'freed ';

/** A lease as its owner sees it. */
interface Owned {
  readonly id: string;
  /**
   * When the last acknowledged grant or renewal was sent. The lease must live for its TTL from then
   * on.
   */
  sentAt: number;
  /** The owner has requested the revocation, which may have taken effect. */
  revoked: boolean;
}

/**
 * Clients that grant leases and then renew, abandon or revoke them. Checks that no lease expires
 * earlier than its TTL after the last acknowledged renewal was sent, and that every lease expires
 * eventually.
 */
export class SimLeases {
  readonly #cluster: SimCluster;
  readonly #coverage: Coverage;
  readonly #value: () => string;
  readonly #owned = new Map<string, Owned>();

  constructor(cluster: SimCluster, coverage: Coverage, value: () => string) {
    this.#cluster = cluster;
    this.#coverage = coverage;
    this.#value = value;
  }

  /** Grants a lease and attaches keys to it. */
  grant(call: Call): void {
    const sentAt = this.#cluster.time.now;
    const { client, host } = call;
    client.request({ type: 'grant', ttlMs: promisedMs }, host, (outcome) => {
      if (outcome.type !== 'ok' || outcome.answer.type !== 'grant') return call.next();
      const { lease } = outcome.answer;
      this.#coverage.reach('lease granted');
      this.#owned.set(lease, { id: lease, sentAt, revoked: false });
      const put = (name: string) => ({
        type: 'put' as const,
        key: `leased/${lease}${name}`,
        value: this.#value(),
        lease,
      });
      // One transaction, so that either both keys exist or none.
      const both = { type: 'txn' as const, compare: [], success: [put(''), put('+')], failure: [] };
      client.request(both, host, () => call.next());
    });
  }

  renewOrRevoke(call: Call, random: Random): void {
    const alive = [...this.#owned.values()].filter(({ revoked }) => !revoked).slice(-4);
    if (alive.length === 0) return call.next();
    const lease = random.pick(alive);
    if (random.oneIn(8)) return this.#revoke(call, lease);
    if (random.oneIn(6)) return this.#detach(call, lease);
    const sentAt = this.#cluster.time.now;
    call.client.request({ type: 'renew', lease: lease.id }, call.host, (outcome) => {
      const { answer } = outcome.type === 'ok' ? outcome : {};
      if (answer?.type === 'renew' && answer.ttlMs > 0) {
        lease.sentAt = Math.max(lease.sentAt, sentAt);
        this.#coverage.reach('lease renewed');
      }
      call.next();
    });
  }

  /** Overwrites a key without a lease, so that the key survives the end of its former lease. */
  #detach(call: Call, lease: Owned): void {
    // If the key was already deleted, the put creates it again.
    const key = `leased/${lease.id}+`;
    const put = { type: 'put', key, value: `${freed}${this.#value()}` } as const;
    call.client.request(put, call.host, (outcome) => {
      if (outcome.type === 'ok') this.#coverage.reach('key detached from its lease');
      call.next();
    });
  }

  #revoke(call: Call, lease: Owned): void {
    // The lease may be revoked even if the request returns an error.
    lease.revoked = true;
    call.client.request({ type: 'revoke', lease: lease.id }, call.host, (outcome) => {
      if (outcome.type === 'ok') this.#coverage.reach('lease revoked');
      call.next();
    });
  }

  /**
   * Checks an expiry when the first member applies it. A lease that was renewed after the expiry
   * was proposed must survive.
   */
  applied(
    { events }: ApplyResult,
    command: Command,
    now: number,
    isThere: (lease: string) => boolean,
  ): void {
    if (command.type !== 'leaseExpire') return;
    const gone = new Set(events.slice().map(({ key }) => key));
    for (const { id } of command.marks) {
      const lease = this.#owned.get(id);
      this.#coverage.reach('lease expired');
      if (gone.has(`leased/${id}` as ByteString)) {
        this.#coverage.reach('lease expired with its keys');
      }
      if (lease === undefined || lease.revoked || isThere(id)) continue;
      assert(
        now >= lease.sentAt + promisedMs,
        `lease ${id} expired ${now - lease.sentAt} ms after its last acknowledged renewal was sent`,
      );
    }
  }

  /**
   * Called some time after the last renewal: checks that all leases have expired and their keys are
   * deleted.
   */
  checkEnd(machine: Machine): void {
    assert(machine.leases.size === 0, `liveness: ${machine.leases.size} leases did not expire`);
    const left = keysOf(machine.store, {
      key: 'leased/' as ByteString,
      rangeEnd: 'leased0' as ByteString,
    });
    const attached = left.filter(({ value }) => !value.startsWith(freed));
    assert(attached.length === 0, `${attached[0]?.key} still exists after its lease expired`);
  }
}
