import { TableError } from '@lockstep/client/protocol';
import type { KeyValue } from '../core/model.ts';
import type { KeyValue as KeyValueMessage } from '../etcd/gen/kv_pb.ts';
import { KV } from '../etcd/gen/rpc_pb.ts';
import { arrayOf, bytesOf } from '../etcd/messages/scalars.ts';
import type { UpstreamUser } from '../service/caller.ts';
import type { Upstream } from './calls.ts';
import { isDenied, isRefusal } from './errors.ts';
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
/** Half of the usual `--bump-revision`. At 10,000 writes a second, an etcd needs 14 hours for it. */
const bumpMin = 500_000_000;

/** What the cluster says about a change. `unknown` is final, as after a compaction. */
type Finding = 'present' | 'missing' | 'denied' | 'unknown';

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
  /** Witnesses that no user could read so far, and the attempt of each later user. */
  #unread: readonly SeenChange[] = [];
  #attempts = new WeakMap<UpstreamUser, Promise<void>>();
  /** The revision of the cluster at the latest comparison. */
  #revision = Number.POSITIVE_INFINITY;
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
    if (user !== undefined && this.#unread.length > 0) {
      if (!this.#attempts.has(user)) this.#attempts.set(user, this.#compareUnread(user));
      await this.#attempts.get(user);
    }
    if (this.#isReplaced)
      throw new TableError(
        'no_leader',
        'the upstream cluster was restored from a backup or has lost its data',
      );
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
        "the gateway cannot confirm that the upstream cluster's history is intact",
      );
    }
  }

  /** False if a connection was lost since the last confirmation, or the history is new. */
  get isConfirmed(): boolean {
    return this.#confirmed === this.#losses && !this.#isReplaced;
  }

  async #confirm(user: UpstreamUser | undefined, kv: KeyValue | undefined): Promise<void> {
    const [losses, witnesses] = [this.#losses, this.#witnesses];
    // This needs no user, and a restore may have ended all tokens.
    await this.compareProgress();
    const unread = new Set(this.#unread);
    for (const seen of kv === undefined ? [...witnesses] : [...witnesses, { kv, user }]) {
      if (this.#isReplaced) return;
      const finding = await this.#find(seen, [seen.user, user, this.#options.cluster.latestUser]);
      if (finding === 'missing') return this.#replaced();
      if (finding === 'denied') unread.add(seen);
    }
    this.#unread = [...unread].slice(-witnessesMax);
    this.#attempts = new WeakMap();
    this.#confirmed = losses;
    if (losses === this.#losses) this.#witnesses = witnesses.slice(-1);
  }

  async #compareUnread(user: UpstreamUser): Promise<void> {
    try {
      for (const seen of this.#unread) {
        const finding = await this.#find(seen, [user]);
        if (finding === 'missing') return this.#replaced();
        if (finding !== 'denied') this.#unread = this.#unread.filter((other) => other !== seen);
      }
    } catch (error) {
      this.#attempts.delete(user);
      if (!isRefusal(error)) throw error;
    }
  }

  /**
   * Compares the revision of the cluster and the index in its log with the known ones. A restored cluster has a lower
   * revision at first, and begins a new log, whose index stays lower for long.
   * @throws TableError (rejects) if the leader is needed and does not answer.
   */
  async compareProgress(): Promise<void> {
    const { cluster } = this.#options;
    const known = Math.max(cluster.stamp.revision, this.#witnesses.at(-1)?.kv.modRevision ?? 0);
    const current = await cluster.currentRevision();
    if (this.#isBumped(current)) return this.#replaced();
    if (current >= known && !this.#isBehind()) return;
    // A member that is behind looks the same. After a request to the leader, it is no longer behind.
    this.#checkLeader();
    const losses = this.#losses;
    const revision = await this.#leaderRevision.read();
    await cluster.currentRevision();
    if (revision < known || (losses === this.#losses && this.#isBehind())) this.#replaced();
  }

  /** Without the index, a jump is the only sign of a restore that has compacted all witnesses. */
  #isBumped(revision: number): boolean {
    const { status, stamp } = this.#options.cluster;
    const before = this.#revision;
    this.#revision = Math.max(revision, stamp.revision);
    return !status?.raftAppliedIndex && this.#revision - before >= bumpMin;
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

  /** @throws TableError (rejects) `invalid_auth_token` if no user has a valid token. */
  async #find(seen: SeenChange, users: readonly (UpstreamUser | undefined)[]): Promise<Finding> {
    let hasValidToken = false;
    let expired: TableError | undefined;
    for (const user of new Set(users)) {
      try {
        return (await this.#hasChange(seen.kv, user)) ? 'present' : 'missing';
      } catch (error) {
        if (!(error instanceof TableError) || error.kind.retryable) throw error;
        if (error.code === 'invalid_auth_token') expired = error;
        else if (isDenied(error)) hasValidToken = true;
        else if (!isRefusal(error)) return 'unknown';
      }
    }
    if (expired !== undefined && !hasValidToken) throw expired;
    return 'denied';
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
