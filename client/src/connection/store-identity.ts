import { type HeartbeatParams, SeenEpochs } from '@lockstep/client/protocol';

/**
 * Identifies one history of a store. A store that loses its data or is restored from a backup
 * starts a new history, whose revisions are not comparable with earlier ones.
 */
export interface StoreHistory {
  readonly clusterId: string;
  /** Undefined until a member reports it. Older versions never do. */
  historyId?: string | undefined;
}

/** Identifies the store of a client or gateway, and detects that another history has replaced it. */
export class StoreIdentity {
  /** The highest revision of the history that the client has seen. */
  seenRevision = 0;
  /** True if the last heartbeat had a lower revision. */
  isAhead = false;
  #history: StoreHistory | undefined;
  #formerClusterIds: readonly string[] = [];
  /** The clusters that this client has seen replaced, with their history ids. */
  readonly #replacedClusters = new Map<string, string | undefined>();
  readonly #epochs = new SeenEpochs();
  /** The revision up to which this connection has reported epochs. */
  epochsUntil = 0;
  readonly #onReplaced: () => void;

  /** @param history by default, that of the first member that answers. */
  constructor(onReplaced: () => void, history?: StoreHistory) {
    this.#onReplaced = onReplaced;
    this.#history = history;
  }

  get history(): StoreHistory | undefined {
    return this.#history;
  }

  /** True if the store comes from a backup or a recovery. A store that has lost its data has no former cluster. */
  get isRestored(): boolean {
    return this.#formerClusterIds.length > 0;
  }

  /** Returns the reason if the member does not belong to the client's store. */
  mismatch({ clusterId, historyId, formerClusterIds = [] }: HeartbeatParams): string | undefined {
    const known = this.#history;
    if (known === undefined || known.clusterId === clusterId) return undefined;
    // A second restore from an older backup has only an ancestor in common with the first.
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
    // A member without a leader may have been left behind by its cluster.
    const isOtherHistory = hasLeader && this.relationTo({ clusterId, historyId }) !== 'same';
    const isRolledBack = epochs !== undefined && !this.#epochs.continueWith(epochs);
    if (epochs ?? this.epochsUntil) this.epochsUntil = epochsUntil ?? Infinity;
    if (isRolledBack || isOtherCluster || isOtherHistory) {
      this.#replace({ clusterId, historyId });
    } else {
      known.historyId ??= historyId;
    }
    this.#witness(revision);
    this.isAhead = revision < this.seenRevision;
    return undefined;
  }

  noteRevision(revision: number): void {
    if (revision > this.seenRevision) this.seenRevision = revision;
  }

  /** Like {@link noteRevision}, for a revision that the connection has sent. */
  received(revision: number): void {
    this.noteRevision(revision);
    this.#witness(revision);
  }

  #witness(revision: number): void {
    this.#epochs.revision = Math.max(this.#epochs.revision, Math.min(revision, this.epochsUntil));
  }

  /** @param seen what {@link seenRevision} was before the linearizable read that returned `revision`. */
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
    this.seenRevision = this.#epochs.revision = 0;
    this.#onReplaced();
  }
}
