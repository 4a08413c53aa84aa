import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FolderQueue } from './folder-queue.ts';

/** Submits writes of these durations together. Returns the order of those that ran, and when the rest were rejected. */
async function submit(durations: number[]) {
  let now = 0;
  const [queue, ran, rejectedAt] = [new FolderQueue(() => now), [], []];
  const writes = durations.map((ms, at) =>
    queue
      .run(now, async () => {
        await new Promise(setImmediate);
        now += ms;
        ran.push(at);
      })
      .catch((error) => {
        assert.equal(error.code, 'too_many_requests');
        rejectedAt.push(now);
      }),
  );
  await Promise.all(writes);
  assert.equal(queue.isBusy, false);
  return { ran, rejectedAt };
}

test('an overloaded folder keeps its pace, and rejects the excess long before it times out', async () => {
  const { ran, rejectedAt } = await submit(Array(500).fill(100));
  assert.deepEqual(ran, [...Array(31).keys()]);
  assert.equal(rejectedAt.filter((ms) => ms <= 400).length, 465);
});

test('a slow start rejects nothing if the burst fits', async () => {
  const { ran, rejectedAt } = await submit([1_000, 200, ...Array(500).fill(2)]);
  assert.deepEqual([ran.length, rejectedAt], [502, []]);
});
