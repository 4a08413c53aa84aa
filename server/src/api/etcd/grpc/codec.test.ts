import assert from 'node:assert/strict';
import { test } from 'node:test';
import { create, toBinary } from '@bufbuild/protobuf';
import { PutRequestSchema, TxnRequestSchema } from '../../../etcd/gen/rpc_pb.ts';
import { defaultLimits } from '../../../service/request-validation.ts';
import { decodeRequest } from './codec.ts';

const key = Buffer.alloc(40, 'k');
const ranges = (length: number) =>
  Array.from({ length }, () => ({ request: { case: 'requestRange', value: { key } } }) as const);
const nested = (txn: object) => ({ success: [{ request: { case: 'requestTxn', value: txn } }] });

function decodeTxn(txn: object, limits = defaultLimits): unknown {
  const bytes = toBinary(TxnRequestSchema, create(TxnRequestSchema, txn));
  return decodeRequest(TxnRequestSchema, Buffer.from(bytes), limits);
}

test('a transaction is not decoded if it has more operations than any list may hold', () => {
  for (const txnOf of [
    (count: number) => ({ success: ranges(count) }),
    (count: number) => ({ compare: Array(count - 1_000).fill({ key }), failure: ranges(1_000) }),
    (count: number) => nested(nested({ failure: ranges(count - 2) })),
  ]) {
    assert.ok(decodeTxn(txnOf(2_048)));
    assert.throws(() => decodeTxn(txnOf(2_049)), { code: 'too_many_operations' });
    assert.ok(decodeTxn(txnOf(3_000), { ...defaultLimits, operationsMax: 1_000 }));
  }
});

test('a message is not decoded if it is malformed after very many fields', () => {
  const emptyKeys = Buffer.alloc(100_000, Buffer.from([0x0a, 0]));
  const decode = (...tail: number[]) =>
    decodeRequest(PutRequestSchema, Buffer.concat([emptyKeys, Buffer.from(tail)]), defaultLimits);
  assert.throws(() => decode(0x0a, 9), { code: 13, message: /PutRequest: a record is truncated/ });
  assert.throws(() => decode(0, 0), { code: 13, message: /PutRequest: a field has no number/ });
  assert.equal(String(decode(0x0a, 1, 0x61).key), 'a');
});

test('a large value is accepted beside unknown fields, even a group', () => {
  const put = create(PutRequestSchema, { key, value: Buffer.alloc(100_000) });
  const unknown = Buffer.from([0x78, 1, 0x7b, 0x7c]);
  const bytes = Buffer.concat([unknown, toBinary(PutRequestSchema, put)]);
  assert.equal(decodeRequest(PutRequestSchema, bytes, defaultLimits).value.length, 100_000);
});
