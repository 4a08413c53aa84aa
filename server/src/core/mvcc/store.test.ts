import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ByteString } from '@lockstep/client/protocol';
import { range, write } from '../../../test/support/store-requests.ts';
import { Random } from '../base/random.ts';
import {
  emptyBytes,
  isTombstone,
  type KeyValue,
  noLease,
  type RangeReply,
  type RangeRequest,
} from '../model.ts';
import { MvccStore } from './store.ts';
import { YieldBudget } from './yield-budget.ts';

const bytes = (text: string): ByteString => text as ByteString;
const names = ['a', 'aa', 'b', 'c', 'c\xff', 'd'].map(bytes);
/** A model of the store, which reads a list of all events for each request. */
class ModelStore {
  readonly events: KeyValue[] = [];

  liveAt(revision: number): KeyValue[] {
    const newest = new Map<string, KeyValue>();
    for (const event of this.events) {
      if (event.modRevision <= revision) newest.set(event.key, event);
    }
    return [...newest.values()]
      .filter((kv) => !isTombstone(kv))
      .sort((left, right) => (left.key < right.key ? -1 : 1));
  }

  range(request: RangeRequest, now: number): RangeReply {
    const end = request.rangeEnd;
    const all = this.liveAt(request.revision || now).filter(({ key }) =>
      end === '' ? key === request.key : key >= request.key && (end === '\0' || key < end),
    );
    const { minModRevision, maxModRevision, minCreateRevision, maxCreateRevision } = request;
    let fit = all.filter(
      (kv) =>
        kv.modRevision >= minModRevision &&
        kv.createRevision >= minCreateRevision &&
        (maxModRevision === 0 || kv.modRevision <= maxModRevision) &&
        (maxCreateRevision === 0 || kv.createRevision <= maxCreateRevision),
    );
    const by = {
      key: (kv: KeyValue) => kv.key,
      version: (kv: KeyValue) => kv.version,
      create: (kv: KeyValue) => kv.createRevision,
      mod: (kv: KeyValue) => kv.modRevision,
      value: (kv: KeyValue) => kv.value,
    }[request.sortTarget];
    const sign = request.sortOrder === 'descend' ? -1 : 1;
    fit = fit
      .map((kv, at) => ({ kv, at }))
      .sort((left, right) => {
        const [one, other] = [by(left.kv), by(right.kv)];
        return one === other ? left.at - right.at : one < other ? -sign : sign;
      })
      .map(({ kv }) => kv);
    const limit = request.limit || fit.length;
    const kvs = request.countOnly ? [] : fit.slice(0, limit);
    return {
      kvs: request.keysOnly ? kvs.map((kv) => ({ ...kv, value: emptyBytes })) : kvs,
      more: !request.countOnly && fit.length > limit,
      count: all.length,
    };
  }
}

function randomRange(random: Random, store: MvccStore): RangeRequest {
  const { revision, compactRevision } = store;
  const span = Math.max(1, revision - compactRevision + 1);
  const revisionOrNone = () => (random.oneIn(3) ? 1 + random.below(revision) : 0);
  return {
    key: random.pick(names),
    rangeEnd: random.pick([emptyBytes, bytes('\0'), ...names]),
    limit: random.oneIn(2) ? random.below(4) : 0,
    revision: random.oneIn(2) ? compactRevision + random.below(span) : 0,
    keysOnly: random.oneIn(4),
    countOnly: random.oneIn(6),
    sortOrder: random.pick(['none', 'ascend', 'descend']),
    sortTarget: random.pick(['key', 'version', 'create', 'mod', 'value']),
    minModRevision: revisionOrNone(),
    maxModRevision: revisionOrNone(),
    minCreateRevision: revisionOrNone(),
    maxCreateRevision: revisionOrNone(),
  };
}

function writeOnce(random: Random, store: MvccStore, model: ModelStore): void {
  const events = write(store, (txn) => {
    for (let left = 1 + random.below(3); left > 0; left--) {
      const key = random.pick(names);
      if (random.oneIn(4)) {
        txn.deleteRange({ key, rangeEnd: random.pick([emptyBytes, bytes('\0'), bytes('c')]) });
      } else {
        txn.put({ key, value: bytes(String(random.below(5))), lease: noLease });
      }
    }
  });
  model.events.push(...events);
}

function restoredFrom(store: MvccStore): MvccStore {
  const view = store.view();
  const copy = new MvccStore();
  for (const kv of view.base()) copy.recordBase(kv);
  for (const kv of view.events()) copy.record(kv);
  copy.restored(view.revision, view.compactRevision);
  view.release();
  return copy;
}

function shown(store: MvccStore): unknown {
  const view = store.view();
  const all = { base: [...view.base()], events: [...view.events()], revision: view.revision };
  view.release();
  return all;
}

test('a range at any available revision matches a model after compactions', () => {
  for (let seed = 1; seed <= 150; seed++) {
    const random = new Random(seed);
    let store = new MvccStore();
    const model = new ModelStore();
    for (let step = 0; step < 60; step++) {
      writeOnce(random, store, model);
      if (random.oneIn(2)) {
        store.compact(store.compactRevision + 1 + random.below(2));
        if (random.oneIn(2)) store.sweep(1 + random.below(4));
      }
      if (random.oneIn(10)) store = restoredFrom(store);
      const request = randomRange(random, store);
      assert.deepEqual(
        range(store, request),
        model.range(request, store.revision),
        `seed ${seed} step ${step} ${JSON.stringify(request)}`,
      );
    }
    assert.equal(store.keys, model.liveAt(store.revision).length, `seed ${seed}`);
  }
});

test('a swept store, an unswept store and a restored copy have the same state', () => {
  for (let seed = 1; seed <= 100; seed++) {
    const random = new Random(seed);
    const [swept, lazy] = [new MvccStore(), new MvccStore()];
    const ignored = new ModelStore();
    for (let step = 0; step < 40; step++) {
      const written = random.next();
      writeOnce(new Random(written), swept, ignored);
      writeOnce(new Random(written), lazy, ignored);
      if (!random.oneIn(3)) continue;
      const revision = swept.compactRevision + 1 + random.below(3);
      assert.equal(swept.compact(revision), lazy.compact(revision));
      while (swept.hasGarbage) swept.sweep(3);
      assert.deepEqual(shown(swept), shown(lazy), `seed ${seed} step ${step}`);
      assert.deepEqual(shown(restoredFrom(swept)), shown(lazy), `seed ${seed} step ${step}`);
    }
  }
});

test('sweeping frees compacted versions and lowers the memory estimate', () => {
  const store = new MvccStore();
  const put = (key: string) =>
    write(store, (txn) => txn.put({ key: bytes(key), value: bytes('v'), lease: noLease }));
  put('kept');
  put('gone');
  const { stateBytes } = store;
  for (let round = 0; round < 5_000; round++) put('kept');
  write(store, (txn) => txn.deleteRange({ key: bytes('gone'), rangeEnd: emptyBytes }));
  assert.ok(store.stateBytes > 100 * stateBytes);
  store.compact(store.revision);
  while (store.hasGarbage) store.sweep(1_000);
  assert.equal(store.countVersions(), 1);
  assert.equal(store.stateBytes, stateBytes / 2, 'one of two keys remains');
  assert.equal(store.stateBytes, store.liveBytes);
  assert.equal(store.events.length - store.events.firstPosition, 1, 'the event at the revision');
});

test('a view does not change when history is compacted and swept', () => {
  const store = new MvccStore();
  const writeAll = (value: string) =>
    write(store, (txn) => {
      for (const key of names) txn.put({ key, value: bytes(value), lease: noLease });
    });
  for (const value of ['1', '2', '3']) writeAll(value);
  store.compact(3);
  const view = store.view();
  const base = view.base();
  const first = base.next().value;
  for (const value of ['4', '5']) writeAll(value);
  store.compact(store.revision);
  store.sweep(1_000);
  const rest = [...base];
  assert.deepEqual([first, ...rest], [undefined], 'all versions visible at 3 were written at 3');
  assert.deepEqual(
    [...view.events()].map(({ value, modRevision }) => [value, modRevision]),
    [...names.map(() => ['2', 3]), ...names.map(() => ['3', 4])],
  );
  assert.equal(store.countVersions(), names.length, 'the view does not hold up the sweep');
});

test('a revision can be compacted once, and only if it exists', () => {
  const store = new MvccStore();
  write(store, (txn) => txn.put({ key: bytes('a'), value: bytes('1'), lease: noLease }));
  assert.equal(store.compact(3), 'future_revision');
  assert.equal(store.compact(2), undefined);
  assert.equal(store.compact(2), 'compacted');
  assert.equal(store.compact(0), 'compacted');
  assert.equal(store.refusal(2), undefined, 'the state at the compacted revision is readable');
  assert.equal(store.refusal(1), 'compacted');
  assert.equal(store.refusal(0), undefined);
});

test('a read of the current revision does not visit deleted keys', () => {
  const store = new MvccStore();
  for (let at = 0; at < 1_000; at++) {
    const key = bytes(`queue/${at}`);
    write(store, (txn) => txn.put({ key, value: emptyBytes, lease: noLease }));
    write(store, (txn) => txn.deleteRange({ key, rangeEnd: emptyBytes }));
  }
  const range = { key: bytes('queue/'), rangeEnd: bytes('queue0') };
  const visitedAt = (revision: number): number => {
    let visited = 0;
    store.walk(range, emptyBytes, revision, () => {
      visited++;
      return false;
    });
    return visited;
  };
  assert.equal(visitedAt(store.revision), 0);
  assert.equal(visitedAt(store.revision - 1), 1_000, 'the past still has all keys');
});

test('a read of the previous revision includes keys that the current request deletes', () => {
  const store = new MvccStore();
  const key = bytes('a');
  write(store, (txn) => txn.put({ key, value: bytes('1'), lease: noLease }));
  const { revision } = store;
  const whole: RangeRequest = {
    key,
    rangeEnd: bytes('\0'),
    limit: 0,
    revision,
    keysOnly: false,
    countOnly: false,
    sortOrder: 'none',
    sortTarget: 'key',
    minModRevision: 0,
    maxModRevision: 0,
    minCreateRevision: 0,
    maxCreateRevision: 0,
  };
  write(store, (txn) => {
    txn.deleteRange({ key, rangeEnd: emptyBytes });
    assert.equal(txn.range(whole).count, 1);
    assert.equal(txn.range({ ...whole, revision: 0 }).count, 0);
  });
});

test('a read that pauses among writes returns its revision, and passes no deleted keys', () => {
  const random = new Random(1);
  const store = new MvccStore();
  const live = new Map<string, string>();
  const change = (count: number, putsOfTen: number): void => {
    for (let at = 0; at < count; at++) {
      const [key, value] = [bytes(`q/${random.below(6_000)}`), bytes(String(store.revision))];
      const txn = store.begin(new YieldBudget(Number.POSITIVE_INFINITY));
      if (random.below(10) < putsOfTen) {
        txn.put({ key, value, lease: noLease });
        live.set(key, value);
      } else {
        txn.deleteRange({ key, rangeEnd: emptyBytes, prevKv: false }).next();
        live.delete(key);
      }
      store.end(txn);
      store.publish();
    }
  };
  change(6_000, 10);
  // The tree shrinks and grows, so that its nodes merge and split under the reads.
  for (const putsOfTen of [0, 9, 0, 0, 9, 9, 1, 5]) {
    const expected = new Map(live);
    const found: [string, string][] = [];
    const queue = { key: bytes('q/'), rangeEnd: bytes('q0') };
    const steps = store.read(new YieldBudget(100)).visit(queue, ({ key, value }) => {
      found.push([key, value]);
      return false;
    });
    let pauses = 0;
    for (; !steps.next().done; pauses++) change(300, putsOfTen);
    assert.deepEqual(
      found,
      [...expected].sort(([one], [other]) => (one < other ? -1 : 1)),
    );
    assert.equal(pauses, Math.floor(expected.size / 100));
  }
});
