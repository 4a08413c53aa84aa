import { RequestError } from '@lockstep/client/internal/protocol';
import type { KeyValue } from '../core/model.ts';
import type { KeyValue as KeyValueMessage } from '../etcd/gen/kv_pb.ts';
import { KV } from '../etcd/gen/rpc_pb.ts';
import { arrayOf, bytesOf } from '../etcd/messages/scalars.ts';
import type { UpstreamUser } from '../service/caller.ts';
import { isAuthError, isDenied } from './errors.ts';
import type { Upstream } from './upstream-types.ts';
import { CurrentRevisionReader } from './watch/current-revision-reader.ts';

export interface RestoreDetectorOptions {
  readonly cluster: Pick<
    Upstream,
    'call' | 'confirmLeader' | 'currentRevision' | 'latestUser' | 'stamp' | 'status'
  >;
  /**
   * Called when the cluster was restored from a backup or has lost its data, so that all known
   * revisions are wrong.
   */
  readonly replaced: () => void;
}

/** A change that a client has seen, and its user. */
interface SeenChange {
  /** A tombstone (version 0) for a deleted key. */
  readonly kv: KeyValue;
  readonly user: UpstreamUser | undefined;
}

/**
 * The most checkpoints to keep. They accumulate only over repeated disconnects with no confirmation
 * in between, which is rare.
 */
const checkpointsMax = 8;
/**
 * A revision jump this large indicates a restore. It is half the usual `--bump-revision`, and would
 * take 14 hours at 10,000 writes a second.
 */
const revisionJumpMin = 500_000_000;

/**
 * Whether the cluster still has a change that we saw. `unknown` means that we can never find out,
 * as after a compaction.
 */
type ChangeStatus = 'present' | 'missing' | 'denied' | 'unknown';

/**
 * Detects a restored cluster by comparing its history with what the gateway has seen. A cluster
 * restored at the same addresses keeps its id, and its revision may pass the old one before the
 * gateway reconnects.
 */
export class RestoreDetector {
  readonly #options: RestoreDetectorOptions;
  readonly #leaderRevision: CurrentRevisionReader;
  /** The latest change that any client has seen since the last disconnect. */
  #latestChange: SeenChange | undefined;
  /** Changes seen before disconnects, oldest first. The cluster must still have them. */
  #checkpoints: SeenChange[] = [];
  /** Checkpoints that no user could read so far, and each later user's attempt to read them. */
  #unverified: readonly SeenChange[] = [];
  #attempts = new WeakMap<UpstreamUser, Promise<void>>();
  /** The revision of the cluster at the latest comparison. */
  #revision = Number.POSITIVE_INFINITY;
  /** The highest Raft log index that any member has reported. */
  #index = 0n;
  /** The disconnect count, and its value when the history was last confirmed. */
  #disconnects = 0;
  #confirmedDisconnects = 0;
  #confirming: Promise<void> | undefined;
  #isReplaced = false;

  constructor(options: RestoreDetectorOptions) {
    this.#options = options;
    this.#leaderRevision = new CurrentRevisionReader(async () => {
      const { revision } = await options.cluster.confirmLeader(undefined);
      return revision;
    });
  }

  /** Notes a change that a client has made, or that a watch has received. */
  received(kv: KeyValue, user: UpstreamUser | undefined): void {
    if (kv.modRevision >= (this.#latestChange?.kv.modRevision ?? 0))
      this.#latestChange = { kv, user };
  }

  /**
   * Records a disconnect. The cluster may have been restored since, so later changes may belong to
   * a new history.
   */
  lost(): void {
    this.#disconnects++;
    if (this.#latestChange === undefined) return;
    this.#checkpoints.push(this.#latestChange);
    this.#latestChange = undefined;
    if (this.#checkpoints.length > checkpointsMax) this.#checkpoints.splice(1, 1);
  }

  /**
   * After a disconnect, verifies that the cluster still has the known history. No watch may start
   * until then.
   * @param user a user whose token may still be valid.
   * @param kv the latest change that the user's watch has received.
   * @throws RequestError (rejects) `no_leader` if the cluster has a different history or does not
   * answer; `invalid_auth_token` if all users must log in again.
   */
  async confirm(user: UpstreamUser | undefined, kv?: KeyValue): Promise<void> {
    if (this.#confirmedDisconnects !== this.#disconnects) {
      this.#confirming ??= this.#confirm(user, kv).finally(() => {
        this.#confirming = undefined;
      });
      await this.#confirming;
    }
    if (user !== undefined && this.#unverified.length > 0) {
      if (!this.#attempts.has(user)) this.#attempts.set(user, this.#retryUnverified(user));
      await this.#attempts.get(user);
    }
    if (this.#isReplaced)
      throw new RequestError(
        'no_leader',
        'the upstream cluster was restored from a backup or has lost its data',
      );
  }

  /**
   * Holds back the result of a write until the history is confirmed. The write itself may have
   * opened the connection to a restored cluster, whose locks are free although their holders still
   * work.
   * @throws RequestError (rejects) `timeout`, because the write has run.
   */
  async confirmWrite(user: UpstreamUser | undefined): Promise<void> {
    try {
      await this.confirm(user);
    } catch (error) {
      // Don't fail all writes just because no user can read an earlier change.
      if (error instanceof RequestError && error.code === 'invalid_auth_token') return;
      throw new RequestError(
        'timeout',
        "the gateway cannot confirm that the upstream cluster's history is intact",
      );
    }
  }

  /** Whether a restore has been ruled out since the last disconnect. */
  get isConfirmed(): boolean {
    return this.#confirmedDisconnects === this.#disconnects && !this.#isReplaced;
  }

  async #confirm(user: UpstreamUser | undefined, kv: KeyValue | undefined): Promise<void> {
    const [disconnects, checkpoints] = [this.#disconnects, this.#checkpoints];
    // Compare revisions first. That needs no user, and a restore may have invalidated all tokens.
    await this.compareProgress();
    const unread = new Set(this.#unverified);
    for (const seen of kv === undefined ? [...checkpoints] : [...checkpoints, { kv, user }]) {
      if (this.#isReplaced) return;
      const finding = await this.#find(seen, [seen.user, user, this.#options.cluster.latestUser]);
      if (finding === 'missing') return this.#markReplaced();
      if (finding === 'denied') unread.add(seen);
    }
    this.#unverified = [...unread].slice(-checkpointsMax);
    this.#attempts = new WeakMap();
    this.#confirmedDisconnects = disconnects;
    if (disconnects === this.#disconnects) this.#checkpoints = checkpoints.slice(-1);
  }

  async #retryUnverified(user: UpstreamUser): Promise<void> {
    try {
      for (const seen of this.#unverified) {
        const finding = await this.#find(seen, [user]);
        if (finding === 'missing') return this.#markReplaced();
        if (finding !== 'denied')
          this.#unverified = this.#unverified.filter((other) => other !== seen);
      }
    } catch (error) {
      this.#attempts.delete(user);
      if (!isAuthError(error)) throw error;
    }
  }

  /**
   * Compares the cluster's revision and log index with the known values. A restored cluster starts
   * with a lower revision and a new log, whose index stays lower for a long time.
   * @throws RequestError (rejects) if the leader is needed and does not answer.
   */
  async compareProgress(): Promise<void> {
    const { cluster } = this.#options;
    const known = Math.max(cluster.stamp.revision, this.#checkpoints.at(-1)?.kv.modRevision ?? 0);
    const current = await cluster.currentRevision();
    if (this.#hasRevisionJumped(current)) return this.#markReplaced();
    if (current >= known && !this.#isBehind()) return;
    // The member may be lagging rather than restored, so force it to catch up with a linearizable
    // read and compare again.
    this.#checkLeader();
    const disconnects = this.#disconnects;
    const revision = await this.#leaderRevision.read();
    await cluster.currentRevision();
    if (revision < known || (disconnects === this.#disconnects && this.#isBehind()))
      this.#markReplaced();
  }

  /**
   * Whether the revision has jumped, as after `--bump-revision`. If the log index is unavailable,
   * that is the only sign of a restore that compacted all checkpoints.
   */
  #hasRevisionJumped(revision: number): boolean {
    const { status, stamp } = this.#options.cluster;
    const before = this.#revision;
    this.#revision = Math.max(revision, stamp.revision);
    return !status?.raftAppliedIndex && this.#revision - before >= revisionJumpMin;
  }

  /** Returns whether the member's log index is lower than one reported earlier. */
  #isBehind(): boolean {
    // The index is 0 if unknown: with authentication, some etcd versions report it only to root.
    const index = this.#options.cluster.status?.raftAppliedIndex ?? 0n;
    if (index > this.#index) this.#index = index;
    return index !== 0n && index < this.#index;
  }

  /**
   * @throws RequestError if there is no leader, because a request would wait for one until it times
   * out.
   */
  #checkLeader(): void {
    if (this.#options.cluster.status?.leader === '0') throw new RequestError('no_leader');
  }

  /**
   * Checks whether the cluster still has a change, trying each user until one may read the key.
   * @throws RequestError (rejects) `invalid_auth_token` if no user has a valid token.
   */
  async #find(
    seen: SeenChange,
    users: readonly (UpstreamUser | undefined)[],
  ): Promise<ChangeStatus> {
    let hasValidToken = false;
    let expired: RequestError | undefined;
    for (const user of new Set(users)) {
      try {
        return (await this.#hasChange(seen.kv, user)) ? 'present' : 'missing';
      } catch (error) {
        if (!(error instanceof RequestError) || error.kind.retryable) throw error;
        if (error.code === 'invalid_auth_token') expired = error;
        else if (isDenied(error)) hasValidToken = true;
        else if (!isAuthError(error)) return 'unknown';
      }
    }
    if (expired !== undefined && !hasValidToken) throw expired;
    return 'denied';
  }

  async #hasChange(kv: KeyValue, user: UpstreamUser | undefined): Promise<boolean> {
    const found = await this.#read(kv, kv.modRevision, user);
    if (found === 'future') return false;
    if (kv.version > 0) return isSame(found, kv);
    // For a delete, the key must be absent at that revision and present just before it.
    return found === undefined && (await this.#read(kv, kv.modRevision - 1, user)) !== undefined;
  }

  /** Reads the key at a revision. @throws RequestError (rejects) */
  async #read(
    { key }: KeyValue,
    revision: number,
    user: UpstreamUser | undefined,
  ): Promise<KeyValueMessage | 'future' | undefined> {
    const request = { key: arrayOf(key), revision: BigInt(revision) };
    // Try a local read, then a linearizable one, since a lagging member may lack a revision that
    // the cluster has.
    for (const serializable of [true, false]) {
      if (!serializable) this.#checkLeader();
      try {
        const message = { ...request, serializable };
        return (await this.#options.cluster.call(KV.method.range, message, user)).kvs[0];
      } catch (error) {
        if (!(error instanceof RequestError && error.code === 'future_revision')) throw error;
      }
    }
    return 'future';
  }

  #markReplaced(): void {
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
