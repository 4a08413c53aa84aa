import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MessageReader, prefixBytes, writePrefix } from './grpc-framing.ts';
import { GrpcError } from './grpc-status.ts';

function framed(message: string): Buffer {
  const frame = Buffer.concat([Buffer.alloc(prefixBytes), Buffer.from(message)]);
  writePrefix(frame, message.length);
  return frame;
}

test('the message reader returns whole messages regardless of chunk sizes', () => {
  const sent = ['', 'a', 'bc'.repeat(50), '', 'd'.repeat(1000), 'e'];
  const bytes = Buffer.concat(sent.map(framed));
  for (let size = 1; size <= bytes.length; size += size < 20 ? 1 : 97) {
    const reader = new MessageReader(1000);
    const came: Buffer[] = [];
    for (let at = 0; at < bytes.length; at += size) {
      came.push(...reader.push(Buffer.from(bytes.subarray(at, at + size))));
    }
    // Checked last: later reads must not overwrite messages that were returned.
    assert.deepEqual(came.map(String), sent, `in pieces of ${size}`);
    assert.equal(reader.held, 0);
  }
});

test('the message reader copies the bytes of an incomplete message', () => {
  const reader = new MessageReader(1000);
  const chunk = framed('abc').subarray(0, 6);
  assert.deepEqual(reader.push(chunk), []);
  chunk.fill(0);
  assert.equal(reader.held, 6);
  assert.equal(String(reader.push(Buffer.from('bc'))[0]), 'abc');
});

test('a message that is too large or compressed is refused as soon as its prefix arrives', () => {
  const refused = (prefix: number[]) => {
    const reader = new MessageReader(1000);
    assert.deepEqual(reader.push(Buffer.from(prefix.slice(0, 4))), []);
    assert.throws(() => reader.push(Buffer.from(prefix.slice(4))), GrpcError);
  };
  refused([0, 0, 0, 3, 233]);
  refused([1, 0, 0, 0, 1]);
});
