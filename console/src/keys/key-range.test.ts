import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type ByteString, fromKeyEnd } from '@lockstep/client/internal/protocol';
import * as fc from 'fast-check';
import { intersectRanges, type KeyRange, rangeOf } from './key-range.ts';

test('the parts of ranges have each key of both sides exactly once', async () => {
  const text = fc
    .string({ unit: fc.constantFrom('a', 'b'), maxLength: 3 })
    .map((one) => one as ByteString);
  const range = text.map(rangeOf);
  const property = fc.property(
    fc.array(range),
    range,
    text.filter((key) => key !== ''),
    (ranges, within, key) => {
      const has = ({ from, to }: KeyRange) => from <= key && (to === fromKeyEnd || key < to);
      assert.equal(
        intersectRanges(ranges, within).filter(has).length,
        Number(has(within) && ranges.some(has)),
      );
    },
  );
  await fc.assert(property, { seed: 1, numRuns: 1_000 });
});
