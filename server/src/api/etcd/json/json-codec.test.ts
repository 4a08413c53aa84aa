import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { DescMessage, MessageInitShape } from '@bufbuild/protobuf';
import { create, toBinary, toJson } from '@bufbuild/protobuf';
import { type ByteString, noLease } from '@lockstep/client/internal/protocol';
import {
  AlarmResponseSchema,
  HashResponseSchema,
  LeaseGrantRequestSchema,
  LeaseLeasesResponseSchema,
  LeaseTimeToLiveResponseSchema,
  MemberListResponseSchema,
  PutRequestSchema,
  RangeRequestSchema,
  RangeResponseSchema,
  StatusResponseSchema,
  TxnRequestSchema,
  TxnResponseSchema,
  WatchRequestSchema,
  WatchResponseSchema,
} from '../../../etcd/gen/rpc_pb.ts';
import { arrayOf } from '../../../etcd/messages/scalars.ts';
import { defaultLimits } from '../../../service/request-validation.ts';
import { frameOf } from '../grpc/encoded-response.ts';
import { encodeLeaseKeysInChunks, encodeLeasesInChunks } from '../messages/incremental-encoders.ts';
import { encodeReply } from '../messages/replies.ts';
import { headerOf } from '../messages/response-header.ts';
import { decodeJson, encodeJson, jsonOfBytes } from './json-codec.ts';

function decode(schema: DescMessage, json: unknown): Record<string, unknown> {
  return decodeJson(schema, typeof json === 'string' ? json : JSON.stringify(json), defaultLimits);
}

function refusal(schema: DescMessage, json: unknown): string {
  try {
    decode(schema, json);
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  }
  return assert.fail('the request was accepted');
}

test('bytes are decoded from standard and URL-safe base64, with or without padding', () => {
  for (const key of ['+/8=', '-_8=', '-_8']) {
    const { key: bytes } = decode(PutRequestSchema, { key });
    assert.deepEqual([...(bytes as Uint8Array)], [0xfb, 0xff], key);
  }
  assert.match(refusal(PutRequestSchema, { key: 'a!' }), /PutRequest\.key .* invalid base64/);
  assert.match(refusal(PutRequestSchema, { key: 5 }), /PutRequest\.key/);
});

test('a 64-bit number is accepted as a string or a number, without loss of precision', () => {
  const id = '7587862094951490563';
  for (const json of [`{"ID":"${id}"}`, `{"ID":${id}}`, `{"note":"\\"9","ID" : ${id}}`]) {
    assert.equal(decode(LeaseGrantRequestSchema, json).ID, id, json);
  }
  assert.equal(decode(LeaseGrantRequestSchema, `{"ID":-${id}}`).ID, `-${id}`);
  assert.equal(decode(RangeRequestSchema, { limit: 5 }).limit, 5n);
  assert.equal(decode(RangeRequestSchema, { limit: '5' }).limit, 5n);
  for (const limit of ['x', '', 1.5, '99999999999999999999']) {
    assert.match(refusal(RangeRequestSchema, { limit }), /RangeRequest\.limit/);
  }
  assert.match(refusal(RangeRequestSchema, '{"limit":99999999999999999999}'), /limit/);
});

test('long numbers inside a JSON string are not changed', () => {
  const key = 'MTIzNDU2Nzg5MDEyMzQ1Njc4OTA=';
  const text = `{"key":"${key}","value":"1234567890123456","lease":1234567890123456789}`;
  const { lease, value } = decode(PutRequestSchema, text);
  assert.equal(lease, '1234567890123456789');
  assert.equal((value as Uint8Array).length, 12);
});

test('field names are accepted in snake case and camel case, and unknown fields are ignored at every depth', () => {
  const json = {
    bogus: 1,
    success: [
      { requestRange: { rangeEnd: 'Yg==', other: {} } },
      { request_range: { key: 'YQ==' } },
    ],
  };
  const { success } = decode(TxnRequestSchema, json) as { success: { request: unknown }[] };
  const cases = success.map(({ request }) => (request as { case: string }).case);
  assert.deepEqual(cases, ['requestRange', 'requestRange']);
  const watch = decode(WatchRequestSchema, { create_request: { key: 'YQ==', x: 1 } });
  assert.equal((watch.requestUnion as { case: string }).case, 'createRequest');
});

test('an enum value is accepted as a name or a number, and an unknown name is refused', () => {
  assert.equal(decode(RangeRequestSchema, { sort_order: 'DESCEND' }).sortOrder, 2);
  assert.equal(decode(RangeRequestSchema, { sort_order: 2 }).sortOrder, 2);
  assert.match(refusal(RangeRequestSchema, { sort_order: 'SIDEWAYS' }), /SIDEWAYS/);
});

test('a request is refused with a reason when it is not an object or sets two fields of a union', () => {
  assert.match(refusal(RangeRequestSchema, '[]'), /must be a JSON object of type .*RangeRequest/);
  assert.match(refusal(RangeRequestSchema, '{"key":}'), /^the request body is not valid JSON: /);
  assert.match(refusal(TxnRequestSchema, { compare: {} }), /TxnRequest\.compare/);
  const both = { compare: [{ version: 1, create_revision: 1 }] };
  assert.match(refusal(TxnRequestSchema, both), /target_union/);
});

test('a response uses the field names of the .proto files and 64-bit numbers as strings, and omits zero values', () => {
  const kv = { key: Buffer.from('a'), createRevision: 2n, modRevision: 3n, lease: '0' };
  const answer = { header: { clusterId: '9', revision: 3n }, kvs: [kv], more: false, count: 1n };
  const json =
    '{"header":{"cluster_id":"9","revision":"3"},"kvs":[{"key":"YQ==","create_revision":"2","mod_revision":"3"}],"count":"1"}';
  assert.equal(encodeJson(RangeResponseSchema, answer), json);
  const bytes = toBinary(RangeResponseSchema, create(RangeResponseSchema, answer));
  assert.equal(jsonOfBytes(RangeResponseSchema, bytes), json);
  const responses = [{ response: { case: 'responseTxn', value: { header: {} } } }];
  const txn = encodeJson(TxnResponseSchema, { responses });
  assert.equal(txn, '{"responses":[{"response_txn":{"header":{}}}]}');
});

test('encodeJson writes the same JSON as the protobuf library', () => {
  const options = { useProtoFieldName: true } as const;
  const kv = { key: Uint8Array.of(0, 255), value: Buffer.from('v'), version: 1n, lease: '-5' };
  const header = { clusterId: '18446744073709551615', revision: 9_007_199_254_740_993n };
  const answers: readonly (readonly [DescMessage, MessageInitShape<DescMessage>])[] = [
    [WatchResponseSchema, { header, watchId: -1n, events: [{ type: 1, kv, prevKv: kv }, {}] }],
    [AlarmResponseSchema, { alarms: [{ memberID: '5', alarm: 1 }, { alarm: 77 }] }],
    [HashResponseSchema, { hash: 4_000_000_000 }],
    [MemberListResponseSchema, { members: [{ ID: '7', peerURLs: ['a', ''], isLearner: true }] }],
    [LeaseTimeToLiveResponseSchema, { ID: '9', TTL: -1n, keys: [Buffer.from('k')] }],
    [StatusResponseSchema, { errors: ['x'], downgradeInfo: {} }],
  ];
  for (const [schema, answer] of answers) {
    const expected = toJson(schema, create(schema, answer), options);
    assert.equal(encodeJson(schema, answer), JSON.stringify(expected), schema.typeName);
  }
});

const joined = (parts) => Buffer.concat([...parts].filter(Boolean));

test('a large range is encoded in parts to the same JSON', () => {
  const kvs = Array.from({ length: 2_000 }, (_, at) => ({
    key: `key/${at}\xff` as ByteString,
    value: 'x'.repeat(at % 300) as ByteString,
    createRevision: at + 1,
    modRevision: 2 ** 40 + at,
    version: 1,
    lease: at % 3 === 0 ? noLease : String(-at),
  }));
  const header = { clusterId: '18446744073709551615', memberId: '2', revision: 3, term: 4 };
  for (const more of [false, true]) {
    const encoded = encodeReply('range', { kvs, more, count: 5_000 }, header);
    assert.equal(
      joined(encoded.incremental.json()).toString(),
      encodeJson(RangeResponseSchema, encoded),
    );
  }
});

test('long lists of leases and of their keys are encoded in parts to the same messages', () => {
  const header = { clusterId: '1', memberId: '2', revision: 3, term: 4 };
  const ids = Array.from({ length: 9_000 }, (_, at) => String(at % 2 === 0 ? at + 1 : -at));
  const lease = { ttl: 0, grantedTtl: 60, keys: ids.map((id) => `key ${id}` as ByteString) };
  const leases = { header: headerOf(header), leases: ids.map((ID) => ({ ID })) };
  const keys = { ID: '-7', TTL: 0n, grantedTTL: 60n, keys: lease.keys.map(arrayOf) };
  for (const [incremental, schema, message] of [
    [encodeLeasesInChunks(ids, header), LeaseLeasesResponseSchema, leases],
    [
      encodeLeaseKeysInChunks('-7', lease, header),
      LeaseTimeToLiveResponseSchema,
      { ...keys, header: headerOf(header) },
    ],
  ] as const) {
    assert.equal(joined(incremental.json()).toString(), encodeJson(schema, message));
    const bytes = toBinary<DescMessage>(schema, create<DescMessage>(schema, message));
    assert.deepEqual(joined(incremental.frame()), frameOf(bytes));
  }
});

test('a transaction is not converted if it has too many operations', () => {
  const txnOf = (count: number) => ({
    compare: [{}],
    success: [{ requestTxn: { failure: Array(count - 2).fill({ request_range: {} }) } }],
    unknown: Array(5_000).fill({}),
  });
  assert.ok(decode(TxnRequestSchema, txnOf(2_048)));
  assert.throws(() => decode(TxnRequestSchema, txnOf(2_049)), { code: 'too_many_operations' });
});

test('a number with thousands of digits is not converted', () => {
  const digits = '1'.repeat(5_000);
  const message = 'lease must be a 64-bit number; got 5000 characters';
  assert.equal(refusal(PutRequestSchema, `{"lease":${digits}}`), message);
  const txn = { success: [{ request_put: { lease: digits } }] };
  assert.equal(refusal(TxnRequestSchema, txn), message);
  assert.ok(decode(PutRequestSchema, { value: digits }));
});
