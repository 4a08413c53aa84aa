import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  create,
  type DescMessage,
  fromBinary,
  type MessageInitShape,
  toBinary,
} from '@bufbuild/protobuf';
import type { ByteString, LeaseId } from '@lockstep/client/protocol';
import * as fc from 'fast-check';
import {
  deleteAnswerOf,
  pairOf,
  putAnswerOf,
  rangeAnswerOf,
  txnAnswerOf,
} from '../../../../test/support/etcd-messages.ts';
import { tombstone } from '../../../core/mvcc/key-value.ts';
import { Event_EventType as Type } from '../../../etcd/gen/kv_pb.ts';
import {
  DeleteRangeResponseSchema,
  PutResponseSchema,
  RangeResponseSchema,
  TxnResponseSchema,
  WatchResponseSchema,
} from '../../../etcd/gen/rpc_pb.ts';
import { arrayOf } from '../../../etcd/messages/scalars.ts';
import type { KeyValue, TxnOperationReply, TxnReply, WatchEvent } from '../../../store.ts';
import { encodeJson } from '../json/json-codec.ts';
import { encodeReplyInChunks, weightOfList } from './incremental-encoders.ts';
import { encodeReply } from './replies.ts';
import { headerField, headerOf } from './response-header.ts';
import { batchResponse, encodeEvents, encodeFragments } from './watch-encoder.ts';

const count = fc.oneof(fc.constant(0), fc.nat(300), fc.maxSafeNat());
const id = fc.bigInt({ min: 1n, max: 2n ** 64n - 1n }).map(String);
const bytes = fc
  .uint8Array({ maxLength: 300 })
  .map((array) => Buffer.from(array).toString('latin1') as ByteString);
const pair: fc.Arbitrary<KeyValue> = fc.record({
  key: bytes,
  value: bytes,
  createRevision: count,
  modRevision: count,
  version: fc.integer({ min: 1, max: 1000 }),
  lease: fc.oneof(
    fc.constant('0' as LeaseId),
    fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n }).map((lease) => String(lease) as LeaseId),
  ),
});
const header = fc.record({ clusterId: id, memberId: id, revision: count, term: count });

function libraryBytes<Schema extends DescMessage>(
  schema: Schema,
  answer: MessageInitShape<Schema>,
): Buffer {
  return Buffer.from(toBinary(schema, create(schema, answer)));
}

function assertSameInParts(type, schema, reply, head) {
  const [whole, parts] = [
    encodeReply(type, reply, head),
    encodeReplyInChunks(type, reply, head, weightOfList(0, 0)),
  ];
  assert.deepEqual(Buffer.concat([...parts.frame()].filter(Boolean)), whole.frame);
  assert.equal(Buffer.concat([...parts.json()]).toString(), encodeJson(schema, whole));
}

const put = fc.record({ prevKv: fc.option(pair, { nil: undefined }) });
const range = fc.record({ kvs: fc.array(pair), more: fc.boolean(), count });
const deletion = fc.record({ deleted: count, prevKvs: fc.array(pair) });

test('encodeReply writes the same bytes as the protobuf library', async () => {
  await fc.assert(
    fc.property(put, deletion, header, (written, deleted, head) => {
      assert.deepEqual(
        encodeReply('put', written, head).bytes,
        libraryBytes(PutResponseSchema, putAnswerOf(written, headerOf(head))),
      );
      assert.deepEqual(
        encodeReply('deleteRange', deleted, head).bytes,
        libraryBytes(DeleteRangeResponseSchema, deleteAnswerOf(deleted, headerOf(head))),
      );
    }),
  );
});

test('encodeReply writes nested transactions like the protobuf library', async () => {
  const { txn } = fc.letrec<{ txn: TxnReply; result: TxnOperationReply }>((tie) => ({
    txn: fc.record({
      succeeded: fc.boolean(),
      results: fc.array(tie('result'), { maxLength: 3 }),
    }),
    result: fc.oneof(
      { maxDepth: 2 },
      fc.record({ type: fc.constant('range' as const), reply: range, revision: count }),
      fc.record({ type: fc.constant('put' as const), reply: put, revision: count }),
      fc.record({ type: fc.constant('deleteRange' as const), reply: deletion, revision: count }),
      fc.record({ type: fc.constant('txn' as const), reply: tie('txn'), revision: count }),
    ),
  }));
  await fc.assert(
    fc.property(txn, header, (reply, head) => {
      const expected = libraryBytes(TxnResponseSchema, txnAnswerOf(reply, headerOf(head)));
      assert.deepEqual(encodeReply('txn', reply, head).bytes, expected);
      assertSameInParts('txn', TxnResponseSchema, reply, head);
    }),
  );
});

test('encodeReply writes ranges like the protobuf library', async () => {
  await fc.assert(
    fc.property(range, header, (reply, head) => {
      const expected = libraryBytes(RangeResponseSchema, rangeAnswerOf(reply, headerOf(head)));
      assert.deepEqual(encodeReply('range', reply, head).bytes, expected);
    }),
  );
});

test('a large range is encoded in parts to the same bytes', async () => {
  const kvs = await fc.sample(pair, { numRuns: 2_000 });
  const range = { kvs, more: true, count: 9_999 };
  const head = { clusterId: '1', memberId: '2', revision: 3, term: 4 };
  assertSameInParts('range', RangeResponseSchema, range, head);
});

test('batchResponse writes the same bytes as the protobuf library, regardless of its cached response', async () => {
  const gone = pair.map((kv) => tombstone(kv.key, kv.modRevision));
  const event = fc.record({
    kv: fc.oneof(pair, gone),
    prevKv: fc.option(pair, { nil: undefined }),
  });
  const batch = fc.record({
    revision: count,
    events: fc.array(event, { minLength: 1 }),
    more: fc.constant(false),
  });
  const turns = fc.array(fc.record({ at: fc.nat(1), watchId: fc.nat(2) }));
  await fc.assert(
    fc.property(fc.tuple(batch, batch), turns, header, (batches, calls, head) => {
      for (const { at, watchId } of calls) {
        const delivered = batches[at] as (typeof batches)[number];
        const events = delivered.events.map(eventOf);
        const expected = libraryBytes(WatchResponseSchema, {
          header: headerOf(head),
          watchId: BigInt(watchId),
          events,
        });
        const answer = batchResponse(delivered, watchId, () => headerField(head));
        assert.deepEqual(answer.bytes, expected);
      }
    }),
  );
});

test('fragments consist of whole events and are as large as permitted', () => {
  const kv = { createRevision: 2, modRevision: 7, version: 3, lease: '0' };
  const sizes = [10, 10, 5_000, 10, 900, 400, 10, 900];
  const events = sizes.map((bytes) => {
    return { kv: { ...kv, key: 'k' as ByteString, value: 'x'.repeat(bytes) as ByteString } };
  }) as unknown as WatchEvent[];
  const batch = { revision: 7, events, more: false };
  const parts = encodeFragments(batch, 1_200);
  assert.deepEqual(Buffer.concat(parts), encodeEvents(batch));
  const counts = parts.map((part) => fromBinary(WatchResponseSchema, part).events.length);
  assert.deepEqual(counts, [2, 1, 2, 2, 1]);
});

/** A delete event has only the key and the revision, as in etcd. */
function eventOf({ kv, prevKv }: WatchEvent) {
  const before = prevKv === undefined ? {} : { prevKv: pairOf(prevKv) };
  if (kv.version > 0) return { type: Type.PUT, kv: pairOf(kv), ...before };
  const gone = { key: arrayOf(kv.key), modRevision: BigInt(kv.modRevision) };
  return { type: Type.DELETE, kv: gone, ...before };
}
