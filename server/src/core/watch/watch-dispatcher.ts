import type { WatchEndReason } from '@lockstep/client/protocol';
import type { Events, KeyValue, WatchSink } from '../model.ts';
import { BatchMaker } from './batch-maker.ts';
import { ConnectionWatches, type DispatcherContext, type Watch } from './connection-watches.ts';
import { deliveriesToGroups, deliveriesToWatches } from './deliveries.ts';
import { DeliveryPacer, type PacingLimits } from './delivery-pacer.ts';
import { type EventPart, EventReader, type WatchPosition } from './event-reader.ts';
import { routeEvents } from './route-events.ts';
import { WatchGroups } from './watch-group.ts';
import type { WatchSource } from './watch-spec.ts';

export type { ConnectionWatches } from './connection-watches.ts';

const catchUpsPerSlice = 8;
/**
 * The number of revisions, or parts of them, whose batches are kept for other connections that read
 * the same part of the event log.
 */
const batchesKept = 64;

/**
 * Delivers events to watches. Every watch is a cursor into the store's event log. Up-to-date (live)
 * watches receive new events immediately, or in slices if there are many events or many
 * connections; the others catch up from the event log.
 *
 * A watch whose next revision is compacted is canceled with the reason `compacted`. A watch's
 * revisions only increase, and no matching event is skipped (etcd: ordered, unique, reliable,
 * atomic).
 */
export class WatchDispatcher {
  #source: WatchSource;
  readonly #eventsPerPart: number;
  readonly #pacer: DeliveryPacer;
  readonly #groups = new WatchGroups<ConnectionWatches, Watch>();
  readonly #streams = new Set<ConnectionWatches>();
  /** Connections with watches that must catch up from the event log, longest waiting first. */
  readonly #catchingUp = new Set<ConnectionWatches>();
  readonly #wantProgress = new Set<ConnectionWatches>();
  /** Watches that start in the future, by start revision. */
  readonly #futureWatches = new Map<number, Set<Watch>>();
  /** A cache of the batches created while catching up, by "<revision>.<part>", oldest first. */
  readonly #batches = new Map<string, BatchMaker>();
  /** The compaction revision at which `#batches` was filled. */
  #cachedCompactRevision = 0;
  readonly #context: DispatcherContext;
  /**
   * The next position to deliver to live watches while a large write is delivered in slices;
   * undefined without such a backlog.
   */
  #backlogAt: WatchPosition | undefined;
  /** Live watches that have received part of the revision at `#backlogAt`. */
  readonly #midRevision = new Set<Watch>();
  #watchCount = 0;
  #progressRound = 1;

  /** @param eventsPerPart a revision with more events is delivered in parts of this size. */
  constructor(source: WatchSource, eventsPerPart = 1_000, pacing?: PacingLimits) {
    this.#source = source;
    this.#pacer = new DeliveryPacer(pacing);
    this.#eventsPerPart = eventsPerPart;
    this.#context = this.#createContext();
  }

  get watches(): number {
    return this.#watchCount;
  }

  get streams(): number {
    return this.#streams.size;
  }

  /**
   * Watches that still read the event log, because they started in the past or their connection was
   * slow.
   */
  get watchesBehind(): number {
    let count = 0;
    for (const stream of this.#streams) count += stream.watchesBehind;
    return count;
  }

  open(sink: WatchSink): ConnectionWatches {
    const stream = new ConnectionWatches(this.#context, sink);
    this.#streams.add(stream);
    return stream;
  }

  /**
   * Publishes the events of an applied command, which may have several revisions. The source has
   * them already.
   */
  publish(written: Events): void {
    if (written.length === 0 && this.#futureWatches.size > 0) this.#startOverdueWatches();
    if (this.#backlogAt !== undefined) return;
    if (written.length > this.#eventsPerPart) {
      this.#backlogAt = { revision: (written.at(0) as KeyValue).modRevision, part: 0 };
      return;
    }
    const events = written.slice();
    let start = 0;
    while (start < events.length) {
      const revision = (events[start] as KeyValue).modRevision;
      let end = start + 1;
      while (end < events.length && events[end]?.modRevision === revision) end++;
      this.#publish(
        revision,
        start === 0 && end === events.length ? events : events.slice(start, end),
      );
      start = end;
    }
  }

  #publish(revision: number, events: readonly KeyValue[]): void {
    this.#startWatchesAt(revision);
    const matching = this.#groups.matching(events);
    if (matching === undefined) return;
    const batches = new BatchMaker(this.#source, revision, events);
    this.#pacer.send({ revision, part: 0 }, deliveriesToGroups(matching, batches));
  }

  /** Delivers the next events to the live watches. */
  #publishSlice(backlogAt: WatchPosition): void {
    if (backlogAt.revision < this.#source.compactRevision) {
      this.#allFallBehind(backlogAt);
      this.#startOverdueWatches();
      return this.#settleSynced();
    }
    const reader = new EventReader(this.#source.events, backlogAt, this.#eventsPerPart);
    for (let left = this.#eventsPerPart; left > 0;) {
      const part = reader.read();
      if (part === undefined) {
        this.#backlogAt = undefined;
        return this.#settleSynced();
      }
      this.#publishPart(part);
      this.#backlogAt = part.next;
      left -= part.events.length;
    }
  }

  #publishPart(part: EventPart): void {
    const { at, events, more } = part;
    this.#startWatchesAt(at.revision);
    const receivers = routeEvents(part, {
      groups: this.#groups,
      partial: this.#midRevision,
      // Skip live watches that were created after this revision.
      awaits: (watch) => watch.state === 'live' && watch.next <= at.revision,
      batches: () => new BatchMaker(this.#source, at.revision, events, more),
    });
    if (!more) this.#midRevision.clear();
    else for (const watch of [...receivers.values()].flat()) this.#midRevision.add(watch);
    for (const [stream, deliveries] of deliveriesToWatches<ConnectionWatches, Watch>(receivers))
      stream.deliver(at, deliveries);
  }

  #allFallBehind(position: WatchPosition): void {
    for (const stream of this.#streams) stream.fallBehind(position);
    this.#backlogAt = undefined;
    this.#midRevision.clear();
  }

  /** Call when a backlog ends, because connections may have been waiting for nothing else. */
  #settleSynced(): void {
    for (const stream of this.#streams) stream.settleSynced();
  }

  get #livePosition(): WatchPosition {
    return this.#backlogAt ?? { revision: this.#source.revision + 1, part: 0 };
  }

  #startWatchesAt(revision: number): void {
    const awaited = this.#futureWatches.get(revision);
    if (awaited === undefined) return;
    this.#futureWatches.delete(revision);
    for (const watch of awaited) watch.stream.arrived(watch);
  }

  /** True if {@link work} should be called soon. */
  get hasWork(): boolean {
    return this.#pacer.hasWork || this.#catchingUp.size > 0 || this.#backlogAt !== undefined;
  }

  work(): void {
    this.#pacer.work();
    if (this.#backlogAt !== undefined) this.#publishSlice(this.#backlogAt);
    let left = Math.min(catchUpsPerSlice, this.#catchingUp.size);
    for (const stream of this.#catchingUp) {
      stream.catchUp();
      // Move the stream to the end of the queue.
      if (this.#catchingUp.delete(stream)) this.#catchingUp.add(stream);
      if (--left === 0) return;
    }
  }

  /**
   * Sends progress notifications for the watches that requested them and had no event since the
   * last call. The caller determines the interval.
   */
  progressDue(): void {
    if (this.#backlogAt !== undefined) return;
    for (const stream of this.#wantProgress) stream.progress();
    this.#progressRound++;
  }

  /**
   * Sends progress notifications to all watches that requested them, even those with a recent
   * event, so that none later resumes at a compacted revision.
   */
  compacted(): void {
    this.#progressRound++;
    this.progressDue();
  }

  /**
   * Continues with the store of a newer snapshot. Every watch keeps its position and reads the
   * missing events from the new event log, so that no event is skipped or repeated.
   */
  replaceSource(source: WatchSource): void {
    this.#allFallBehind(this.#livePosition);
    this.#source = source;
    this.#batches.clear();
    this.#startOverdueWatches();
    this.#settleSynced();
  }

  /** Starts future watches whose start revision was reached without an event. */
  #startOverdueWatches(): void {
    for (const [revision, awaited] of this.#futureWatches) {
      if (revision > this.#source.revision) continue;
      this.#futureWatches.delete(revision);
      for (const watch of awaited) watch.stream.overtaken(watch);
    }
  }

  /** Cancels every watch, for instance because the member lost its leader. */
  endAll(reason: WatchEndReason): void {
    for (const stream of [...this.#streams]) {
      if (reason === 'no_leader' && stream.sink.staysWithoutLeader === true) continue;
      stream.endAll(reason);
    }
  }

  #createContext(): DispatcherContext {
    const source = (): WatchSource => this.#source;
    const round = (): number => this.#progressRound;
    const livePosition = (): WatchPosition => this.#livePosition;
    return {
      get source() {
        return source();
      },
      get round() {
        return round();
      },
      get livePosition() {
        return livePosition();
      },
      eventsPerPart: this.#eventsPerPart,
      groups: this.#groups,
      batches: (position, events, more) => this.#batchesOf(position, events, more),
      counted: (change) => {
        this.#watchCount += change;
      },
      awaits: (watch) => {
        this.#futureWatches.getOrInsertComputed(watch.next, () => new Set()).add(watch);
      },
      noLongerAwaits: (watch) => {
        const awaited = this.#futureWatches.get(watch.next);
        awaited?.delete(watch);
        if (awaited?.size === 0) this.#futureWatches.delete(watch.next);
      },
      setWork: (stream, has) => {
        if (has) this.#catchingUp.add(stream);
        else this.#catchingUp.delete(stream);
      },
      setNotified: (stream, is) => {
        if (is) this.#wantProgress.add(stream);
        else this.#wantProgress.delete(stream);
      },
      forget: (stream) => {
        this.#streams.delete(stream);
        this.#pacer.forget(stream);
        this.#catchingUp.delete(stream);
        this.#wantProgress.delete(stream);
      },
    };
  }

  #batchesOf(
    { revision, part }: WatchPosition,
    events: readonly KeyValue[],
    more: boolean,
  ): BatchMaker {
    // A cached batch may contain previous values that are now compacted and must not be delivered.
    if (this.#cachedCompactRevision !== this.#source.compactRevision) this.#batches.clear();
    this.#cachedCompactRevision = this.#source.compactRevision;
    const name = `${revision}.${part}`;
    let batches = this.#batches.get(name);
    if (batches !== undefined) return batches;
    batches = new BatchMaker(this.#source, revision, events, more);
    this.#batches.set(name, batches);
    const [oldest] = this.#batches.keys();
    if (this.#batches.size > batchesKept && oldest !== undefined) this.#batches.delete(oldest);
    return batches;
  }
}
