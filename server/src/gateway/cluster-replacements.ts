import { createHash } from 'node:crypto';
import type { ByteString, ClusterId } from '@lockstep/client/protocol';
import { KV } from '../etcd/gen/rpc_pb.ts';
import { arrayOf, bytesOf } from '../etcd/messages/scalars.ts';
import type { UpstreamUser } from '../service/caller.ts';
import { receiptPrefix } from './exactly-once/hide-receipts.ts';
import type { UpstreamCalls } from './upstream-types.ts';

/** The state that a gateway carries over when it restarts because its cluster was replaced. */
export interface ReplacementHistory {
  /** How often the cluster was restored or emptied and kept its id. */
  readonly replacements: number;
  /** The ids of the clusters that had the same addresses before, the latest first. */
  readonly clusterIds: readonly ClusterId[];
}

export const noReplacements: ReplacementHistory = { replacements: 0, clusterIds: [] };

export interface AdvertisedIds {
  readonly clusterId: ClusterId;
  /**
   * IDs that the cluster had before it was replaced. Clients that know one of them reread their
   * keys.
   */
  readonly formerClusterIds: readonly ClusterId[];
  /**
   * True if `clusterId` may be outdated, because no user who can read the replacement count has
   * logged in yet.
   */
  readonly mayBeReplaced: boolean;
}

/**
 * The key that stores the replacement count in decimal. It doesn't exist until the first
 * replacement.
 */
const countKey = arrayOf(`${receiptPrefix}replacements` as ByteString);

/** How many former ids are reported to clients. */
const formerIdsMax = 3;

/**
 * Counts how often an etcd cluster was replaced. A cluster restored at the same addresses keeps its
 * id, so gateways advertise a new id to their clients after each replacement. They share the count
 * through a key in the cluster.
 */
export class ClusterReplacements {
  readonly #past: ReplacementHistory;
  readonly #onReplaced: (past: ReplacementHistory) => void;
  #count: number;
  #isCertain: boolean;
  #isOver = false;

  /**
   * @param replaced called once if the cluster is replaced, with the state for the restarted
   * gateway.
   */
  constructor(past: ReplacementHistory, replaced: (past: ReplacementHistory) => void) {
    this.#past = past;
    this.#onReplaced = replaced;
    this.#count = past.replacements;
    this.#isCertain = past.replacements > 0;
  }

  /** Records that the cluster was restored or emptied, but kept its ID. */
  recordRestore(): void {
    this.#end({ ...this.#past, replacements: this.#count + 1 });
  }

  /** Call when a different cluster has replaced this one. */
  recordNewCluster(clusterId: ClusterId): void {
    const before = advertisedId(clusterId, this.#count);
    this.#end({ replacements: 0, clusterIds: [before, ...this.#past.clusterIds] });
  }

  #end(past: ReplacementHistory): void {
    if (!this.#isOver) this.#onReplaced(past);
    this.#isOver = true;
  }

  /**
   * Reads the stored replacement count at startup, before any client sees the cluster ID. With
   * authentication, this fails until there is a user.
   */
  async begin(calls: UpstreamCalls): Promise<void> {
    try {
      this.#count = Math.max(this.#count, await storedCount(calls, undefined));
      this.#isCertain = true;
    } catch {
      // Ignore the failure, since `share` reads the count again later.
    }
  }

  /**
   * Reads the replacement count as this user, if it is still unknown. Must be called before a user
   * resumes a watch, whose revision may predate a restore.
   */
  async settle(calls: UpstreamCalls, user: UpstreamUser | undefined): Promise<void> {
    // If this user can't read the count, the advertised ID stays uncertain.
    if (!this.#isCertain) await this.share(calls, user).catch(() => {});
  }

  /**
   * Syncs the replacement count with the stored one, to tell other gateways of a replacement or
   * learn of one that we missed.
   */
  async share(calls: UpstreamCalls, user: UpstreamUser | undefined): Promise<void> {
    const stored = await storedCount(calls, user);
    if (stored > this.#count) return this.#end({ ...this.#past, replacements: stored });
    this.#isCertain = true;
    if (stored === this.#count) return;
    const value = arrayOf(String(this.#count) as ByteString);
    await calls.call(KV.method.put, { key: countKey, value }, user);
  }

  advertisedIds(clusterId: ClusterId): AdvertisedIds {
    const mayBeReplaced = !this.#isCertain;
    const latest = mayBeReplaced ? this.#count + formerIdsMax : this.#count;
    const formerClusterIds: ClusterId[] = [];
    for (let count = latest; count >= Math.max(0, this.#count - formerIdsMax); count--) {
      if (count !== this.#count) formerClusterIds.push(advertisedId(clusterId, count));
    }
    formerClusterIds.push(...this.#past.clusterIds.slice(0, formerIdsMax));
    return { clusterId: advertisedId(clusterId, this.#count), formerClusterIds, mayBeReplaced };
  }
}

function advertisedId(clusterId: ClusterId, replacements: number): ClusterId {
  if (replacements === 0) return clusterId;
  const hash = createHash('sha256').update(`${clusterId}/${replacements}`).digest();
  return String(hash.readBigUInt64BE());
}

async function storedCount(calls: UpstreamCalls, user: UpstreamUser | undefined): Promise<number> {
  const request = { key: countKey, serializable: true };
  const { kvs } = await calls.call(KV.method.range, request, user);
  const [found] = kvs;
  return found === undefined ? 0 : Number(bytesOf(found.value));
}
