import type { WatchEndReason } from '@lockstep/client/protocol';
import type {
  KeyValue,
  WatchBatch,
  WatchEnd,
  WatchRequest,
  WatchSink,
  WatchSpec,
} from '../model.ts';
import type { BatchMaker } from './batch-maker.ts';
import { type Delivery, estimatedBytes } from './deliveries.ts';
import { type EventPart, EventReader, isBefore, type WatchPosition } from './event-reader.ts';
import { HistorySkipper } from './history-skipper.ts';
import { routeEvents } from './route-events.ts';
import { type WatchGroup, WatchGroups } from './watch-group.ts';
import type { WatchSource } from './watch-spec.ts';

/**
 * The state of a watch.
 *
 *   live      up to date, in a group: receives each revision as it is published
 *   behind    reads the event log in slices, starting at `next`
 *   future    starts at a revision that does not exist yet
 *   paused    has no credits left: stays at `next`
 */
type WatchState = 'live' | 'behind' | 'future' | 'paused';

/** A cursor into the event log. A watch has no queue of its own. */
export class Watch {
  readonly id: number;
  readonly stream: ConnectionWatches;
  readonly progressNotify: boolean;
  spec: WatchSpec;
  state: WatchState = 'paused';
  /** The next revision to deliver; not updated while live. */
  next: number;
  /**
   * If revision `next` is split into parts, how many are already processed; not updated while live.
   */
  part = 0;
  /** True if the watch has received a part of a revision, but not the end. */
  isPartial = false;
  /**
   * Number of batches that may still be delivered; undefined without a limit. (Infinity would need
   * a heap object.)
   */
  credits: number | undefined;
  /**
   * The progress notification interval in which the watch last received an event; only updated if
   * `progressNotify` is set.
   */
  servedInRound = 0;
  /** The group of watches with the same spec; only set in the `live` state. */
  group: WatchGroup<ConnectionWatches, Watch> | undefined = undefined;

  constructor(stream: ConnectionWatches, id: number, request: WatchRequest, next: number) {
    this.stream = stream;
    this.id = id;
    this.spec = request;
    this.progressNotify = request.progressNotify;
    this.credits = request.credits;
    this.next = next;
  }

  get position(): WatchPosition {
    return { revision: this.next, part: this.part };
  }
}

export interface DispatcherContext {
  readonly source: WatchSource;
  readonly eventsPerPart: number;
  readonly groups: WatchGroups<ConnectionWatches, Watch>;
  /** The number of the current interval between progress notifications. */
  readonly round: number;
  /**
   * The position of up-to-date watches: after the latest revision, unless that is still being
   * delivered.
   */
  readonly livePosition: WatchPosition;
  batches(position: WatchPosition, events: readonly KeyValue[], more: boolean): BatchMaker;
  counted(change: number): void;
  awaits(watch: Watch): void;
  noLongerAwaits(watch: Watch): void;
  setWork(stream: ConnectionWatches, has: boolean): void;
  setNotified(stream: ConnectionWatches, is: boolean): void;
  forget(stream: ConnectionWatches): void;
}

/** Beyond this, a connection gets its revisions without waiting for its turn, or falls behind. */
const queuedRevisionsMax = 16;

interface QueuedRevision {
  readonly position: WatchPosition;
  readonly deliveries: readonly Delivery<Watch>[];
}

/** The watches of one connection. */
export class ConnectionWatches {
  readonly sink: WatchSink;
  readonly #dispatcher: DispatcherContext;
  readonly #watches = new Map<number, Watch>();
  readonly #behind = new Set<Watch>();
  readonly #paused = new Set<Watch>();
  readonly #wantProgress = new Set<Watch>();
  /** Revisions for live watches that wait for this connection's turn. Batches are shared. */
  readonly #queue: QueuedRevision[] = [];
  readonly #syncCallbacks: ((revision: number) => void)[] = [];
  #skipper: HistorySkipper | undefined;

  constructor(host: DispatcherContext, sink: WatchSink) {
    this.#dispatcher = host;
    this.sink = sink;
  }

  get watchesBehind(): number {
    return this.#behind.size;
  }

  revisionsBehind(watchId: number): number {
    const watch = this.#watches.get(watchId);
    if (watch === undefined || watch.state === 'live') return 0;
    return Math.max(0, this.#dispatcher.source.revision + 1 - watch.next);
  }

  has(watchId: number): boolean {
    return this.#watches.has(watchId);
  }

  /**
   * Creates a watch. The caller must check that the ID is free and the start revision is not
   * compacted.
   * @returns the first revision that the watch delivers.
   */
  create(watchId: number, request: WatchRequest): number {
    const next = request.startRevision || this.#dispatcher.source.revision + 1;
    const watch = new Watch(this, watchId, request, next);
    this.#watches.set(watchId, watch);
    this.#dispatcher.counted(1);
    if (watch.progressNotify) this.#wantProgress.add(watch);
    if (this.#wantProgress.size === 1) this.#dispatcher.setNotified(this, true);
    this.#enterState(watch);
    return next;
  }

  #enterState(watch: Watch): void {
    const { revision } = this.#dispatcher.source;
    if (watch.credits !== undefined && watch.credits <= 0) {
      watch.state = 'paused';
      this.#paused.add(watch);
    } else if (watch.next > revision + 1) {
      watch.state = 'future';
      this.#dispatcher.awaits(watch);
    } else if (watch.next === revision + 1) {
      watch.state = 'live';
      watch.group = this.#dispatcher.groups.add(watch.spec, watch);
      watch.spec = watch.group.spec;
    } else {
      watch.state = 'behind';
      this.#behind.add(watch);
      this.#dispatcher.setWork(this, true);
    }
  }

  #leaveState(watch: Watch): void {
    switch (watch.state) {
      case 'live':
        if (watch.group !== undefined) this.#dispatcher.groups.remove(watch.group, watch);
        watch.group = undefined;
        break;
      case 'behind':
        this.#behind.delete(watch);
        break;
      case 'future':
        this.#dispatcher.noLongerAwaits(watch);
        break;
      case 'paused':
        this.#paused.delete(watch);
        break;
    }
  }

  #continueAt(watch: Watch, next: number): void {
    this.#leaveState(watch);
    watch.next = next;
    watch.part = 0;
    this.#enterState(watch);
  }

  cancel(watchId: number): boolean {
    const watch = this.#watches.get(watchId);
    if (watch === undefined) return false;
    this.#remove(watch);
    this.settleSynced();
    return true;
  }

  #remove(watch: Watch): void {
    this.#leaveState(watch);
    watch.isPartial = false;
    this.#watches.delete(watch.id);
    this.#dispatcher.counted(-1);
    this.#wantProgress.delete(watch);
    if (this.#wantProgress.size === 0) this.#dispatcher.setNotified(this, false);
  }

  close(): void {
    this.#syncCallbacks.length = 0;
    this.#queue.length = 0;
    for (const watchId of [...this.#watches.keys()]) this.cancel(watchId);
    this.#dispatcher.forget(this);
  }

  /**
   * Allows a flow-controlled watch to deliver `credits` more batches; other watches are unaffected.
   * Returns false if the watch doesn't exist.
   */
  credit(watchId: number, credits: number): boolean {
    const watch = this.#watches.get(watchId);
    if (watch === undefined) return false;
    if (watch.credits === undefined) return true;
    watch.credits += credits;
    if (watch.state === 'paused' && watch.credits > 0) this.#continueAt(watch, watch.next);
    return true;
  }

  /**
   * Calls back once when every watch has received all events up to the latest revision. Watches
   * that start in the future are treated as synced; watches without credits may not be.
   */
  whenSynced(synced: (revision: number) => void): void {
    this.#syncCallbacks.push(synced);
    this.settleSynced();
  }

  /** Reports to the callers of {@link whenSynced} if all watches are synced. */
  settleSynced(): void {
    if (this.#syncCallbacks.length === 0 || this.#behind.size > 0) return;
    if (this.#queue.length > 0) return;
    const { revision } = this.#dispatcher.source;
    if (this.#dispatcher.livePosition.revision <= revision) return;
    for (const watch of this.#paused) if (watch.next <= revision) return;
    for (const synced of this.#syncCallbacks.splice(0)) synced(revision);
  }

  /**
   * Sends a progress notification to the watches that requested it and had no event in this
   * interval.
   */
  progress(): void {
    this.flush();
    if (!this.sink.ready()) return;
    const { round } = this.#dispatcher;
    const ids: number[] = [];
    for (const watch of this.#wantProgress) {
      if (watch.state === 'live' && watch.servedInRound !== round) ids.push(watch.id);
    }
    if (ids.length > 0) this.sink.progress(ids, this.#dispatcher.source.revision);
  }

  get canQueue(): boolean {
    return this.#queue.length < queuedRevisionsMax;
  }

  get queuedBytes(): number {
    let bytes = 0;
    for (const { deliveries } of this.#queue)
      for (const { batch } of deliveries) bytes += estimatedBytes(batch);
    return bytes;
  }

  /** Holds a revision for live watches until the next {@link flush}. */
  enqueue(position: WatchPosition, deliveries: readonly Delivery<Watch>[]): void {
    this.#queue.push({ position, deliveries });
  }

  /** Sends a revision, or a part of it, to live watches, after any queued ones. */
  deliver(position: WatchPosition, deliveries: readonly Delivery<Watch>[]): void {
    this.enqueue(position, deliveries);
    this.flush();
  }

  /**
   * Empties the queue. If the sink is not ready, the watches catch up from the event log later.
   */
  flush(): void {
    // The queue is emptied last, so that the stream doesn't count as synced in the meantime.
    for (const { position, deliveries } of this.#queue) {
      if (!this.sink.ready()) {
        this.#queue.length = 0;
        this.fallBehind(position);
        return;
      }
      for (const delivery of deliveries) this.#send(delivery);
    }
    this.#queue.length = 0;
  }

  #send({ batch, ids, watches }: Delivery<Watch>): void {
    // Skip watches that have ended or run out of credits since the revision was queued.
    const receivers = watches.every(isInGroup) ? watches : watches.filter(isInGroup);
    if (receivers.length === 0) return;
    this.sink.events(receivers === watches ? ids : receivers.map(({ id }) => id), batch);
    for (const watch of receivers) this.#spendCredit(watch, batch);
  }

  #spendCredit(watch: Watch, { revision, more }: WatchBatch): void {
    watch.isPartial = more;
    if (more) return;
    if (watch.progressNotify) watch.servedInRound = this.#dispatcher.round;
    if (watch.credits === undefined) return;
    if (--watch.credits === 0) this.#continueAt(watch, revision + 1);
  }

  /** Makes the live watches read the event log from `position`, or from their queued revisions. */
  fallBehind(position: WatchPosition): void {
    const { revision, part } = this.#queue[0]?.position ?? position;
    this.#queue.length = 0;
    for (const watch of this.#watches.values()) {
      if (watch.state !== 'live') continue;
      this.#leaveState(watch);
      if (watch.next <= revision) {
        watch.next = revision;
        watch.part = part;
      }
      watch.state = 'behind';
      this.#behind.add(watch);
    }
    if (this.#behind.size > 0) this.#dispatcher.setWork(this, true);
  }

  /** Makes a `future` watch live, because its start revision is about to be delivered. */
  arrived(watch: Watch): void {
    watch.state = 'live';
    watch.group = this.#dispatcher.groups.add(watch.spec, watch);
    watch.spec = watch.group.spec;
  }

  /**
   * Makes a `future` watch catch up from the event log, because the store has already reached its
   * start revision.
   */
  overtaken(watch: Watch): void {
    watch.state = 'behind';
    this.#behind.add(watch);
    this.#dispatcher.setWork(this, true);
  }

  resume(): void {
    if (this.#behind.size > 0) this.#dispatcher.setWork(this, true);
  }

  catchUp(): void {
    this.#endCompacted();
    if (this.#behind.size === 0 || !this.sink.ready()) return this.#dispatcher.setWork(this, false);
    const { source } = this.#dispatcher;
    let next: WatchPosition = { revision: Number.POSITIVE_INFINITY, part: 0 };
    for (const { position } of this.#behind) if (isBefore(position, next)) next = position;
    const groups = new WatchGroups<ConnectionWatches, Watch>();
    for (const watch of this.#behind) groups.add(watch.spec, watch);
    const { eventsPerPart } = this.#dispatcher;
    const reader = new EventReader(source.events, next, eventsPerPart);
    this.#skipper ??= new HistorySkipper(eventsPerPart);
    const catchingUp = { watches: this.#behind, keys: groups };
    let left = eventsPerPart;
    while (left > 0 && this.sink.ready()) {
      left -= this.#skipper.skip(reader, source, catchingUp);
      const read = reader.read();
      if (read === undefined) {
        next = { revision: source.revision + 1, part: 0 };
        break;
      }
      this.#deliverBehind(read, groups);
      next = read.next;
      left -= read.events.length;
    }
    this.#advance(next);
    this.settleSynced();
  }

  #deliverBehind(part: EventPart, groups: WatchGroups<ConnectionWatches, Watch>): void {
    const { at, events, more } = part;
    const receivers = routeEvents(part, {
      groups,
      partial: this.#behind,
      awaits: (watch) => watch.state === 'behind' && !isBefore(at, watch.position),
      batches: () => this.#dispatcher.batches(at, events, more),
    });
    for (const [batch, watches] of receivers) {
      this.sink.events(
        watches.map(({ id }) => id),
        batch,
      );
      for (const watch of watches) this.#spendCredit(watch, batch);
    }
  }

  /**
   * Advances all watches that are behind: events before `position` were delivered or did not match.
   */
  #advance(position: WatchPosition): void {
    for (const watch of [...this.#behind]) {
      if (isBefore(watch.position, position)) {
        watch.next = position.revision;
        watch.part = position.part;
      }
      if (watch.next > this.#dispatcher.source.revision) this.#continueAt(watch, watch.next);
    }
    if (this.#behind.size === 0) this.#dispatcher.setWork(this, false);
  }

  #endCompacted(): void {
    const { compactRevision } = this.#dispatcher.source;
    for (const watch of [...this.#behind]) {
      if (watch.next >= compactRevision) continue;
      this.#end(watch, { reason: 'compacted', resumeRevision: compactRevision, compactRevision });
    }
  }

  endAll(reason: WatchEndReason): void {
    for (const watch of [...this.#watches.values()]) {
      const { revision: live } = this.#queue[0]?.position ?? this.#dispatcher.livePosition;
      const next = watch.state === 'live' ? Math.max(watch.next, live) : watch.next;
      this.#end(watch, { reason, resumeRevision: next, compactRevision: undefined });
    }
  }

  #end(watch: Watch, end: WatchEnd): void {
    this.#remove(watch);
    // Report that the watch ended before running the sync callbacks, which its removal may trigger.
    this.sink.ended(watch.id, end);
    this.settleSynced();
  }
}

function isInGroup(watch: Watch): boolean {
  return watch.group !== undefined;
}
