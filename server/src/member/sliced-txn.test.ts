import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ByteString } from '@lockstep/client/protocol';
import * as fc from 'fast-check';
import { fuzz } from '../../test/support/fuzz/fuzz.ts';
import { readOnly, write } from '../../test/support/store-requests.ts';
import { finish } from '../core/base/pausable-work.ts';
import { type Compare, noLease, type TxnOperation, type TxnRequest } from '../core/model.ts';
import { MvccStore } from '../core/mvcc/store.ts';
import { runTxn } from '../core/mvcc/txn.ts';
import { CollectedResults } from './collected-results.ts';
import { readTxn } from './pausable-reads.ts';

const bytes = (text: string): ByteString => text as ByteString;
const keyOf = (at: number) => bytes(`k${String(at).padStart(4, '0')}`);
const keys = 2_500;

/** The keys have several turns, and a third of them is deleted. */
function filledStore(): MvccStore {
  const store = new MvccStore();
  for (let at = 0; at < keys; at++) {
    write(store, (txn) => txn.put({ key: keyOf(at), value: bytes(`${at % 3}`), lease: noLease }));
  }
  for (let at = 0; at < keys; at += 3) {
    write(store, (txn) => txn.deleteRange({ key: keyOf(at), rangeEnd: bytes('') }));
  }
  return store;
}

const ranges = fc
  .tuple(fc.nat(keys), fc.constantFrom('', 'k2', '\0'))
  .map(([at, end]) => ({ key: keyOf(at), rangeEnd: bytes(end) }));
const compares: fc.Arbitrary<Compare> = fc
  .tuple(ranges, fc.constantFrom('=', '!=', '<', '>'), fc.constantFrom('version', 'mod'), fc.nat(3))
  .map(([range, operator, target, operand]) => ({ ...range, operator, target, operand }));
const reads: fc.Arbitrary<TxnOperation> = fc
  .record({ range: ranges, limit: fc.nat(3), countOnly: fc.boolean(), back: fc.nat(3) })
  .map(({ range, limit, countOnly, back }) => ({
    type: 'range',
    request: {
      ...range,
      limit,
      countOnly,
      keysOnly: false,
      sortOrder: 'none',
      sortTarget: 'key',
      minModRevision: 0,
      maxModRevision: 0,
      minCreateRevision: 0,
      maxCreateRevision: 0,
      revision: back === 0 ? 0 : 3_300 + back,
    },
  }));
const { txn: requests } = fc.letrec<{ txn: TxnRequest; operation: TxnOperation }>((tie) => ({
  operation: fc.oneof(
    { maxDepth: 2 },
    reads,
    tie('txn').map((request) => ({ type: 'txn', request }) as const),
  ),
  txn: fc.record({
    compares: fc.array(compares, { maxLength: 2 }),
    success: fc.array(tie('operation'), { maxLength: 3 }),
    failure: fc.array(tie('operation'), { maxLength: 3 }),
  }),
}));

test('a read-only transaction reads one revision despite writes and compactions between its turns', async () => {
  const store = filledStore();
  let paused = 0;
  const pause = (done: () => void): void => {
    paused++;
    const at = paused % keys;
    write(store, (txn) => txn.put({ key: keyOf(at), value: bytes('new'), lease: noLease }));
    store.compact(store.revision - 1);
    store.sweep(100);
    setImmediate(done);
  };
  await fuzz(100, requests, async (request) => {
    const { revision } = store;
    const expected = finish(runTxn(store, readOnly(store), request, Infinity));
    const read = await readTxn(
      { machine: { store }, pause, results: new CollectedResults(() => Infinity) },
      request,
    );
    assert.deepEqual(read, { outcome: expected, revision });
  });
  assert.ok(paused > 10, `${paused} pauses`);
});
