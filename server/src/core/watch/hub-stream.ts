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
import { type EventPart, EventReader, isBefore, type WatchPosition } from './event-part.ts';
import { receiversOf } from './receivers.ts';
import { type WatchGroup, WatchGroups } from './watch-group.ts';
import type { WatchSource } from './watch-spec.ts';

/**
 * The state of a watch.
 *
 *   live      up to date, in a group: receives each revision when it is applied
 *   behind    reads the event log in slices, starting at `next`
 *   future    starts at a revision that does not exist yet
 *   paused    has no credits left: stays at `next`
 */
type WatchState = 'live' | 'behind' | 'future' | 'paused';

/** A cursor into the event log. A watch has no queue of its own. */
export class Watch {
  readonly id: number;
  readonly stream: HubStream;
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
  /** Number of batches that may still be delivered; undefined without a limit. (Infinity would need a heap object.) */
  credits: number | undefined;
  /**
   * The progress notification interval in which the watch last received an event; only updated if
   * `progressNotify` is set.
   */
  servedInRound = 0;
  /** The group of watches with the same spec; only set in the `live` state. */
  group: WatchGroup<HubStream, Watch> | undefined = undefined;

  constructor(stream: HubStream, id: number, request: WatchRequest, next: number) {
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

export interface StreamHost {
  readonly source: WatchSource;
  readonly eventsPerPart: number;
  readonly groups: WatchGroups<HubStream, Watch>;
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
  setWork(stream: HubStream, has: boolean): void;
  setNotified(stream: HubStream, is: boolean): void;
  forget(stream: HubStream): void;
}

/** The watches of one connection. */
export class HubStream {
  readonly sink: WatchSink;
  readonly #host: StreamHost;
  readonly #watches = new Map<number, Watch>();
  readonly #behind = new Set<Watch>();
  readonly #paused = new Set<Watch>();
  readonly #notified = new Set<Watch>();
  readonly #synced: ((revision: number) => void)[] = [];

  constructor(host: StreamHost, sink: WatchSink) {
    this.#host = host;
    this.sink = sink;
  }

  get watchesBehind(): number {
    return this.#behind.size;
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
    const next = request.startRevision || this.#host.source.revision + 1;
    const watch = new Watch(this, watchId, request, next);
    this.#watches.set(watchId, watch);
    this.#host.counted(1);
    if (watch.progressNotify) this.#notified.add(watch);
    if (this.#notified.size === 1) this.#host.setNotified(this, true);
    this.#enterState(watch);
    return next;
  }

  #enterState(watch: Watch): void {
    const { revision } = this.#host.source;
    if (watch.credits !== undefined && watch.credits <= 0) {
      watch.state = 'paused';
      this.#paused.add(watch);
    } else if (watch.next > revision + 1) {
      watch.state = 'future';
      this.#host.awaits(watch);
    } else if (watch.next === revision + 1) {
      watch.state = 'live';
      watch.group = this.#host.groups.add(watch.spec, watch);
      watch.spec = watch.group.spec;
    } else {
      watch.state = 'behind';
      this.#behind.add(watch);
      this.#host.setWork(this, true);
    }
  }

  #leaveState(watch: Watch): void {
    switch (watch.state) {
      case 'live':
        if (watch.group !== undefined) this.#host.groups.remove(watch.group, watch);
        watch.group = undefined;
        break;
      case 'behind':
        this.#behind.delete(watch);
        break;
      case 'future':
        this.#host.noLongerAwaits(watch);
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
    this.#host.counted(-1);
    this.#notified.delete(watch);
    if (this.#notified.size === 0) this.#host.setNotified(this, false);
  }

  close(): void {
    this.#synced.length = 0;
    for (const watchId of [...this.#watches.keys()]) this.cancel(watchId);
    this.#host.forget(this);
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
   * Calls back once when every watch has received all events up to the latest revision. Watches that start in the
   * future are treated as synced; watches without credits may not be.
   */
  whenSynced(synced: (revision: number) => void): void {
    this.#synced.push(synced);
    this.settleSynced();
  }

  /** Reports to the callers of {@link whenSynced} if all watches are synced. */
  settleSynced(): void {
    if (this.#synced.length === 0 || this.#behind.size > 0) return;
    const { revision } = this.#host.source;
    if (this.#host.livePosition.revision <= revision) return;
    for (const watch of this.#paused) if (watch.next <= revision) return;
    for (const synced of this.#synced.splice(0)) synced(revision);
  }

  /**
   * Sends a progress notification to the watches that requested it and had no event in this
   * interval.
   */
  progress(): void {
    if (!this.sink.ready()) return;
    const { round } = this.#host;
    const ids: number[] = [];
    for (const watch of this.#notified) {
      if (watch.state === 'live' && watch.servedInRound !== round) ids.push(watch.id);
    }
    if (ids.length > 0) this.sink.progress(ids, this.#host.source.revision);
  }

  deliver(ids: readonly number[], watches: readonly Iterable<Watch>[], batch: WatchBatch): void {
    this.sink.events(ids, batch);
    for (const each of watches) for (const watch of each) this.#spendCredit(watch, batch);
  }

  #spendCredit(watch: Watch, { revision, more }: WatchBatch): void {
    watch.isPartial = more;
    if (more) return;
    if (watch.progressNotify) watch.servedInRound = this.#host.round;
    if (watch.credits === undefined) return;
    if (--watch.credits === 0) this.#continueAt(watch, revision + 1);
  }

  /**
   * Returns false if the sink is not ready. The stream's watches then catch up from `position`
   * later, by reading the event log.
   */
  accepts(position: WatchPosition): boolean {
    if (this.sink.ready()) return true;
    this.fallBehind(position);
    return false;
  }

  fallBehind({ revision, part }: WatchPosition): void {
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
    if (this.#behind.size > 0) this.#host.setWork(this, true);
  }

  /** Makes a `future` watch live, because its start revision is about to be delivered. */
  arrived(watch: Watch): void {
    watch.state = 'live';
    watch.group = this.#host.groups.add(watch.spec, watch);
    watch.spec = watch.group.spec;
  }

  /**
   * Makes a `future` watch catch up from the event log, because the store has already reached its
   * start revision.
   */
  overtaken(watch: Watch): void {
    watch.state = 'behind';
    this.#behind.add(watch);
    this.#host.setWork(this, true);
  }

  resume(): void {
    if (this.#behind.size > 0) this.#host.setWork(this, true);
  }

  catchUp(): void {
    this.#endCompacted();
    if (this.#behind.size === 0 || !this.sink.ready()) return this.#host.setWork(this, false);
    const { source } = this.#host;
    let next: WatchPosition = { revision: Number.POSITIVE_INFINITY, part: 0 };
    for (const { position } of this.#behind) if (isBefore(position, next)) next = position;
    const groups = new WatchGroups<HubStream, Watch>();
    for (const watch of this.#behind) groups.add(watch.spec, watch);
    const { eventsPerPart } = this.#host;
    const reader = new EventReader(source.events, next, eventsPerPart);
    let left = eventsPerPart;
    while (left > 0 && this.sink.ready()) {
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

  #deliverBehind(part: EventPart, groups: WatchGroups<HubStream, Watch>): void {
    const { at, events, more } = part;
    const receivers = receiversOf(part, {
      groups,
      partial: this.#behind,
      awaits: (watch) => watch.state === 'behind' && !isBefore(at, watch.position),
      batches: () => this.#host.batches(at, events, more),
    });
    for (const [batch, watches] of receivers) {
      this.sink.events(
        watches.map(({ id }) => id),
        batch,
      );
      for (const watch of watches) this.#spendCredit(watch, batch);
    }
  }

  /** Advances all watches that are behind: events before `position` were delivered or did not match. */
  #advance(position: WatchPosition): void {
    for (const watch of [...this.#behind]) {
      if (isBefore(watch.position, position)) {
        watch.next = position.revision;
        watch.part = position.part;
      }
      if (watch.next > this.#host.source.revision) this.#continueAt(watch, watch.next);
    }
    if (this.#behind.size === 0) this.#host.setWork(this, false);
  }

  #endCompacted(): void {
    const { compactRevision } = this.#host.source;
    for (const watch of [...this.#behind]) {
      if (watch.next >= compactRevision) continue;
      this.#end(watch, { reason: 'compacted', resumeRevision: compactRevision, compactRevision });
    }
  }

  endAll(reason: WatchEndReason): void {
    for (const watch of [...this.#watches.values()]) {
      const { revision: live } = this.#host.livePosition;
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
