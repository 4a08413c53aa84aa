import assert from 'node:assert/strict';
import { test } from 'node:test';
import { inBatches } from './batches.ts';

async function* counted(last: number, end?: Error): AsyncGenerator<number, void> {
  for (let at = 1; at <= last; at++) yield at;
  if (end !== undefined) throw end;
}

const none = () => 0;

test('all items arrive once and in order, in larger batches while the consumer is busy', async () => {
  const sizes: number[] = [];
  const all: number[] = [];
  for await (const some of inBatches(counted(1_000), none)) {
    sizes.push(some.length);
    all.push(...some);
    await new Promise(setImmediate);
  }
  assert.deepEqual(
    all,
    Array.from({ length: 1_000 }, (_, at) => at + 1),
  );
  assert.ok(Math.min(...sizes) > 0 && Math.max(...sizes) > 100 && Math.max(...sizes) <= 256);
});

test('the bytes of a batch are limited', async () => {
  const sizes: number[] = [];
  for await (const some of inBatches(counted(50), () => 4 * 1024 * 1024)) {
    sizes.push(some.length);
    await new Promise(setImmediate);
  }
  assert.equal(Math.max(...sizes), 4);
});

test('an error is thrown after all earlier items are delivered', async () => {
  const seen: number[] = [];
  const read = async (): Promise<void> => {
    for await (const some of inBatches(counted(3, new Error('over')), none)) seen.push(...some);
  };
  await assert.rejects(read, /over/);
  assert.deepEqual(seen, [1, 2, 3]);
});

test('the source generator ends when the consumer stops early', async () => {
  let ended = false;
  async function* endless(): AsyncGenerator<number, void> {
    try {
      for (let at = 0; ; at++) yield at;
    } finally {
      ended = true;
    }
  }
  for await (const _ of inBatches(endless(), none)) break;
  await new Promise(setImmediate);
  assert.ok(ended);
});
