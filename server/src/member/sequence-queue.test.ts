import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { SequenceQueue } from './sequence-queue.ts';

test('a sequence queue behaves like a map with increasing keys', async () => {
  // Add many items and remove them at both ends and in the middle, so that free slots are often
  // reclaimed.
  const step = fc.record({
    add: fc.integer({ min: 0, max: 1500 }),
    take: fc.integer(),
    many: fc.nat(1500),
  });
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 20 }), (steps) => {
      const queue = new SequenceQueue<{ sequence: number }>();
      const model = new Map<number, { sequence: number }>();
      for (const { add, take, many } of steps) {
        for (let count = 0; count < add; count++) {
          const item = { sequence: queue.next };
          queue.push(item);
          model.set(item.sequence, item);
        }
        const keys = [...model.keys()];
        const start = take % 2 === 0 ? 0 : Math.abs(take) % (keys.length + 1);
        for (const sequence of keys.slice(start, start + many)) {
          assert.equal(queue.get(sequence), model.get(sequence));
          queue.delete(sequence);
          queue.delete(sequence);
          model.delete(sequence);
          assert.equal(queue.get(sequence), undefined);
        }
        assert.equal(queue.size, model.size);
        assert.deepEqual(queue.list(), [...model.values()]);
        assert.equal(queue.oldest, queue.list()[0]);
      }
      assert.equal(queue.get(0), undefined);
      assert.equal(queue.get(queue.next), undefined);
    }),
  );
});
