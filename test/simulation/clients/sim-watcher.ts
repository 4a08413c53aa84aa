import type { ByteString } from '@lockstep/client/protocol';
import { isTombstone, type KeyValue, type WatchEvent } from '../../../server/src/core/model.ts';
import type { ConnectionWatches } from '../../../server/src/core/watch/watch-dispatcher.ts';
import type { Member } from '../../../server/src/member/member.ts';
import type {
  History,
  WatchedEvent,
  WatcherRecord,
  WatchItem,
} from '../../support/checkers/history.ts';
import { inRange } from '../../support/in-range.ts';
import type { Coverage } from '../checks/coverage.ts';
import type { SimCluster } from '../cluster/sim-cluster.ts';
import type { SimHost } from '../cluster/sim-host.ts';
import { pairOf } from './sim-requests.ts';

const ownId = 1;
const otherId = 2;
/** How many revisions earlier the second watch of a connection starts. */
const pastRevisions = 20;

/**
 * A client that watches a prefix. After a crash or the end of a watch it resumes at its next
 * revision, possibly on another member. At times its connection accepts no events. The history
 * records all events.
 */
export class SimWatcher {
  readonly name: string;
  readonly #prevKv: boolean;
  readonly #range: { readonly key: ByteString; readonly rangeEnd: ByteString };
  readonly #cluster: SimCluster;
  readonly #coverage: Coverage;
  readonly #history: History;
  readonly #record: WatcherRecord;
  #next: number;
  #stream: ConnectionWatches | undefined;
  #member: Member | undefined;
  #host: SimHost | undefined;
  #life = 0;
  full = false;
  /** The number of revisions that the client accepts at a time; undefined for no limit. */
  credits: number | undefined;
  #wasFull = false;

  constructor(
    cluster: SimCluster,
    { coverage, history }: { coverage: Coverage; history: History },
    { name, prefix, prevKv }: { name: string; prefix: ByteString; prevKv: boolean },
  ) {
    this.#cluster = cluster;
    this.#coverage = coverage;
    this.name = name;
    this.#prevKv = prevKv;
    const rangeEnd = (prefix === '' ? '\0' : `${prefix.slice(0, -1)}0`) as ByteString;
    this.#range = { key: (prefix === '' ? '\0' : prefix) as ByteString, rangeEnd };
    this.#history = history;
    this.#next = history.firstRevision;
    this.#record = history.watcher({ name, ...this.#range, prevKv });
  }

  get attached(): boolean {
    return (
      this.#stream?.has(ownId) === true &&
      this.#host?.member === this.#member &&
      this.#member?.running === true
    );
  }

  /** The next revision to watch from. */
  get next(): number {
    return this.#next;
  }

  /** Returns whether the watcher has received all events in its range. */
  hasAll(history: readonly KeyValue[]): boolean {
    const last = history.findLast(({ key }) => inRange(this.#range, key));
    return last === undefined || last.modRevision < this.#next;
  }

  attach(host: SimHost, member: Member): void {
    if (this.attached) this.#stream?.close();
    if (this.#host !== undefined && this.#host !== host) {
      this.#coverage.reach('watch resumed on another member');
    }
    const life = ++this.#life;
    this.#host = host;
    this.#member = member;
    const { compactRevision } = member.machine.store;
    if (this.#next < compactRevision) {
      const ended = { type: 'ended', reason: 'compacted', resumeAt: compactRevision } as const;
      this.#record.sessions.push({ member: host.name, from: this.#next, items: [ended] });
      this.#skipTo(compactRevision);
    }
    const items: WatchItem[] = [];
    this.#record.sessions.push({ member: host.name, from: this.#next, items });
    const past = Math.max(this.#history.firstRevision, compactRevision, this.#next - pastRevisions);
    const others = this.#addEarlierWatch(host, past);
    const record = (ids: readonly number[], item: WatchItem): boolean => {
      if (ids.includes(otherId)) others.push(item);
      if (ids.includes(ownId)) items.push(item);
      return ids.includes(ownId);
    };
    this.#stream = member.watchDispatcher.open({
      ready: () => !this.full,
      events: (ids, { revision, events }) => {
        if (life !== this.#life) return;
        if (this.#wasFull) this.#coverage.reach('watch caught up from the log');
        this.#wasFull = false;
        const isOwn = record(ids, { type: 'events', revision, events: events.map(eventOf) });
        if (isOwn) this.#next = revision + 1;
      },
      progress: (ids, revision) => {
        if (life !== this.#life) return;
        this.#coverage.reach('watch got progress');
        if (record(ids, { type: 'progress', revision })) this.#next = revision + 1;
      },
      ended: (id, { reason, resumeRevision }) => {
        this.#cluster.log(`${this.name} ended at ${host.name}: ${reason}`);
        if (life !== this.#life) return;
        if (!record([id], { type: 'ended', reason, resumeAt: resumeRevision })) return;
        if (reason === 'compacted') this.#skipTo(resumeRevision);
        else this.#next = resumeRevision;
      },
    });
    const spec = {
      ranges: [this.#range],
      prevKv: this.#prevKv,
      noPut: false,
      noDelete: false,
      keysOnly: false,
    };
    const own = { progressNotify: true, credits: this.credits, startRevision: this.#next };
    const other = { progressNotify: false, credits: undefined, startRevision: past };
    this.#stream.create(ownId, { ...spec, ...own });
    this.#stream.create(otherId, { ...spec, ...other });
    this.#cluster.log(`${this.name} watches from ${this.#next} at ${host.name}`);
    member.wakeUp();
  }

  /**
   * Adds a second watch that starts earlier, so that both watches catch up from different
   * revisions.
   */
  #addEarlierWatch(host: SimHost, from: number): WatchItem[] {
    const items: WatchItem[] = [];
    const watch = { name: `${this.name} again`, ...this.#range, prevKv: this.#prevKv };
    this.#history.watcher(watch).sessions.push({ member: host.name, from, items });
    return items;
  }

  /**
   * Continues after a compaction at the oldest available revision, like a client that reads the
   * range again.
   */
  #skipTo(revision: number): void {
    this.#coverage.reach('watch canceled by a compaction');
    this.#next = revision;
  }

  /** Removes all limits, so that the watcher receives all remaining events. */
  readAll(): void {
    this.full = false;
    if (this.attached && this.credits !== undefined) this.#stream?.credit(ownId, 1_000_000);
    this.credits = undefined;
    this.resume();
  }

  /** Resumes the stream unless the connection is full. */
  resume(): void {
    if (this.full) this.#wasFull = true;
    else if (this.attached) {
      if (this.credits !== undefined) this.#stream?.credit(ownId, 3);
      this.#stream?.resume();
      this.#member?.wakeUp();
    }
  }
}

function eventOf({ kv, prevKv }: WatchEvent): WatchedEvent {
  const type = isTombstone(kv) ? 'delete' : 'put';
  const prev = prevKv === undefined ? {} : { prev: pairOf(prevKv) };
  return { type, pair: pairOf(kv), ...prev };
}
