import { TableError } from '@lockstep/client/protocol';
import type { KeyValue } from '../core/model.ts';
import type { KeyValue as KeyValueMessage } from '../etcd/gen/kv_pb.ts';
import { KV } from '../etcd/gen/rpc_pb.ts';
import { arrayOf, bytesOf } from '../etcd/messages/scalars.ts';
import type { UpstreamUser } from '../service/caller.ts';
import type { Upstream } from './calls.ts';
import { isRefusal } from './errors.ts';
import { FreshRevision } from './watch/fresh-revision.ts';

export interface ClusterHistoryOptions {
  readonly cluster: Pick<
    Upstream,
    'call' | 'confirmLeader' | 'currentRevision' | 'latestUser' | 'stamp' | 'status'
  >;
  /** Called when the cluster was restored from a backup or has lost its data, so that all known revisions are wrong. */
  readonly replaced: () => void;
}

/** A change that a client has seen, and its user. */
interface SeenChange {
  /** A tombstone (version 0) for a deleted key. */
  readonly kv: KeyValue;
  readonly user: UpstreamUser | undefined;
}

/** Losses without a confirmation in between are rare, so that few witnesses wait. */
const witnessesMax = 8;

/**
 * Compares the history of a cluster with what a gateway knows of it. A cluster that is restored at the same addresses keeps
 * its id, and its new revisions may have passed the old ones before the gateway reaches it again.
 */
export class ClusterHistory {
  readonly #options: ClusterHistoryOptions;
  readonly #leaderRevision: FreshRevision;
  /** The latest change that any client has seen since the latest loss of a connection. */
  #latest: SeenChange | undefined;
  /** Changes from before losses, which the cluster must still have. The latest of them is the last one. */
  #witnesses: SeenChange[] = [];
  /** The largest index in the log of the cluster that a member has reported. */
  #index = 0n;
  /** Lost connections, and how many of them had been counted when the history was confirmed. */
  #losses = 0;
  #confirmed = 0;
  #confirming: Promise<void> | undefined;
  #isReplaced = false;

  constructor(options: ClusterHistoryOptions) {
    this.#options = options;
    this.#leaderRevision = new FreshRevision(async () => {
      const { revision } = await options.cluster.confirmLeader(undefined);
      return revision;
    });
  }

  /** Notes a change that a client has made, or that a watch has received. */
  received(kv: KeyValue, user: UpstreamUser | undefined): void {
    if (kv.modRevision >= (this.#latest?.kv.modRevision ?? 0)) this.#latest = { kv, user };
  }

  /** A connection to the cluster was lost, which may have been restored since. Later changes can be those of the new history. */
  lost(): void {
    this.#losses++;
    if (this.#latest === undefined) return;
    this.#witnesses.push(this.#latest);
    this.#latest = undefined;
    if (this.#witnesses.length > witnessesMax) this.#witnesses.splice(1, 1);
  }

  /**
   * Finds out whether the cluster still has the known history, if a connection was lost. No watch may begin before.
   * @param user a user whose token may still be valid.
   * @param kv the latest change that the watch of the user has received.
   * @throws TableError (rejects) `no_leader` if the cluster has another history or does not answer; `invalid_auth_token` if
   * all users must log in again.
   */
  async confirm(user: UpstreamUser | undefined, kv?: KeyValue): Promise<void> {
    if (this.#confirmed !== this.#losses) {
      this.#confirming ??= this.#confirm(user, kv).finally(() => {
        this.#confirming = undefined;
      });
      await this.#confirming;
    }
    if (this.#isReplaced) throw new TableError('no_leader', 'the cluster has a new history');
  }

  /**
   * Holds back the result of a write until the history is confirmed. The write itself may have opened the connection to a
   * restored cluster, whose locks are free although their holders still work.
   * @throws TableError (rejects) `timeout`, because the write has run.
   */
  async confirmWrite(user: UpstreamUser | undefined): Promise<void> {
    try {
      await this.confirm(user);
    } catch (error) {
      // That no user can read an earlier change must not stop all writes.
      if (error instanceof TableError && error.code === 'invalid_auth_token') return;
      throw new TableError(
        'timeout',
        'the gateway cannot confirm that the cluster still has its history',
      );
    }
  }

  /** False if a connection was lost since the last confirmation, or the history is new. */
  get isConfirmed(): boolean {
    return this.#confirmed === this.#losses && !this.#isReplaced;
  }

  async #confirm(user: UpstreamUser | undefined, kv: KeyValue | undefined): Promise<void> {
    const [losses, witnesses] = [this.#losses, this.#witnesses];
    for (const seen of [...witnesses, kv && { kv, user }]) {
      if (seen !== undefined && (await this.#has(seen, user)) === false) return this.#replaced();
    }
    await this.compareProgress();
    this.#confirmed = losses;
    if (losses === this.#losses) this.#witnesses = witnesses.slice(-1);
  }

  /**
   * Compares the revision of the cluster and the index in its log with the known ones. A restored cluster has a lower
   * revision at first, and begins a new log, whose index stays lower for long.
   * @throws TableError (rejects) if the leader is needed and does not answer.
   */
  async compareProgress(): Promise<void> {
    const { cluster } = this.#options;
    const known = Math.max(cluster.stamp.revision, this.#witnesses.at(-1)?.kv.modRevision ?? 0);
    if ((await cluster.currentRevision()) >= known && !this.#isBehind()) return;
    // A member that is behind looks the same. After a request to the leader, it is no longer behind.
    this.#checkLeader();
    const losses = this.#losses;
    const revision = await this.#leaderRevision.read();
    await cluster.currentRevision();
    if (revision < known || (losses === this.#losses && this.#isBehind())) this.#replaced();
  }

  /** Returns whether the member has reported a lower index than another one before. */
  #isBehind(): boolean {
    // With authentication, some versions tell the index only to root.
    const index = this.#options.cluster.status?.raftAppliedIndex ?? 0n;
    if (index > this.#index) this.#index = index;
    return index !== 0n && index < this.#index;
  }

  /** @throws TableError at once, because a request would wait for a leader until it times out. */
  #checkLeader(): void {
    if (this.#options.cluster.status?.leader === '0') throw new TableError('no_leader');
  }

  /**
   * Returns undefined if the revision of the change is compacted, or the users may not read it.
   * @throws TableError (rejects) `invalid_auth_token` if no user has a valid token.
   */
  async #has(seen: SeenChange, other: UpstreamUser | undefined): Promise<boolean | undefined> {
    let expired: TableError | undefined;
    for (const user of new Set([seen.user, other, this.#options.cluster.latestUser])) {
      try {
        return await this.#hasChange(seen.kv, user);
      } catch (error) {
        if (!(error instanceof TableError) || error.kind.retryable) throw error;
        if (error.code === 'invalid_auth_token') expired = error;
        else if (!isRefusal(error)) return undefined;
      }
    }
    if (expired !== undefined) throw expired;
    return undefined;
  }

  async #hasChange(kv: KeyValue, user: UpstreamUser | undefined): Promise<boolean> {
    const found = await this.#read(kv, kv.modRevision, user);
    if (found === 'future') return false;
    if (kv.version > 0) return isSame(found, kv);
    // A delete: the key existed just before.
    return found === undefined && (await this.#read(kv, kv.modRevision - 1, user)) !== undefined;
  }

  /** Reads the key at a revision. @throws TableError (rejects) */
  async #read(
    { key }: KeyValue,
    revision: number,
    user: UpstreamUser | undefined,
  ): Promise<KeyValueMessage | 'future' | undefined> {
    const request = { key: arrayOf(key), revision: BigInt(revision) };
    // A member that is behind does not have the revision. Only the leader can tell whether the cluster has it.
    for (const serializable of [true, false]) {
      if (!serializable) this.#checkLeader();
      try {
        const message = { ...request, serializable };
        return (await this.#options.cluster.call(KV.method.range, message, user)).kvs[0];
      } catch (error) {
        if (!(error instanceof TableError && error.code === 'future_revision')) throw error;
      }
    }
    return 'future';
  }

  #replaced(): void {
    if (this.#isReplaced) return;
    this.#isReplaced = true;
    this.#options.replaced();
  }
}

function isSame(found: KeyValueMessage | undefined, kv: KeyValue): boolean {
  return (
    found?.modRevision === BigInt(kv.modRevision) &&
    found.createRevision === BigInt(kv.createRevision) &&
    found.lease === kv.lease &&
    bytesOf(found.value) === kv.value
  );
}
