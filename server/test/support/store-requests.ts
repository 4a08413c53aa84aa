/** Requests that a test runs directly on a store, without pauses. */
import { finish } from '../../src/core/base/pausable-work.ts';
import { shownRange } from '../../src/core/messages/reply-pairs.ts';
import type { KeyRange, KeyValue, RangeReply, RangeRequest } from '../../src/core/model.ts';
import type { MvccStore } from '../../src/core/mvcc/store.ts';
import type { StoreTxn } from '../../src/core/mvcc/store-txn.ts';
import { YieldBudget } from '../../src/core/mvcc/yield-budget.ts';

const withoutPauses = (): YieldBudget => new YieldBudget(Number.POSITIVE_INFINITY);

interface Txn {
  readonly put: StoreTxn['put'];
  deleteRange(range: KeyRange): void;
  range(request: RangeRequest): RangeReply;
}

/** Writes with one new revision. Returns the events. */
export function write(store: MvccStore, run: (txn: Txn) => unknown): readonly KeyValue[] {
  const txn = store.begin(withoutPauses());
  run({
    put: (put) => txn.put(put),
    deleteRange: (range) => void finish(txn.deleteRange({ ...range, prevKv: false })),
    range: (request) => finish(txn.range(request)),
  });
  const events = store.end(txn).slice();
  store.publish();
  return events;
}

export function readOnly(store: MvccStore): StoreTxn {
  return store.read(withoutPauses());
}

export function range(store: MvccStore, request: RangeRequest): RangeReply {
  return shownRange(finish(readOnly(store).range(request)));
}

export function keysOf(store: MvccStore, selected: KeyRange): KeyValue[] {
  const kvs: KeyValue[] = [];
  finish(readOnly(store).visit(selected, (kv) => kvs.push(kv) === 0));
  return kvs;
}
