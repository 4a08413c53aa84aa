import assert from 'node:assert/strict';
import { test } from 'node:test';
import { create, type DescMessage, type MessageInitShape, toBinary } from '@bufbuild/protobuf';
import type { ByteString, LeaseId } from '@lockstep/client/protocol';
import * as fc from 'fast-check';
import {
  deleteMessage,
  putMessage,
  rangeRequestMessage,
  txnAnswerOf,
  txnMessage,
} from '../../test/support/etcd-messages.ts';
import {
  DeleteRangeRequestSchema,
  PutRequestSchema,
  RangeRequestSchema,
  TxnRequestSchema,
  TxnResponseSchema,
} from '../etcd/gen/rpc_pb.ts';
import type {
  Compare,
  DeleteRangeRequest,
  KeyValue,
  PutRequest,
  RangeRequest,
  TxnOperation,
  TxnOperationReply,
  TxnRequest,
} from '../store.ts';
import { decodeReply, encodeOperation } from './kv-codec.ts';

const flag = fc.boolean();
const count = fc.oneof(fc.constant(0), fc.nat(300), fc.maxSafeNat());
const bytes = fc
  .uint8Array({ maxLength: 300 })
  .map((array) => Buffer.from(array).toString('latin1') as ByteString);
const lease = fc.oneof(
  fc.constant('0' as LeaseId),
  fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n }).map((id) => String(id) as LeaseId),
);
const range: fc.Arbitrary<RangeRequest> = fc.record({
  key: bytes,
  rangeEnd: bytes,
  limit: count,
  revision: count,
  keysOnly: flag,
  countOnly: flag,
  minModRevision: count,
  maxModRevision: count,
  minCreateRevision: count,
  maxCreateRevision: count,
  sortOrder: fc.constantFrom('none', 'ascend', 'descend'),
  sortTarget: fc.constantFrom('key', 'version', 'create', 'mod', 'value'),
});
const put: fc.Arbitrary<PutRequest> = fc.record({
  key: bytes,
  value: bytes,
  lease,
  prevKv: flag,
  ignoreValue: flag,
  ignoreLease: flag,
});
const deletion: fc.Arbitrary<DeleteRangeRequest> = fc.record({
  key: bytes,
  rangeEnd: bytes,
  prevKv: flag,
});
const operator = fc.constantFrom('=' as const, '!=' as const, '<' as const, '>' as const);
const condition: fc.Arbitrary<Compare> = fc.oneof(
  fc.record({
    key: bytes,
    rangeEnd: bytes,
    operator,
    operand: count,
    target: fc.constantFrom('version' as const, 'create' as const, 'mod' as const),
  }),
  fc.record({
    key: bytes,
    rangeEnd: bytes,
    operator,
    operand: bytes,
    target: fc.constant('value' as const),
  }),
  fc.record({
    key: bytes,
    rangeEnd: bytes,
    operator,
    operand: lease,
    target: fc.constant('lease' as const),
  }),
);
const { txn } = fc.letrec<{ txn: TxnRequest; operation: TxnOperation }>((tie) => ({
  txn: fc.record({
    compares: fc.array(condition, { maxLength: 3 }),
    success: fc.array(tie('operation'), { maxLength: 3 }),
    failure: fc.array(tie('operation'), { maxLength: 3 }),
  }),
  operation: fc.oneof(
    { maxDepth: 2 },
    fc.record({ type: fc.constant('range' as const), request: range }),
    fc.record({ type: fc.constant('put' as const), request: put }),
    fc.record({ type: fc.constant('deleteRange' as const), request: deletion }),
    fc.record({ type: fc.constant('txn' as const), request: tie('txn') }),
  ),
}));

function libraryBytes<Schema extends DescMessage>(
  schema: Schema,
  message: MessageInitShape<Schema>,
): Buffer {
  return Buffer.from(toBinary(schema, create(schema, message)));
}

test('requests are encoded as by the protobuf library', async () => {
  const all = fc.record({ range, put, deletion, txn, serializable: flag });
  await fc.assert(
    fc.property(all, ({ serializable, ...request }) => {
      assert.deepEqual(
        encodeOperation({ type: 'range', request: request.range }, serializable),
        libraryBytes(RangeRequestSchema, rangeRequestMessage(request.range, serializable)),
      );
      assert.deepEqual(
        encodeOperation({ type: 'put', request: request.put }),
        libraryBytes(PutRequestSchema, putMessage(request.put)),
      );
      assert.deepEqual(
        encodeOperation({ type: 'deleteRange', request: request.deletion }),
        libraryBytes(DeleteRangeRequestSchema, deleteMessage(request.deletion)),
      );
      assert.deepEqual(
        encodeOperation({ type: 'txn', request: request.txn }),
        libraryBytes(TxnRequestSchema, txnMessage(request.txn)),
      );
    }),
  );
});

const pair: fc.Arbitrary<KeyValue> = fc.record({
  key: bytes,
  value: bytes,
  createRevision: count,
  modRevision: count,
  lease,
  version: fc.integer({ min: 1, max: 1000 }),
  // etcd does not know them.
  writtenAt: fc.constant(0),
  author: fc.constant(''),
});
const result: fc.Arbitrary<TxnOperationReply> = fc.oneof(
  fc.record({
    type: fc.constant('range' as const),
    reply: fc.record({ kvs: fc.array(pair, { maxLength: 3 }), more: flag, count }),
    revision: fc.integer({ min: 1 }),
  }),
  fc.record({
    type: fc.constant('put' as const),
    reply: fc.record({ prevKv: fc.option(pair, { nil: undefined }) }),
    revision: fc.integer({ min: 1 }),
  }),
  fc.record({
    type: fc.constant('deleteRange' as const),
    reply: fc.record({
      deleted: count,
      kept: fc.constant(0),
      prevKvs: fc.array(pair, { maxLength: 3 }),
    }),
    revision: fc.integer({ min: 1 }),
  }),
);

test('responses are decoded to the replies of the store', async () => {
  const reply = fc.record({ succeeded: flag, results: fc.array(result, { maxLength: 4 }) });
  await fc.assert(
    fc.property(reply, fc.integer({ min: 1 }), fc.nat(), (expected, revision, term) => {
      const header = {
        clusterId: '7',
        memberId: '9',
        revision: BigInt(revision),
        raftTerm: BigInt(term),
      };
      const encoded = libraryBytes(TxnResponseSchema, txnAnswerOf(expected, header));
      // The generated objects have no prototype.
      assert.deepEqual(decodeReply('txn', encoded), {
        ...structuredClone(expected),
        stamp: { revision, term },
      });
    }),
  );
});
