import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FrameReader } from './frame-reader.ts';
import { errorCodes, frameBytesMax, frameHeadBytes, frameOf, Http2Error } from './frames.ts';

function filled(type: number, stream: number, length: number): Buffer {
  return frameOf(type, 5, stream, length).fill(type, frameHeadBytes);
}

test('the reader returns whole frames however their bytes are split', () => {
  const sizes = [0, 1, 8, 300, frameBytesMax, 0];
  const bytes = Buffer.concat(sizes.map((size, at) => filled(at, 2 ** 31 - 1 - at, size)));
  for (const cut of [1, 2, 8, 9, 10, 100, 5_000, bytes.length]) {
    const came: (readonly number[])[] = [];
    const reader = new FrameReader((type, flags, stream, payload) => {
      assert.ok(payload.every((byte) => byte === type));
      came.push([type, flags, stream, payload.length]);
    });
    for (let at = 0; at < bytes.length; at += cut) reader.push(bytes.subarray(at, at + cut));
    assert.deepEqual(
      came,
      sizes.map((size, at) => [at, 5, 2 ** 31 - 1 - at, size]),
    );
  }
});

test('the reader rejects too large a frame as soon as the frame header arrives', () => {
  const reader = new FrameReader(() => assert.fail('no frame is complete'));
  const head = filled(0, 1, frameBytesMax + 1).subarray(0, frameHeadBytes);
  assert.throws(
    () => reader.push(head),
    (error) => error instanceof Http2Error && error.code === errorCodes.frameSize,
  );
});

test('a paused reader returns the unread bytes, including those of a partial frame', () => {
  const bytes = Buffer.concat([filled(1, 1, 10), filled(2, 3, 10), filled(3, 5, 10)]);
  const came: number[] = [];
  const reader = new FrameReader(
    (type) => came.push(type),
    () => came.length === 1,
  );
  assert.equal(reader.push(bytes.subarray(0, 25)), undefined);
  const waiting = reader.push(bytes.subarray(25));
  assert.ok(waiting);
  assert.ok(waiting.equals(bytes.subarray(19)));
  came.push(0);
  assert.equal(reader.push(waiting), undefined);
  assert.deepEqual(came, [1, 0, 2, 3]);
});
