import { type Epoch, type HeartbeatParams, SeenEpochs } from '../../protocol/index.ts';

/**
 * Identifies a store's lineage, or *history*. A store that loses its data or is restored from a
 * backup starts a new history, whose revisions are not comparable with earlier ones.
 */
export interface StoreHistory {
  readonly clusterId: string;
  /** Undefined until a member reports it. Older versions never do. */
  historyId?: string | undefined;
}

/**
 * Tracks which store a client or gateway is using, and detects when it is restored, rolled back or
 * replaced.
 */
export class StoreIdentity {
  /** The highest revision that the client has seen since the store was last replaced. */
  seenRevision = 0;
  /** True if {@link seenRevision} is higher than the revision in the member's last heartbeat. */
  isAhead = false;
  #history: StoreHistory | undefined;
  #formerClusterIds: readonly string[] = [];
  /** Maps the ID of each cluster that this client has seen replaced to its `historyId`. */
  readonly #replacedClusters = new Map<string, string | undefined>();
  #epochs = new SeenEpochs();
  /** The epochs last reported. Heartbeats repeat them only after a change or a reconnect. */
  #reportedEpochs: readonly Epoch[] = [];
  /** The revision up to which this connection has reported epochs (leader terms). */
  epochsUntil = 0;
  readonly #onReplaced: () => void;

  /** @param history the expected lineage. Defaults to that of the first member that responds. */
  constructor(onReplaced: () => void, history?: StoreHistory) {
    this.#onReplaced = onReplaced;
    this.#history = history;
  }

  get history(): StoreHistory | undefined {
    return this.#history;
  }

  /**
   * True if the store comes from a backup or a recovery. A store that has lost its data has no
   * former cluster.
   */
  get isRestored(): boolean {
    return this.#formerClusterIds.length > 0;
  }

  /** Returns the reason if the member does not belong to the client's store. */
  mismatch({ clusterId, historyId, formerClusterIds = [] }: HeartbeatParams): string | undefined {
    const known = this.#history;
    if (known === undefined || known.clusterId === clusterId) return undefined;
    // Accept a cluster restored from ours or from one of its ancestors, as happens with a second
    // restore from an older backup.
    const isRelated = (id: string): boolean =>
      id === known.clusterId ||
      (this.#formerClusterIds.includes(id) && !this.#replacedClusters.has(clusterId));
    // A restored store that loses its data reverts to the original cluster id, with a new history.
    const isEmptied =
      historyId && (this.#replacedClusters.get(clusterId) ?? historyId) !== historyId;
    if (isEmptied || formerClusterIds.some(isRelated)) return undefined;
    return `the member belongs to cluster ${clusterId}, but this client expects cluster ${known.clusterId}`;
  }

  /** Records a heartbeat, or returns the {@link mismatch} if there is one. */
  check(heartbeat: HeartbeatParams): string | undefined {
    const mismatch = this.mismatch(heartbeat);
    if (mismatch !== undefined) return mismatch;
    const { clusterId, historyId, formerClusterIds = [], hasLeader, mayBeReplaced } = heartbeat;
    const { epochs, epochsUntil, revision } = heartbeat;
    this.#history ??= { clusterId };
    const known = this.#history;
    const isOtherCluster = known.clusterId !== clusterId;
    this.#formerClusterIds = formerClusterIds;
    if (mayBeReplaced) return undefined;
    // Trust a different `historyId` only from a member with a leader. One without may have been
    // left behind by its cluster.
    const isOtherHistory = hasLeader && this.relationTo({ clusterId, historyId }) !== 'same';
    this.#reportedEpochs = epochs ?? this.#reportedEpochs;
    const isRolledBack = epochs !== undefined && !this.#epochs.continueWith(epochs);
    if (epochs ?? this.epochsUntil) this.epochsUntil = epochsUntil ?? Infinity;
    if (isRolledBack || isOtherCluster || isOtherHistory) {
      this.#replace({ clusterId, historyId });
    } else {
      known.historyId ??= historyId;
    }
    this.#advanceEpochs(revision);
    this.isAhead = revision < this.seenRevision;
    return undefined;
  }

  noteRevision(revision: number): void {
    if (revision > this.seenRevision) this.seenRevision = revision;
  }

  /** Like {@link noteRevision}, for a revision that the connection has sent. */
  received(revision: number): void {
    this.noteRevision(revision);
    this.#advanceEpochs(revision);
  }

  #advanceEpochs(revision: number): void {
    this.#epochs.revision = Math.max(this.#epochs.revision, Math.min(revision, this.epochsUntil));
  }

  /**
   * Treats the store as replaced if its revision has gone backward.
   * @param seen what {@link seenRevision} was before the linearizable read that returned
   * `revision`.
   */
  checkRevision(revision: number, seen: number): void {
    const { history } = this;
    if (revision < seen && history !== undefined) this.#replace({ clusterId: history.clusterId });
  }

  relationTo({ clusterId, historyId }: StoreHistory): 'same' | 'replaced' | 'foreign' {
    const now = this.#history;
    if (now?.clusterId !== clusterId) {
      const isFormer =
        this.#formerClusterIds.includes(clusterId) || this.#replacedClusters.has(clusterId);
      return isFormer ? 'replaced' : 'foreign';
    }
    const isKnown = now.historyId !== undefined && historyId !== undefined;
    return isKnown && now.historyId !== historyId ? 'replaced' : 'same';
  }

  #replace(history: StoreHistory): void {
    if (this.#history) this.#replacedClusters.set(this.#history.clusterId, this.#history.historyId);
    this.#history = history;
    this.seenRevision = 0;
    // Forget the old store's epochs, or the new store's would look like a second replacement.
    this.#epochs = new SeenEpochs();
    if (this.epochsUntil > 0) this.#epochs.continueWith(this.#reportedEpochs);
    this.#onReplaced();
  }
}
