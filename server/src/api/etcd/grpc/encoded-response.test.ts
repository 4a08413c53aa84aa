import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { joinFrames } from './encoded-response.ts';

test('joinFrames returns the frames in order, regardless of its cached result', async () => {
  const frames = ['a', 'bc', 'def'].map((text) => Buffer.from(text));
  const list = fc.array(fc.constantFrom(...frames), { minLength: 1, maxLength: 3 });
  await fc.assert(
    fc.property(fc.array(list), (lists) => {
      for (const each of lists) assert.deepEqual(joinFrames(each), Buffer.concat(each));
    }),
  );
});
