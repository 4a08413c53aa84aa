import { limits, RequestError, type WatchEndReason } from '@lockstep/client/internal/protocol';
import type {
  AuthView,
  KeyRange,
  Store,
  WatchBatch,
  WatchEnd,
  WatchRequest,
  WatchSink,
  WatchStream,
} from '../store.ts';
import { authorize, type Caller, withoutExpiry } from './caller.ts';
import type { AccessControl } from './caller-permissions.ts';
import type { ClientConnection, WatchPosition } from './clients/client-connection.ts';
import { checkRange } from './request-validation.ts';

/** Where the watches of one connection get their events. */
export interface WatchSource {
  readonly stream: Omit<WatchStream, 'create'>;
  /**
   * Resolves when {@link create} can be called for this request. Absent if it can always be called.
   */
  prepare?(request: WatchRequest, caller: Caller): Promise<void>;
  /** See {@link WatchStream.create}. */
  create(watchId: number, request: WatchRequest, caller: Caller): number;
}

export interface WatchesSetup {
  readonly store: Pick<Store, 'waitForRevision'>;
  readonly open: (sink: WatchSink) => WatchSource;
  /**
   * Authorizes watches on a member. Undefined on a gateway, whose watch source does that itself.
   */
  readonly permissions: WatchPermissions | undefined;
  /** Number of watches that were closed by the server, by reason. */
  readonly ends: Map<string, number>;
}

/**
 * The watches of one connection. Each watch has a caller with the permission to read its ranges,
 * and is closed with `permission_denied` before the first event after the permission was revoked.
 * The sink is called for a watch only after `started` and before the watch closes.
 */
export class Watches {
  readonly #store: WatchesSetup['store'];
  readonly #sink: WatchSink;
  readonly #endCounts: Map<string, number>;
  readonly #source: WatchSource;
  readonly #permissions: WatchPermissions | undefined;
  readonly #stopListening: (() => void) | undefined;
  /** Maps each watch ID to the revision from which its client would resume. */
  readonly #nextRevisions = new Map<number, number>();
  readonly #ranges = new Map<number, readonly KeyRange[]>();
  #connection: ClientConnection | undefined;
  #isStarting = false;
  /** True if the store had events while a watch was being started. */
  #hasPending = false;
  #isClosed = false;

  constructor({ store, open, permissions, ends }: WatchesSetup, sink: WatchSink) {
    this.#store = store;
    this.#sink = sink;
    this.#endCounts = ends;
    const { staysWithoutLeader = false, comparesHistory = false } = sink;
    this.#source = open({
      staysWithoutLeader,
      comparesHistory,
      ready: () => this.#isReady(),
      events: (watchIds, batch) => this.#deliver(watchIds, batch),
      progress: (watchIds, revision) => {
        const current = this.#advance(watchIds, revision);
        if (current.length > 0) sink.progress(current, revision);
      },
      ended: (watchId, end) => {
        if (this.#forget(watchId)) this.#sendEnd(watchId, end);
      },
    });
    this.#permissions = permissions;
    this.#stopListening = permissions?.onChange(() => this.#endUnauthorized());
  }

  get size(): number {
    return this.#nextRevisions.size;
  }

  has(watchId: number): boolean {
    return this.#nextRevisions.has(watchId);
  }

  *positions(): Generator<WatchPosition> {
    for (const [watchId, ranges] of this.#ranges)
      yield { ranges, behind: this.#source.stream.revisionsBehind(watchId) };
  }

  /** @throws RequestError `empty_key`, or an error if the caller may not read the ranges. */
  authorize(caller: Caller, ranges: readonly KeyRange[]): void {
    for (const range of ranges) checkRange(range);
    this.#permissions?.authorize(caller, ranges);
  }

  /**
   * Starts a watch. Calls `started` with its first revision before any call of the sink.
   * @throws RequestError `watch_id_taken`, `compacted`, `too_many_requests`, and the errors of
   * {@link authorize}.
   */
  create(
    watchId: number,
    request: WatchRequest,
    caller: Caller,
    started: (startRevision: number) => void,
  ): void {
    this.authorize(caller, request.ranges);
    this.#endUnauthorized();
    this.#checkId(watchId);
    this.#isStarting = true;
    try {
      const startRevision = this.#source.create(watchId, request, caller);
      this.#nextRevisions.set(watchId, startRevision);
      this.#ranges.set(watchId, request.ranges);
      this.#connection ??= caller.connection;
      if (!this.#isClosed) this.#connection?.watchSets.add(this);
      caller.connection?.requested('watch.create', request.ranges[0] ?? {}, false);
      this.#permissions?.add(watchId, caller, request.ranges);
      started(startRevision);
    } finally {
      this.#isStarting = false;
      if (this.#hasPending) {
        this.#hasPending = false;
        this.resume();
      }
    }
  }

  #checkId(watchId: number): void {
    const most = limits.watchesPerConnectionMax;
    if (this.#nextRevisions.size >= most) {
      throw new RequestError(
        'too_many_requests',
        `a connection is limited to ${most} watches; cancel some or open another connection`,
      );
    }
    if (this.#nextRevisions.has(watchId)) {
      throw new RequestError(
        'watch_id_taken',
        `watchId ${watchId} is already in use on this connection; choose another or omit it`,
      );
    }
  }

  /** Returns false if the watch does not exist. */
  cancel(watchId: number): boolean {
    return this.#forget(watchId) && this.#source.stream.cancel(watchId);
  }

  /**
   * Allows a watch with flow control to deliver `credits` more revisions. Returns false if the
   * watch does not exist.
   */
  credit(watchId: number, credits: number): boolean {
    return this.#nextRevisions.has(watchId) && this.#source.stream.credit(watchId, credits);
  }

  /**
   * Resolves when {@link create} can be called; undefined if it can be called immediately.
   * @param minRevision a revision that the store must apply first; 0 for none.
   * @throws RequestError like {@link authorize}, and rejects with the store's errors.
   */
  prepare(request: WatchRequest, caller: Caller, minRevision = 0): Promise<void> | undefined {
    if (minRevision === 0 && this.#source.prepare === undefined) return undefined;
    // Refuse an unauthorized caller before the wait. `create` checks the permissions again.
    this.authorize(caller, request.ranges);
    const prepare = (): Promise<void> | undefined =>
      this.#isClosed ? undefined : this.#source.prepare?.(request, caller);
    if (minRevision === 0) return prepare();
    return this.#store.waitForRevision(minRevision).then(prepare);
  }

  /** Calls `synced` with a revision when the sink has received all events up to that revision. */
  whenSynced(synced: (revision: number) => void): void {
    this.#source.stream.whenSynced((revision) => {
      for (const [watchId, next] of this.#nextRevisions) {
        if (next <= revision) this.#nextRevisions.set(watchId, revision + 1);
      }
      synced(revision);
    });
  }

  /**
   * Returns whether any watch starts after `revision + 1`. A client that resumed it from there
   * would receive events from before its start.
   */
  startsLater(revision: number): boolean {
    for (const next of this.#nextRevisions.values()) if (next > revision + 1) return true;
    return false;
  }

  /** Continues to deliver events after the sink was not ready. */
  resume(): void {
    if (!this.#isClosed) this.#source.stream.resume();
  }

  /** Closes all watches with `server_stopped`. */
  stop(): void {
    // Sync first, so that idle watches resume at the latest revision instead of after their last
    // event.
    this.whenSynced(() => {});
    for (const watchId of [...this.#nextRevisions.keys()]) this.#end(watchId, 'server_stopped');
    this.close();
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#stopListening?.();
    this.#connection?.watchSets.delete(this);
    this.#nextRevisions.clear();
    this.#ranges.clear();
    this.#permissions?.clear();
    this.#source.stream.close();
  }

  #isReady(): boolean {
    if (!this.#isStarting) return this.#sink.ready();
    this.#hasPending = true;
    return false;
  }

  #deliver(watchIds: readonly number[], batch: WatchBatch): void {
    this.#endUnauthorized();
    // Advance past a revision only with its last batch, so that a watch that ends midway resumes at
    // its first event.
    const current = this.#advance(watchIds, batch.more ? batch.revision - 1 : batch.revision);
    if (current.length > 0) this.#sink.events(current, batch);
  }

  /** Advances the watches past a revision. Returns the watches that are still open. */
  #advance(watchIds: readonly number[], revision: number): readonly number[] {
    let known = 0;
    for (const watchId of watchIds) {
      if (!this.#nextRevisions.has(watchId)) continue;
      this.#nextRevisions.set(watchId, revision + 1);
      known++;
    }
    return known === watchIds.length
      ? watchIds
      : watchIds.filter((id) => this.#nextRevisions.has(id));
  }

  #endUnauthorized(): void {
    for (const watchId of this.#permissions?.revoked() ?? noWatchIds)
      this.#end(watchId, 'permission_denied');
  }

  #end(watchId: number, reason: WatchEndReason): void {
    const resumeRevision = this.#nextRevisions.get(watchId);
    if (resumeRevision === undefined) return;
    this.cancel(watchId);
    this.#sendEnd(watchId, { reason, resumeRevision, compactRevision: undefined });
  }

  #forget(watchId: number): boolean {
    this.#permissions?.forget(watchId);
    this.#ranges.delete(watchId);
    return this.#nextRevisions.delete(watchId);
  }

  #sendEnd(watchId: number, end: WatchEnd): void {
    this.#endCounts.set(end.reason, (this.#endCounts.get(end.reason) ?? 0) + 1);
    this.#sink.ended(watchId, end);
  }
}

/** The caller and ranges of each watch, which are authorized again when permissions change. */
export class WatchPermissions {
  readonly #store: Store;
  readonly #access: AccessControl;
  readonly #watches = new Map<number, { caller: Caller; ranges: readonly KeyRange[] }>();
  /** The permissions at the last authorization of the watches. */
  #authView: AuthView;

  constructor(store: Store, access: AccessControl) {
    this.#store = store;
    this.#access = access;
    this.#authView = store.auth();
  }

  /** @throws RequestError if the caller may not read the ranges. */
  authorize(caller: Caller, ranges: readonly KeyRange[]): void {
    const authenticated = this.#access.withCurrentPermissions(caller);
    for (const range of ranges) authorize(authenticated, 'read', range);
  }

  /** Calls back when permissions have changed. The returned function removes the callback. */
  onChange(changed: () => void): () => void {
    return this.#store.onAuthChange(changed);
  }

  add(watchId: number, caller: Caller, ranges: readonly KeyRange[]): void {
    this.#watches.set(watchId, { caller, ranges });
  }

  forget(watchId: number): void {
    this.#watches.delete(watchId);
  }

  clear(): void {
    this.#watches.clear();
  }

  /**
   * Returns the watches whose callers may no longer read the ranges. Called before each delivery,
   * so that no event after the revocation is sent. Returns quickly if permissions have not changed.
   */
  revoked(): readonly number[] {
    const view = this.#store.auth();
    if (view === this.#authView) return noWatchIds;
    this.#authView = view;
    return [...this.#watches]
      .filter(([, { caller, ranges }]) => !this.#mayRead(caller, ranges))
      .map(([watchId]) => watchId);
  }

  /**
   * Whether the caller may still read the ranges. Ignores token expiry, which doesn't end a running
   * watch.
   */
  #mayRead(caller: Caller, ranges: readonly KeyRange[]): boolean {
    try {
      this.authorize(withoutExpiry(caller), ranges);
      return true;
    } catch {
      return false;
    }
  }
}

const noWatchIds: readonly number[] = [];
