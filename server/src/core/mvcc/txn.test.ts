import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ByteString } from '@lockstep/client/protocol';
import { write } from '../../../test/support/store-requests.ts';
import { finish } from '../base/pausable-work.ts';
import { type Compare, noLease, type TxnOperation, type TxnRequest } from '../model.ts';
import { MvccStore } from './store.ts';
import { runTxn, type TxnOutcome } from './txn.ts';
import { YieldBudget } from './yield-budget.ts';

const bytes = (text: string): ByteString => text as ByteString;
const all = { key: bytes('k'), rangeEnd: bytes('l') };
const exist: Compare = { ...all, target: 'version', operator: '>', operand: 0 };
const put: TxnOperation = {
  type: 'put',
  request: {
    key: bytes('new'),
    value: bytes('v'),
    lease: noLease,
    prevKv: false,
    ignoreValue: false,
    ignoreLease: false,
  },
};

function count(revision = 0): TxnOperation {
  const filters = { minModRevision: 0, maxModRevision: 0, minCreateRevision: 0 };
  const sort = { sortOrder: 'none', sortTarget: 'key' } as const;
  const request = { ...all, ...filters, ...sort, maxCreateRevision: 0 };
  return {
    type: 'range',
    request: { ...request, revision, limit: 0, keysOnly: false, countOnly: true },
  };
}

/** Runs a transaction that may read 20 keys, in a store with ten keys. */
function run(request: Partial<TxnRequest>): { outcome: TxnOutcome; writes: number } {
  const store = new MvccStore();
  for (let at = 0; at < 10; at++) {
    write(store, (txn) => txn.put({ key: bytes(`k${at}`), value: bytes('v'), lease: noLease }));
  }
  const txn = store.begin(new YieldBudget(3));
  const whole = { compares: [], success: [], failure: [], ...request };
  return { outcome: finish(runTxn(store, txn, whole, 20)), writes: store.end(txn).length };
}

test('a transaction that reads too many keys is refused and writes nothing', () => {
  const refused = { outcome: { refused: 'too_many_operations' }, writes: 0 };
  const nested: TxnOperation = {
    type: 'txn',
    request: { compares: [exist], success: [count()], failure: [] },
  };
  assert.deepEqual(run({ success: [put, count(), count(), count()] }), refused);
  assert.deepEqual(run({ compares: [exist, exist, exist], success: [put] }), refused);
  assert.deepEqual(run({ compares: [exist], success: [put, nested] }), refused);
  assert.deepEqual(run({ success: [put, count(11), count(11), count(11)] }), refused);
  for (const success of [
    [put, count(), count()],
    [put, count(2), count(3), count(4), count()],
  ]) {
    const { outcome, writes } = run({ success });
    assert.ok('reply' in outcome && outcome.reply.succeeded);
    assert.equal(writes, 1);
  }
});
