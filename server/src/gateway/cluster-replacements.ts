import { createHash } from 'node:crypto';
import type { ByteString, ClusterId } from '@lockstep/client/protocol';
import { KV } from '../etcd/gen/rpc_pb.ts';
import { arrayOf, bytesOf } from '../etcd/messages/scalars.ts';
import type { UpstreamUser } from '../service/caller.ts';
import type { UpstreamCalls } from './calls.ts';
import { receiptPrefix } from './exactly-once/user-keys.ts';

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
  /** Clients that know one of these ids read their keys again. */
  readonly formerClusterIds: readonly ClusterId[];
  /** True if `clusterId` may be an earlier id, because no user has logged in yet who can read the count. */
  readonly mayBeReplaced: boolean;
}

/** The value is the number of replacements, in digits. The key is missing before the first one. */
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

  /** @param replaced called once, with what the next gateway must know. */
  constructor(past: ReplacementHistory, replaced: (past: ReplacementHistory) => void) {
    this.#past = past;
    this.#onReplaced = replaced;
    this.#count = past.replacements;
    this.#isCertain = past.replacements > 0;
  }

  /** Call when the cluster has a different history but the same id. */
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

  /** Reads the count before the ids are shown to the first client. With authentication, only a user can read it. */
  async begin(calls: UpstreamCalls): Promise<void> {
    try {
      this.#count = Math.max(this.#count, await storedCount(calls, undefined));
      this.#isCertain = true;
    } catch {
      // `share` reads it again.
    }
  }

  /** Must be called before a user continues a watch, whose revision may belong to an earlier history. */
  async settle(calls: UpstreamCalls, user: UpstreamUser | undefined): Promise<void> {
    // Without the permission, the ids stay uncertain.
    if (!this.#isCertain) await this.share(calls, user).catch(() => {});
  }

  /** Tells the other gateways of a replacement, or learns of one that this gateway could not notice. */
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
