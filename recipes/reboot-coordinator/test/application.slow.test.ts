import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Random } from '../../../test/support/random.ts';
import { seedsToRun } from '../../../test/support/seeds.ts';
import { noUnhandledRejections } from '../../../test/support/unhandled.ts';
import { badDays } from './support/application/bad-days.ts';

for (const seed of seedsToRun([2, 11])) {
  test(`an application keeps serving, and is patched (seed ${seed})`, async (t) => {
    noUnhandledRejections(t);
    const { violations } = await badDays(seed, new Random(seed));
    assert.deepEqual([...violations.values()], []);
  });
}
