import assert from 'node:assert/strict';
import test from 'node:test';
import {
  RequestError,
  type TxnOperation,
  type TxnParams,
} from '@lockstep/client/internal/protocol';
import { txnRequest } from '../api/json/txn-request.ts';
import { checkDuplicateKeys } from './duplicate-keys.ts';

const put = (key: string): TxnOperation => ({ put: { key, value: '' } });
const del = (key: string, rangeEnd?: string): TxnOperation => ({
  deleteRange: rangeEnd === undefined ? { key } : { key, rangeEnd },
});
const txn = (success: TxnOperation[], failure: TxnOperation[] = []): TxnOperation => ({
  txn: { success, failure },
});

function check(params: TxnParams): string {
  try {
    checkDuplicateKeys(txnRequest(params));
  } catch (error) {
    assert.ok(error instanceof RequestError && error.code === 'duplicate_key');
    return error.message;
  }
  return 'accepted';
}

function assertAccepted(...success: TxnOperation[]): void {
  assert.equal(check({ success }), 'accepted');
  assert.equal(check({ failure: success }), 'accepted');
}

function assertDuplicate(...success: TxnOperation[]): void {
  const pattern = /^etcdserver: duplicate key given in txn request; "/;
  assert.match(check({ success }), pattern);
  assert.match(check({ failure: success }), pattern);
}

test('[W-65] two puts of a key in one list are refused, and the error names the key', () => {
  assertDuplicate(put('a'), put('b'), put('a'));
  assert.match(check({ success: [put('a'), put('a')] }), /"a" is put twice/);
  assertAccepted(put('a'), put('b'));
});

test('[W-65] a put in the range of a delete in the same list is refused in either order', () => {
  assertDuplicate(put('b'), del('a', 'c'));
  assertDuplicate(del('a', 'c'), put('b'));
  assertDuplicate(del('b'), put('b'));
  assertAccepted(del('a', 'c'), put('c'));
  assertAccepted(del('b'), put('b\0'), put('a'));
});

test('[W-65] a delete without an end covers all keys from its start', () => {
  assertDuplicate(del('b', '\0'), put('zzz'));
  assertDuplicate(del('b', '\0'), put('b'));
  assertAccepted(del('b', '\0'), put('a'));
  assertDuplicate(del('b', '\0'), del('a', 'c'), put('x'));
});

test('[W-65] deletes may overlap, and an empty range contains no key', () => {
  assertAccepted(del('a', 'd'), del('b', 'e'), del('a'));
  assertDuplicate(del('a', 'd'), del('b', 'c'), put('c'));
  assertAccepted(del('d', 'a'), put('b'));
});

test('[W-65] the success and failure branches of a transaction may write the same keys', () => {
  assert.equal(check({ success: [put('a')], failure: [put('a'), del('b')] }), 'accepted');
  assertAccepted(txn([put('a')], [put('a')]));
  assertAccepted(txn([put('a')], [del('a')]));
});

test('[W-65] a key may not be put by two nested transactions, or by a nested transaction and the list around it', () => {
  assertDuplicate(txn([put('a')]), txn([put('a')]));
  assertDuplicate(txn([put('a')]), txn([], [put('a')]));
  assertDuplicate(txn([], [put('a')]), txn([], [put('a')]));
  assertDuplicate(put('a'), txn([], [put('a')]));
  assertAccepted(txn([put('a')]), txn([put('b')]), put('c'));
});

test('[W-65] deletes and puts of a list conflict with those in its nested transactions', () => {
  assertDuplicate(txn([put('a')]), del('a'));
  assertDuplicate(put('a'), txn([], [del('a')]));
  assertDuplicate(txn([txn([put('a')])]), del('a'));
});

test('[W-65] a delete in a nested transaction conflicts only with puts of later nested transactions', () => {
  assertDuplicate(txn([del('a')]), txn([put('a')]));
  assertAccepted(txn([put('a')]), txn([del('a')]));
});

test('[W-65] duplicate keys are found in deeply nested transactions and in both branches', () => {
  const fault = [put('a'), put('a')];
  assertDuplicate(txn([], [txn([], fault)]));
  assert.match(check({ success: [], failure: fault }), /"a" is put twice/);
});

test('thousands of deletes and puts are checked together', () => {
  const list = (make: (key: string) => TxnOperation, name: string): TxnOperation[] =>
    Array.from({ length: 40 }, (_, at) =>
      txn(Array.from({ length: 40 }, (_, n) => make(`${name}${at}-${n}`))),
    );
  const deletes = txn([txn(list(del, 'd')), txn(list(del, 'e')), txn(list(del, 'f'))]);
  const puts = txn([txn(list(put, 'p')), txn(list(put, 'q'))]);
  assertAccepted(deletes, puts);
  assertDuplicate(deletes, puts, put('f39-39'));
});
