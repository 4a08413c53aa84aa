import type { ByteString, LeaseId } from '@lockstep/client/protocol';
import type { Steps } from '../base/pausable-work.ts';
import {
  type Events,
  emptyBytes,
  isTombstone,
  type KeyRange,
  type KeyValue,
  noLease,
} from '../model.ts';
import { type DeletingWrite, Deletion, deletionBytes, type StoredEvent } from './deletion.ts';
import { EventLog } from './event-log.ts';
import { ImportedFolders } from './imported-folders.ts';
import {
  appendVersion,
  compactVersions,
  countOf,
  firstChangeFrom,
  latestOf,
  liveAt,
  oldestOf,
  type Versions,
} from './key-history.ts';
import { KeyIndex } from './key-index.ts';
import type { SnapshotScan } from './key-scan-types.ts';
import { keyBytes, versionBytes, type WriteOrigin } from './key-value.ts';
import { RevisionPins } from './revision-pins.ts';
import { StoreTxn } from './store-txn.ts';
import { StoreView, type ViewReading } from './store-view.ts';
import type { YieldBudget } from './yield-budget.ts';

/** The revision of an empty store, as in etcd. */
const initialRevision = 1;

export type RevisionRefusal = 'compacted' | 'future_revision';

export interface ReadableRevisions {
  readonly revision: number;
  readonly compactRevision: number;
}

/** Returns the reason if `revision` cannot be read. 0 means the latest revision. */
export function revisionRefusal(
  revision: number,
  readable: ReadableRevisions,
): RevisionRefusal | undefined {
  if (revision > readable.revision) return 'future_revision';
  return revision > 0 && revision < readable.compactRevision ? 'compacted' : undefined;
}

/** How many events are swept between two pauses, which takes under a millisecond. */
const sweptPerStep = 500;

const noLeases: LeaseKeys = { has: () => false, attach: (id) => id, detach: () => {} };

/**
 * The multi-version key-value store: an ordered index of every key's versions, plus the log of all
 * events. It is deterministic and independent of Raft.
 *
 * Compaction has two steps. {@link compact} is logical: requests for older revisions are rejected
 * immediately, and hashes and snapshots no longer include them. {@link sweep} frees the memory
 * later, in slices. The cost depends on the number of writes, not on the size of the store. Long
 * reads delay the sweep with a pin. Views, which may stay open for minutes, don't.
 *
 * A log entry may be applied in steps, with reads in between. Its writes have later revisions, so
 * those reads don't see them. {@link publish} makes them visible atomically.
 */
export class MvccStore {
  readonly #index = new KeyIndex();
  readonly #events = new EventLog();
  readonly #leases: LeaseKeys;
  readonly importedFolders = new ImportedFolders();
  readonly pins = new RevisionPins();
  /** The views that have not been released. */
  readonly views = new Set<StoreView>();
  #revision = initialRevision;
  /** The revision of the latest complete request, which may not be visible yet. */
  #writtenRevision = initialRevision;
  /** The revision of the newest key version. Higher than `#writtenRevision` during a write. */
  #newest = 0;
  #compactRevision = 0;
  /** The event log position at which {@link sweep} resumes freeing compacted versions. */
  #sweepPosition = 0;
  #sweptRevision = 0;
  /** See {@link compactEarly}. */
  #partlyNeededRevision = Number.POSITIVE_INFINITY;
  /** See {@link sweptDeletionBytes}. */
  #sweptDeletions = { revision: 0, bytes: 0 };
  #liveKeyCount = 0;
  #stateBytes = 0;
  #liveBytes = 0;
  #replacedBytes = 0;
  #repeatedKeyBytes = 0;
  #lastDelete: DeletingWrite | undefined;

  constructor(leases: LeaseKeys = noLeases) {
    this.#leases = leases;
  }

  /** The latest visible revision. */
  get revision(): number {
    return this.#revision;
  }

  get isUnwritten(): boolean {
    return this.#writtenRevision === initialRevision;
  }

  /** The latest revision, including unpublished writes of the log entry being applied. */
  get writtenRevision(): number {
    return this.#writtenRevision;
  }

  /** The lowest readable revision; 0 if the store was never compacted. */
  get compactRevision(): number {
    return this.#compactRevision;
  }

  get keys(): number {
    return this.#liveKeyCount;
  }

  get events(): EventLog {
    return this.#events;
  }

  /** Estimated memory of all versions, including compacted ones that are not swept yet. */
  get stateBytes(): number {
    return this.#stateBytes;
  }

  /**
   * Estimated memory of the swept versions that views still need, in addition to
   * {@link stateBytes}. A version counts once for each view.
   */
  get retainedBytes(): number {
    if (this.views.size === 0) return 0;
    let bytes = 0;
    for (const view of this.views) bytes += view.retainedBytes;
    return bytes;
  }

  /**
   * Estimated memory of the deletions at the compaction point, in addition to {@link stateBytes}.
   * A watch can still start there, so the event log keeps them until a later compaction.
   */
  get sweptDeletionBytes(): number {
    const { revision, bytes } = this.#sweptDeletions;
    return this.#sweptRevision > revision ? 0 : bytes;
  }

  /**
   * Extra bytes that a snapshot needs because it repeats the key for each version. In memory, the
   * versions share it.
   */
  get repeatedKeyBytes(): number {
    return this.#repeatedKeyBytes;
  }

  /** Estimated memory of the existing keys with their latest versions. */
  get liveBytes(): number {
    return this.#liveBytes;
  }

  /** Estimated memory of all versions that have ever been overwritten or deleted. */
  get replacedBytes(): number {
    return this.#replacedBytes;
  }

  hasLease(id: string): boolean {
    return this.#leases.has(id);
  }

  /** Starts a write transaction for the log entry being applied. */
  begin(pace: YieldBudget, origin?: WriteOrigin, resultBytesMax?: number): StoreTxn {
    return new StoreTxn(this, 'write', this.#writtenRevision, pace, origin, resultBytesMax);
  }

  /** Ends a write transaction. All its writes share one new revision. */
  end({ writes }: StoreTxn): Events {
    if (writes > 0) this.#writtenRevision++;
    return this.#events.last(writes);
  }

  /** Makes the writes of a log entry visible. */
  publish(): void {
    this.#revision = this.#writtenRevision;
    this.#events.publish();
  }

  /** Starts a request that only reads, at the latest visible revision. */
  read(pace: YieldBudget): StoreTxn {
    return new StoreTxn(this, 'read', this.#revision, pace);
  }

  refusal(revision: number): RevisionRefusal | undefined {
    return revisionRefusal(revision, this);
  }

  /**
   * Calls `visit` for the keys of the range after `after`, in order, until `visit` returns true.
   * May include keys that did not exist at `revision`.
   * @returns the key at which the walk stopped, or undefined at the end of the range.
   */
  walk(
    range: KeyRange,
    after: ByteString,
    revision: number,
    visit: (versions: Versions, key: ByteString) => boolean,
  ): ByteString | undefined {
    return this.#index.walk(range, after, revision < this.#newest, visit);
  }

  /**
   * Returns a function that scans a snapshot of the existing keys, or undefined if there have been
   * writes since `revision`.
   */
  freeze(revision: number): SnapshotScan | undefined {
    return revision < this.#newest ? undefined : this.#index.freezeExisting();
  }

  get(key: ByteString): KeyValue | undefined {
    const kv = this.latest(key);
    return kv === undefined || isTombstone(kv) ? undefined : kv;
  }

  /** Returns the version that was current before `revision`, unless it is compacted. */
  before(key: ByteString, revision: number): KeyValue | undefined {
    return revision <= this.#compactRevision ? undefined : this.unsweptBefore(key, revision);
  }

  /** Like {@link before}, for a caller that keeps the version from being swept. */
  unsweptBefore(key: ByteString, revision: number): KeyValue | undefined {
    const versions = this.#index.get(key);
    return versions === undefined ? undefined : liveAt(versions, revision - 1);
  }

  /**
   * Calls `visit` for each key of the range until it returns true, with the first revision from
   * `revision` on that changed the key, or Infinity. `revision` must be above the compaction point,
   * where the index may already have dropped a deleted key.
   */
  visitNextChanges(range: KeyRange, revision: number, visit: (changed: number) => boolean): void {
    this.#index.walk(range, emptyBytes, true, (versions) =>
      visit(firstChangeFrom(versions, revision)),
    );
  }

  latest(key: ByteString): KeyValue | undefined {
    const versions = this.#index.get(key);
    return versions === undefined ? undefined : latestOf(versions);
  }

  /** Adds a version and its event. Only for {@link StoreTxn} and restoring. */
  record(kv: KeyValue): void {
    this.#events.append(this.#addVersion(kv));
  }

  /**
   * Adds a version without an event: it is older than the compaction point but still visible there.
   * Only for restoring.
   */
  recordBase(kv: KeyValue): void {
    this.#addVersion(kv);
  }

  /** @param kv is new, so its strings can still be replaced by equal ones that are in memory. */
  #addVersion(kv: { -readonly [Name in keyof KeyValue]: KeyValue[Name] }): StoredEvent {
    const versions = this.#index.get(kv.key);
    const bytes = versionBytes(kv);
    this.#stateBytes += bytes;
    const previous = versions === undefined ? undefined : latestOf(versions);
    if (previous === undefined) this.#stateBytes += keyBytes(kv.key);
    else {
      kv.key = previous.key;
      this.#repeatedKeyBytes += kv.key.length;
    }
    const deletion = this.#deletionOf(kv, versions);
    const added = deletion ?? (versions === undefined ? kv : appendVersion(versions, kv));
    this.#index.set(kv.key, added, previous);
    this.importedFolders.written(kv);
    this.#newest = Math.max(this.#newest, kv.modRevision);
    if (previous !== undefined && !isTombstone(previous)) this.#removeLatest(previous);
    if (isTombstone(kv)) return deletion ?? kv;
    this.#liveKeyCount++;
    this.#liveBytes += bytes + keyBytes(kv.key);
    if (kv.lease !== noLease) kv.lease = this.#leases.attach(kv.lease, kv.key);
    return kv;
  }

  /** Returns the compact form of a tombstone whose key has at most one earlier version. */
  #deletionOf(kv: KeyValue, earlier: Versions | undefined): Deletion | undefined {
    if (!isTombstone(kv) || Array.isArray(earlier)) return undefined;
    const { modRevision, writtenAt, author } = kv;
    if (this.#lastDelete?.modRevision !== modRevision)
      this.#lastDelete = { modRevision, writtenAt, author };
    return new Deletion(earlier ?? kv.key, this.#lastDelete);
  }

  #removeLatest(kv: KeyValue): void {
    this.#liveKeyCount--;
    this.#replacedBytes += versionBytes(kv);
    this.#liveBytes -= versionBytes(kv) + keyBytes(kv.key);
    if (kv.lease !== noLease) this.#leases.detach(kv.lease, kv.key);
  }

  /**
   * Compacts history below `revision`; {@link sweep} frees the memory.
   * @returns the reason if the compaction is refused.
   */
  compact(revision: number): RevisionRefusal | undefined {
    this.#partlyNeededRevision = Number.POSITIVE_INFINITY;
    if (revision <= this.#compactRevision) return 'compacted';
    if (revision > this.#revision) return 'future_revision';
    this.#compactRevision = revision;
    return undefined;
  }

  /**
   * Compacts at the revision of the event at `position`, but frees only the versions that the events
   * up to that one replaced. The others stay until the caller ends with {@link compact}.
   */
  *compactEarly(position: number): Steps<void> {
    const revision = this.#events.at(position).modRevision;
    this.compact(revision);
    this.#partlyNeededRevision = revision;
    yield* this.sweepInSteps(Number.POSITIVE_INFINITY);
    while (this.#sweepPosition <= position && this.pins.lowest >= revision) {
      this.#sweepKey(this.#events.at(this.#sweepPosition).key, revision);
      if (++this.#sweepPosition % sweptPerStep === 0) yield;
    }
  }

  /**
   * Compacts at `revision`, and raises the store's revision to it if that is lower. Clients that
   * continue from a lower revision of another store then get `compacted` instead of events of this
   * store.
   * @returns the reason if the compaction is refused.
   */
  advance(revision: number): RevisionRefusal | undefined {
    if (revision > this.#revision) {
      this.#writtenRevision = revision;
      this.publish();
    }
    return this.compact(revision);
  }

  /** The highest revision up to which memory may be freed: pinned revisions are still read. */
  get #sweepTarget(): number {
    return Math.min(this.#compactRevision, this.pins.lowest, this.#partlyNeededRevision - 1);
  }

  get hasGarbage(): boolean {
    return this.#sweptRevision < this.#sweepTarget;
  }

  get sweptRevision(): number {
    return this.#sweptRevision;
  }

  /**
   * Processes up to `most` events below the compaction point, and drops the versions that each
   * event made obsolete. Every obsolete version was replaced by such an event, so no other keys are
   * visited.
   */
  sweep(most: number): void {
    const target = this.#sweepTarget;
    if (this.#sweptRevision >= target) return;
    const events = this.#events;
    let position = Math.max(this.#sweepPosition, events.firstPosition);
    const until = Math.min(events.length, position + most);
    while (position < until) {
      const { key, modRevision } = events.at(position);
      if (modRevision > target) break;
      this.#sweepKey(key, target);
      position++;
    }
    this.#sweepPosition = position;
    const atTarget = events.positionOf(target);
    events.dropBefore(Math.min(position, atTarget));
    if (position === events.length || events.at(position).modRevision > target) {
      this.#sweptRevision = target;
    }
  }

  /** Like {@link sweep}, but pausable. */
  *sweepInSteps(most: number): Steps<void> {
    for (let left = most; left > 0 && this.hasGarbage; left -= sweptPerStep) {
      this.sweep(Math.min(left, sweptPerStep));
      if (left > sweptPerStep) yield;
    }
  }

  #sweepKey(key: ByteString, revision: number): void {
    const versions = this.#index.get(key);
    if (versions === undefined) return;
    const left = compactVersions(versions, revision, (version) => {
      this.#stateBytes -= versionBytes(version);
      this.#repeatedKeyBytes -= key.length;
      for (const view of this.views) view.swept(version, versions);
      if (version.modRevision !== revision) return;
      if (this.#sweptDeletions.revision !== revision) this.#sweptDeletions = { revision, bytes: 0 };
      this.#sweptDeletions.bytes += deletionBytes(key);
    });
    if (left === versions) return;
    if (left !== undefined) {
      this.#index.set(key, left, latestOf(left));
    } else {
      this.#index.forgetDeleted(key);
      this.#stateBytes -= keyBytes(key);
      this.#repeatedKeyBytes += key.length;
    }
  }

  isSwept({ key, modRevision }: KeyValue): boolean {
    const versions = this.#index.get(key);
    return versions === undefined || oldestOf(versions).modRevision > modRevision;
  }

  /** The caller must release the view. */
  view(reading: ViewReading = 'once'): StoreView {
    return new StoreView(this, reading);
  }

  /** Sets the revisions once all versions of a snapshot are recorded. */
  restored(revision: number, compactRevision: number): void {
    this.#writtenRevision = revision;
    this.publish();
    this.#compactRevision = compactRevision;
  }

  /**
   * Compacts all earlier history. Only for a new cluster that starts with the data of another one.
   */
  continueAt(revision: number): void {
    this.restored(revision, revision);
  }

  countVersions(): number {
    let count = 0;
    this.#index.forEach((versions) => {
      count += countOf(versions);
    });
    return count;
  }
}

interface LeaseKeys {
  has(id: LeaseId): boolean;
  attach(id: LeaseId, key: ByteString): LeaseId;
  detach(id: LeaseId, key: ByteString): void;
}
