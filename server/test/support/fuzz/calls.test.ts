import assert from 'node:assert/strict';
import { test } from 'node:test';
import { methodNames, paramNames } from '@lockstep/client/internal/protocol';
import { samples } from './calls.ts';

test('the samples have every method, and every parameter of each', () => {
  assert.deepEqual(Object.keys(samples).toSorted(), methodNames.toSorted());
  const missing = methodNames.flatMap((method) => {
    const used = samples[method].flatMap((params) => Object.keys(params));
    return paramNames(method).flatMap((name) => (used.includes(name) ? [] : `${method} ${name}`));
  });
  assert.deepEqual(missing, []);
});
