import assert from 'node:assert/strict';
import { test } from 'node:test';
import { KeyValue } from '@lockstep/client';
import type { ByteString } from '@lockstep/client/protocol';
import * as fc from 'fast-check';
import { KeyIndex } from './key-index.ts';

test('an index lists the first keys in order, counts the others, and stays within its limits', async () => {
  const step = fc.tuple(
    fc.constantFrom(...'abcdefg'),
    fc.option(fc.string({ maxLength: 6 }), { nil: undefined }),
  );
  const property = fc.property(fc.array(step, { maxLength: 40 }), (steps) => {
    const index = new KeyIndex({ keys: 4, characters: 10 });
    const store = new Map<string, string>();
    for (const [key, value] of steps) {
      if (value === undefined) {
        if (store.delete(key)) index.delete(key as ByteString);
      } else {
        index.put(
          new KeyValue({
            key,
            value,
            version: store.has(key) ? 2 : 1,
            createRevision: 1,
            modRevision: 1,
          }),
        );
        store.set(key, value);
      }
      const { entries, more, withoutValue } = index;
      assert.deepEqual(
        entries.map(({ key }) => key),
        [...store.keys()].sort().slice(0, store.size - more),
      );
      for (const { key, kv, hasValue } of entries)
        assert.equal(kv.value, hasValue ? store.get(key) : '');
      assert.equal(withoutValue, entries.filter(({ hasValue }) => !hasValue).length);
      assert.ok(entries.length <= 4 && entries.map(({ kv }) => kv.value).join('').length <= 10);
    }
  });
  await fc.assert(property, { seed: 1, numRuns: 300 });
});
