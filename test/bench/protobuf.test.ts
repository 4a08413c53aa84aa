import assert from 'node:assert/strict';
import test from 'node:test';
import {
  grpcMessage,
  lockRequest,
  putRequest,
  summarizeWatchResponse,
  watchCreateRequest,
} from './protobuf.ts';

test('encodes requests as protobuf in gRPC messages', () => {
  assert.deepEqual([...putRequest('k', 'vv')], [0x0a, 1, 0x6b, 0x12, 2, 0x76, 0x76]);
  assert.deepEqual([...putRequest('', 'v'.repeat(256)).subarray(2, 5)], [0x12, 0x80, 2]);
  assert.deepEqual([...watchCreateRequest('k')], [0x0a, 3, 0x0a, 1, 0x6b]);
  assert.deepEqual([...watchCreateRequest('k', 'l')], [0x0a, 6, 0x0a, 1, 0x6b, 0x12, 1, 0x6c]);
  assert.deepEqual([...grpcMessage(Buffer.of(9, 9))], [0, 0, 0, 0, 2, 9, 9]);
});

test('summarizeWatchResponse counts the events of a watch response', () => {
  const header = [0x0a, 2, 0x18, 7];
  const watchId = [0x10, 0x81, 0x01];
  const event = [0x5a, 3, 0x12, 1, 0x5a];
  const summary = (...fields: number[][]): object => {
    const bytes = Buffer.from([0xff, ...fields.flat(), 0xff]);
    return summarizeWatchResponse(bytes, 1, bytes.length - 1);
  };
  assert.deepEqual(summary(header, watchId, event, event), {
    created: false,
    canceled: false,
    events: 2,
  });
  assert.deepEqual(summary(header, watchId, [0x18, 1]), {
    created: true,
    canceled: false,
    events: 0,
  });
  assert.deepEqual(summary(header, [0x20, 1]), {
    created: false,
    canceled: true,
    events: 0,
  });
});

test('a lock request encodes its lease as a varint, even beyond 2^53', () => {
  assert.deepEqual([...lockRequest('n', '300')], [0x0a, 1, 0x6e, 0x10, 0xac, 0x02]);
  const lease = lockRequest('', String(2n ** 62n + 1n)).subarray(3);
  assert.deepEqual([...lease], [0x81, ...Array(7).fill(0x80), 0x40]);
});
