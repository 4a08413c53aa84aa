/**
 * Drives the watch dispatcher with several connections, random steps and a simple event log, and
 * checks everything that the connections receive.
 */

import assert from 'node:assert/strict';
import { counterStart } from '@lockstep/client/internal/protocol';
import type { ByteString } from '@lockstep/client/protocol';
import { inRange } from '../../../test/support/in-range.ts';
import { Random } from '../../src/core/base/random.ts';
import {
  emptyBytes,
  type KeyRange,
  type KeyValue,
  noLease,
  type WatchBatch,
  type WatchEnd,
  type WatchSpec,
} from '../../src/core/model.ts';
import { nextVersion, tombstone } from '../../src/core/mvcc/key-value.ts';
import type { PacingLimits } from '../../src/core/watch/delivery-pacer.ts';
import { type ConnectionWatches, WatchDispatcher } from '../../src/core/watch/watch-dispatcher.ts';
import type { WatchSource } from '../../src/core/watch/watch-spec.ts';

const bytes = (text: string): ByteString => text as ByteString;
const keys = ['a', 'a/1', 'a/2', 'b', 'c\xff'].map(bytes);
const rangesOf: readonly (readonly KeyRange[])[] = [
  [{ key: bytes('a'), rangeEnd: emptyBytes }],
  [{ key: bytes('a/'), rangeEnd: bytes('a0') }],
  [{ key: bytes('b'), rangeEnd: bytes('\0') }],
  [
    { key: bytes('c\xff'), rangeEnd: emptyBytes },
    { key: bytes('a/1'), rangeEnd: bytes('b') },
    { key: bytes('a'), rangeEnd: bytes('a/2') },
  ],
];

/**
 * An event log in an array. A compaction removes earlier events, and the previous versions for the
 * first remaining ones.
 */
class ListSource implements WatchSource {
  readonly all: KeyValue[];
  revision: number;
  compactRevision = counterStart.value;
  readonly #firstPosition = counterStart.value;

  constructor(all: readonly KeyValue[] = [], revision = counterStart.value + 1) {
    this.all = [...all];
    this.revision = revision;
  }

  /** Fails if an event below the compaction point is read. */
  readonly events = ((source: ListSource): WatchSource['events'] => ({
    get length() {
      return source.#firstPosition + source.all.length;
    },
    at(position) {
      const kv = source.all[position - source.#firstPosition] as KeyValue;
      assert.ok(kv.modRevision >= source.compactRevision, 'a compacted event was read');
      return kv;
    },
    positionOf(revision) {
      const from = Math.max(revision, source.compactRevision);
      const found = source.all.findIndex(({ modRevision }) => modRevision >= from);
      return source.#firstPosition + (found === -1 ? source.all.length : found);
    },
  }))(this);

  /** Returns the newest version of the key before `revision`. */
  newest(key: string, revision: number): KeyValue | undefined {
    return this.all.findLast((kv) => kv.key === key && kv.modRevision < revision);
  }

  before(key: ByteString, revision: number): KeyValue | undefined {
    if (revision <= this.compactRevision) return undefined;
    const newest = this.newest(key, revision);
    return newest?.version === 0 ? undefined : newest;
  }

  visitNextChanges(range: KeyRange, revision: number, visit: (changed: number) => boolean): void {
    assert.ok(revision > this.compactRevision, 'the index was asked about the compaction point');
    for (const key of keys.filter((one) => inRange(range, one))) {
      const next = this.all.find((kv) => kv.key === key && kv.modRevision >= revision);
      if (visit(next?.modRevision ?? Number.POSITIVE_INFINITY)) return;
    }
  }

  write(random: Random): KeyValue[] {
    const revision = this.revision + 1;
    const events = keys
      .filter(() => random.oneIn(3))
      .flatMap((key): KeyValue[] => {
        const newest = this.newest(key, revision);
        if (!random.oneIn(4)) {
          const value = bytes(String(revision));
          return [nextVersion(newest, { key, value, lease: noLease }, revision)];
        }
        return newest === undefined || newest.version === 0 ? [] : [tombstone(key, revision)];
      });
    if (events.length > 0) this.revision = revision;
    this.all.push(...events);
    return events;
  }
}

/** The state of one watch on the client. */
interface Client {
  readonly id: number;
  readonly spec: WatchSpec;
  readonly progressNotify: boolean;
  next: number;
  credits: number;
  /** True if there was an event since the last progress notification. */
  served: boolean;
  end: WatchEnd | undefined;
  /** The number of events received from a revision that is delivered in parts. */
  received: number;
}

class Connection {
  readonly rig: Rig;
  readonly stream: ConnectionWatches;
  readonly clients = new Map<number, Client>();
  ready = true;
  /** The delivered id lists, with a copy of their original content. */
  readonly #delivered: { ids: readonly number[]; were: string }[] = [];
  #lastId = counterStart.value;

  constructor(rig: Rig) {
    this.rig = rig;
    this.stream = rig.hub.open({
      ready: () => this.ready && rig.canSend(this),
      events: (ids, batch) => this.#events(ids, batch),
      progress: (ids, revision) => this.#progress(ids, revision),
      ended: (id, end) => {
        const client = this.#client(id);
        assert.equal(client.end, undefined, 'ended twice');
        client.end = end;
        if (end.reason === 'compacted') return;
        const { resumeRevision } = end;
        assert.ok(resumeRevision >= client.next, 'it would resume too early');
        assert.ok(!this.#due(client, client.next, resumeRevision - 1), 'it would resume too late');
      },
    });
  }

  get running(): Client[] {
    return [...this.clients.values()].filter(({ end }) => end === undefined);
  }

  #client(id: number): Client {
    const client = this.clients.get(id);
    assert.ok(client !== undefined, `watch ${id} was canceled`);
    return client;
  }

  #events(ids: readonly number[], batch: WatchBatch): void {
    assert.ok(this.ready, 'events for a full connection');
    assert.equal(new Set(ids).size, ids.length, 'duplicate watch id');
    this.rig.budget--;
    this.#delivered.push({ ids, were: ids.join() });
    const { prevKv, keysOnly } = this.#client(ids[0] as number).spec;
    const text = JSON.stringify([prevKv, keysOnly, batch]);
    if (!this.rig.catchingUp) {
      const same = this.rig.live.get(text) ?? batch;
      assert.equal(batch, same, 'live batches of the same events are one object');
      this.rig.live.set(text, same);
    }
    for (const id of ids) {
      const client = this.#client(id);
      assert.equal(client.end, undefined, 'an event after the end');
      assert.ok(batch.revision >= client.next, 'a revision was delivered twice or too early');
      assert.ok(client.credits > 0, 'more revisions than credits');
      assert.ok(!this.#due(client, client.next, batch.revision - 1), 'an event is missing');
      // A queued batch keeps the previous values that it had when its revision was published.
      const wasQueued = this.rig.isPaced && batch.events.some(({ prevKv }) => prevKv !== undefined);
      const { events } = this.rig.batchOf(client.spec, batch.revision, wasQueued);
      const received = client.received + batch.events.length;
      assert.deepEqual(batch.events, events.slice(client.received, received));
      client.received = batch.more ? received : 0;
      if (batch.more) continue;
      assert.equal(received, events.length, 'a revision is complete');
      client.credits--;
      client.next = batch.revision + 1;
      client.served = true;
    }
  }

  #progress(ids: readonly number[], revision: number): void {
    assert.ok(this.ready, 'progress for a full connection');
    assert.equal(revision, this.rig.source.revision);
    for (const id of ids) {
      const client = this.#client(id);
      assert.ok(client.progressNotify, 'progress was not requested');
      assert.ok(!client.served, 'progress in a round with an event');
      assert.ok(!this.#due(client, client.next, revision), 'progress overtook an event');
      client.next = Math.max(client.next, revision + 1);
    }
  }

  /** Returns true if there is an event for the client between the revisions. */
  #due({ spec }: Client, from: number, to: number): boolean {
    const { all } = this.rig.source;
    return all.some((kv) => kv.modRevision >= from && kv.modRevision <= to && sees(spec, kv));
  }

  create(): void {
    const { random, source } = this.rig;
    const id = ++this.#lastId;
    const oneIn = (times: number): boolean => random.oneIn(times);
    const spec = {
      ranges: random.pick(rangesOf),
      prevKv: oneIn(2),
      noPut: oneIn(6),
      noDelete: oneIn(6),
      keysOnly: oneIn(4),
    };
    const { revision, compactRevision } = source;
    const start = oneIn(3)
      ? 0
      : Math.max(1, compactRevision + random.below(revision - compactRevision + 5));
    const next = start || revision + 1;
    const credits = oneIn(3) ? random.below(4) : undefined;
    const progressNotify = oneIn(2);
    const limit = credits ?? Number.POSITIVE_INFINITY;
    const client = { id, spec, progressNotify, next, credits: limit, served: false };
    this.clients.set(id, { ...client, end: undefined, received: 0 });
    const request = { ...spec, progressNotify, credits, startRevision: start };
    assert.equal(this.stream.create(id, request), next);
  }

  cancel(): void {
    const [client] = this.running;
    if (client === undefined) return;
    this.clients.delete(client.id);
    assert.ok(this.stream.cancel(client.id));
    assert.ok(!this.stream.cancel(client.id));
  }

  credit(credits: number): void {
    for (const client of this.running) {
      client.credits += credits;
      assert.ok(this.stream.credit(client.id, credits));
    }
    assert.ok(!this.stream.credit(this.#lastId + 1, credits));
  }

  setReady(ready: boolean): void {
    this.ready = ready;
    if (ready) this.stream.resume();
  }

  /** Checks that no running watch misses an event when the hub reports that all are synced. */
  whenSynced(done: () => void): void {
    this.stream.whenSynced((revision) => {
      assert.equal(revision, this.rig.source.revision);
      for (const client of this.running) {
        assert.ok(!this.#due(client, client.next, revision), 'synced before its events');
      }
      done();
    });
  }

  check(): void {
    for (const { end, next } of this.clients.values()) {
      if (end === undefined || end.reason === 'no_leader') continue;
      const { compactRevision } = end;
      assert.equal(end.reason, 'compacted');
      assert.equal(end.resumeRevision, compactRevision);
      assert.ok(next < (compactRevision ?? 0), 'the watch was not behind the compaction');
    }
    for (const { ids, were } of this.#delivered) assert.equal(ids.join(), were, 'ids were changed');
  }
}

function sees({ ranges, noPut, noDelete }: WatchSpec, kv: KeyValue): boolean {
  if (kv.version === 0 ? noDelete : noPut) return false;
  return ranges.some((range) => inRange(range, kv.key));
}

function smallLimits(random: Random): PacingLimits {
  return {
    fewStreams: 1 + random.below(2),
    immediateBytes: random.pick([0, 0, 1_000]),
    sliceStreams: 1 + random.below(2),
    sliceBytes: 1_000,
  };
}

class Rig {
  readonly random: Random;
  readonly connections: Connection[];
  readonly live = new Map<string, WatchBatch>();
  readonly hub: WatchDispatcher;
  source = new ListSource();
  catchingUp = false;
  readonly isPaced: boolean;
  readonly reached = { syncs: 0, 'sends over the budget': 0, 'ends without a leader': 0 };
  /** The batches that may still be sent in this iteration. */
  budget = Number.POSITIVE_INFINITY;
  readonly #overBudget = new Set<Connection>();

  constructor(seed: number, isPaced: boolean) {
    this.random = new Random(seed);
    this.isPaced = isPaced;
    const pacing = isPaced ? smallLimits(this.random) : undefined;
    this.hub = new WatchDispatcher(this.source, seed % 2 === 0 ? 2 : undefined, pacing);
    this.connections = Array.from({ length: isPaced ? 5 : 3 }, () => new Connection(this));
    if (isPaced) for (const connection of this.connections) connection.create();
  }

  canSend(connection: Connection): boolean {
    if (this.budget > 0) return true;
    this.#overBudget.add(connection);
    this.reached['sends over the budget']++;
    return false;
  }

  #startIteration(): void {
    if (this.isPaced) this.budget = 1 + this.random.below(40);
    for (const { stream } of this.#overBudget) stream.resume();
    this.#overBudget.clear();
  }

  /** Returns the expected batch of a watch for a revision. */
  batchOf(spec: WatchSpec, revision: number, ignoresCompaction: boolean): WatchBatch {
    const history = ignoresCompaction ? new ListSource(this.source.all) : this.source;
    const shown = (kv: KeyValue): KeyValue => (spec.keysOnly ? { ...kv, value: emptyBytes } : kv);
    const events = this.source.all
      .filter((kv) => kv.modRevision === revision && sees(spec, kv))
      .map((kv) => {
        const before = spec.prevKv ? history.before(kv.key, revision) : undefined;
        if (!spec.prevKv) return { kv: shown(kv), prevKv: undefined };
        return { kv: shown(kv), prevKv: before && shown(before) };
      });
    return { revision, events, more: false };
  }

  work(most = 1_000): void {
    this.catchingUp = true;
    for (let turn = 0; turn < most; turn++) {
      assert.ok(turn < 999, 'the hub never runs out of work');
      this.#startIteration();
      if (!this.hub.hasWork) break;
      this.hub.work();
    }
    this.catchingUp = false;
  }

  progress(): void {
    this.hub.progressDue();
    for (const { clients } of this.connections) {
      for (const client of clients.values()) client.served = false;
    }
  }

  /**
   * Replaces the event log by that of another member, which has later events and may be compacted
   * further.
   */
  replace(): void {
    const { all, revision, compactRevision } = this.source;
    this.source = new ListSource(all, revision);
    for (let ahead = this.random.below(3); ahead > 0; ahead--) this.source.write(this.random);
    const more = this.random.below(this.source.revision - compactRevision + 1);
    this.source.compactRevision = this.random.oneIn(2) ? compactRevision : compactRevision + more;
    this.hub.replaceSource(this.source);
  }

  step(): void {
    const { random, source } = this;
    const connection = random.pick(this.connections);
    switch (random.below(12)) {
      case 0:
      case 1:
        return connection.create();
      case 2:
        return connection.setReady(!connection.ready);
      case 3:
        if (source.compactRevision < source.revision) source.compactRevision++;
        return;
      case 4:
        return connection.credit(1 + random.below(2));
      case 5:
        return this.progress();
      case 6:
        return connection.whenSynced(() => this.reached.syncs++);
      case 7:
        if (random.oneIn(8)) this.replace();
        else if (random.oneIn(2)) connection.cancel();
        else if (this.isPaced) {
          this.reached['ends without a leader'] += connection.running.length;
          connection.stream.endAll('no_leader');
        }
        return;
      case 8:
        return this.work(1);
      default: {
        const revisions = 1 + random.below(3);
        const written = Array.from({ length: revisions }, () => source.write(random));
        this.hub.publish(written.flat());
      }
    }
  }

  finish(): void {
    let synced = 0;
    for (const connection of this.connections) {
      connection.setReady(true);
      connection.credit(1_000);
      connection.whenSynced(() => synced++);
    }
    this.work();
    assert.equal(synced, this.connections.length, 'never synced');
    for (const connection of this.connections) connection.check();
    const running = this.connections.flatMap((connection) => connection.running);
    assert.equal(this.hub.watches, running.length);
  }
}

/**
 * @param isPaced whether revisions go to one or two connections at a time, within a send budget
 * that is small enough to interrupt them.
 * @returns how often the run reached each situation.
 */
export function runWatchConnections(seed: number, isPaced: boolean): Record<string, number> {
  const rig = new Rig(seed, isPaced);
  for (let step = 0; step < 150; step++) rig.step();
  rig.finish();
  const ends = rig.connections.flatMap(({ clients }) =>
    [...clients.values()].map(({ end }) => end),
  );
  return {
    ...rig.reached,
    'watches ended by a compaction': ends.filter((end) => end?.reason === 'compacted').length,
  };
}
