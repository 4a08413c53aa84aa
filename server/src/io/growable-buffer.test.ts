import assert from 'node:assert/strict';
import { test } from 'node:test';
import { GrowableBuffer } from './growable-buffer.ts';

test('take() returns all parts in one buffer, which later calls of add() do not change', () => {
  const bytes = new GrowableBuffer();
  assert.equal(bytes.take().length, 0);
  const part = Buffer.from('ab');
  for (let n = 0; n < 1_000; n++) bytes.add(part);
  part.fill('x');
  assert.equal(bytes.length, 2_000);
  assert.equal(bytes.all.toString(), 'ab'.repeat(1_000));
  const taken = bytes.take();
  assert.equal(bytes.length, 0);
  bytes.add(part);
  assert.equal(taken.toString(), 'ab'.repeat(1_000));
  assert.equal(bytes.take().toString(), 'xx');
});

test('GrowableBuffer uses at most twice the memory when bytes are added one by one', () => {
  const bytes = new GrowableBuffer();
  for (let n = 0; n < 100_000; n++) bytes.add(Buffer.from([n]));
  assert.ok(bytes.take().buffer.byteLength < 200_000);
});
