import assert from 'node:assert/strict';
import { createRequire } from 'node:module';
import { test } from 'node:test';
import { encodeTextFrames, parseBinaryMessage } from './frames-node.ts';

/** The parser of `ws` has no published type. */
const { Receiver } = createRequire(import.meta.url)('ws');

test('a server reads text frames of all three forms of length', () => {
  const sizes = [0, 1, 125, 126, 65_535, 65_536, 200_001];
  const texts = [...sizes.map((size) => 'x'.repeat(size)), 'ä😀'.repeat(21)];
  const received: string[] = [];
  const receiver = new Receiver({ isServer: true });
  receiver.on('message', (data: Buffer) => received.push(data.toString()));
  receiver.write(encodeTextFrames(texts));
  assert.deepEqual(received, texts);
});

test('each frame has a new mask', () => {
  const masks = Array.from({ length: 3_000 }, () => encodeTextFrames(['a']).readUInt32BE(2));
  assert.ok(new Set(masks).size > 2_990);
});

function binaryMessage(response: unknown, values: string): Buffer {
  const text = Buffer.from(JSON.stringify(response));
  const length = Buffer.alloc(4);
  length.writeUInt32BE(text.length);
  return Buffer.concat([length, text, Buffer.from(values, 'latin1')]);
}

const responseWith = (...values: unknown[]) => ({
  id: 1,
  result: { kvs: values.map((value) => ({ key: 'ä', value })) },
});

test('[W-15] the values of a binary message are put back as text or base64', () => {
  const message = binaryMessage(responseWith(2, 'small', 1), 'ab\xff');
  const expected = responseWith('ab', 'small', { base64: '/w==' });
  assert.deepEqual(parseBinaryMessage(message)?.response, expected);
});

test('[W-15] a binary message with missing or surplus bytes, or without pairs, is invalid', () => {
  const invalid = [
    Buffer.of(1, 2, 3),
    binaryMessage(responseWith(3), 'ab'),
    binaryMessage(responseWith(1), 'ab'),
    binaryMessage({ id: 1, result: {} }, ''),
  ];
  for (const message of invalid) assert.equal(parseBinaryMessage(message), undefined);
});
